#include "listing.h"

#include "cmd/common/connect.h"
#include "tasks/backup/storage/remote_name.h"
#include "util/json.h"

#define TIMEOUT_MS ((int64_t)5 * 60 * 1000)

static int list_place(const struct cmd_context *context, struct places *places, bool is_remote, struct err *err)
{
	_cleanup_free_ char *output = NULL;

	if (places_list(places, is_remote, &output, err) < 0)
		return -1;
	schedule_print_warnings(context, output);
	return 0;
}

int listing_read(const struct cmd_context *context, const struct snapshot_remote *from, struct places *ret,
                 struct err *err)
{
	const bool is_given = !str_is_empty(from->path);
	_cleanup_json_ cJSON *last = NULL;

	if (!is_given && (from->secret || from->account || from->image))
		return err_set(err, ERR_USAGE, "--remote-secret, --service-account and --rclone-image require --from");
	if (remote_name_check(from->path, "--from", err) < 0 || connect_open(context, &ret->cluster, err) < 0)
		return -1;
	ret->timeout_ms = ret->timeout_ms > 0 ? ret->timeout_ms : global_timeout_ms(context->global, TIMEOUT_MS);
	if ((!is_given && schedule_find(context, ret->cluster, &last, err) < 0) ||
	    places_find(ret, from, last, err) < 0)
		return -1;
	if (!is_given && !last)
		cmd_notify(context, "No snapshot schedule exists, so only persistentvolumeclaim/%s-snapshots is read.",
		           cluster_name(ret->cluster));
	if (!ret->settings.has_claim || !ret->settings.remote.path)
		return list_place(context, ret, !ret->settings.has_claim, err);
	/*
	 * Only one temporary pod exists at a time, and the last one keeps running. The PVC is read last, so that
	 * `fetch`, which prefers the PVC, can reuse that pod.
	 */
	for (int is_remote = 1; is_remote >= 0; is_remote--) {
		if (list_place(context, ret, is_remote, err) == 0)
			continue;
		if (ret->is_partial || err->kind == ERR_INTERRUPTED)
			return -1;
		cmd_notify(context, "Warning: %s", err->message);
		err_release(err);
		ret->is_partial = true;
	}
	return 0;
}

const char *listing_place(const struct stored_snapshot *item, bool in_both)
{
	if (in_both)
		return "both";
	return item->is_remote ? "remote" : "claim";
}

char *listing_command(const char *command, const struct snapshot_remote *from)
{
	struct buf words = BUF_TEXT;

	buf_addf(&words, "snapshot %s", command);
	connect_add_option(&words, "from", from->path);
	connect_add_option(&words, "remote-secret", from->secret);
	connect_add_option(&words, "service-account", from->account);
	connect_add_option(&words, "rclone-image", from->image);
	return buf_detach(&words);
}
