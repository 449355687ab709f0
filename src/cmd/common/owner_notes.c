#include "cmd/common/owner_notes.h"

#include "cmd/common/connect.h"
#include "consul/observe/discovery/statefulset.h"
#include "consul/model/labels.h"
#include "consul/model/owners/owner_advice.h"
#include "kube/rest/resource.h"
#include "util/json.h"
#include "util/mem.h"

void owner_print(const struct strv *lines, FILE *file, const struct term *term)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	for (size_t i = 0; i < lines->count; i++)
		cmd_add_linef(&out, term, "      ", "note: %s", lines->items[i]);
	fputs(buf_text(&out), file);
	fflush(file);
}

void owner_warn(const struct cmd_context *context, const struct owner *owner)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	if (owner->kind == OWNER_NONE)
		return;
	strv_addf(
	    &lines,
	    "%s owns the StatefulSet and will revert this change; also make the change in the source configuration",
	    owner->title);
	owner_advice_pause(owner, &lines);
	owner_print(&lines, context->messages, &context->messages_term);
}

/*
 * Warns that `object` already runs Consul servers and has an owner. Returns false and prints nothing if it does not run
 * servers or has no owner.
 */
static bool notify_other_owner(const struct cmd_context *context, const struct consul_cluster *cluster,
                               const cJSON *object)
{
	_cleanup_(kube_statefulset_release) struct kube_statefulset set = KUBE_STATEFULSET_INIT;
	_cleanup_(owner_release) struct owner owner = { 0 };
	_cleanup_err_ struct err invalid = ERR_INIT;
	_cleanup_free_ char *health = NULL;

	owner_read(object, &owner);
	if (owner.kind == OWNER_NONE || kube_statefulset_decode(object, &set, &invalid) < 0 ||
	    !discover_runs_servers(&set, NULL))
		return false;
	health = printed_command(kube_client_target(cluster->client, cluster->namespace_name, set.name), "health");
	cmd_notify(context,
	           "Warning: %s runs Consul servers in this namespace (statefulset.apps/%s). deploy does not change "
	           "these servers; it creates a second, empty cluster.",
	           owner.title, set.name);
	cmd_notify(context, "The plugin can operate the servers of %s without `deploy`. To check their health, run: %s",
	           owner.title, health);
	cmd_notify(context, "If you do want a second cluster, specify its name with --name.");
	return true;
}

int owner_before_deploy(const struct cmd_context *context, struct owner *ret_owner, bool *ret_is_second,
                        struct err *err)
{
	_cleanup_json_ cJSON *list = NULL;
	_cleanup_free_ char *path = NULL;
	struct consul_cluster *cluster = NULL;

	if (connect_open(context, &cluster, err) < 0)
		return -1;
	path = kube_list_path(KUBE_STATEFULSETS, cluster->namespace_name, NULL);
	if (kube_get_visible(cluster->client, path, cluster_deadline(cluster, REQUEST_VERDICT), &list, err) < 0)
		return -1;
	JSON_FOR_EACH (item, json_get(list, "items")) {
		if (!str_equal(json_string_at(item, "metadata.name"), cluster_name(cluster)))
			continue;
		if (manifest_is_ours(item))
			owner_read(item, ret_owner);
		return 0;
	}
	if (option_was_given(context->words, "name"))
		return 0;
	JSON_FOR_EACH (item, json_get(list, "items"))
		*ret_is_second |= notify_other_owner(context, cluster, item);
	return 0;
}
