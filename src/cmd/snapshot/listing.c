#include "listing.h"

#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "tasks/backup/storage/remote_name.h"

int listing_read(const struct cmd_context *context, const struct snapshot_remote *from, struct places *ret,
                 struct err *err)
{
	struct progress progress;

	if (str_is_empty(from->path) && (from->secret || from->account || from->image))
		return err_set(err, ERR_USAGE, "--remote-secret, --service-account and --rclone-image require --from");
	if (remote_name_check(from->path, "--from", err) < 0 || connect_open(context, &ret->cluster, err) < 0)
		return -1;
	progress = plain_progress(context, ret->cluster);
	return places_read(ret, from, &progress, err);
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
