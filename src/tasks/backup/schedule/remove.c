#include "tasks/backup/schedule/remove.h"

#include "consul/definition/record_configmap.h"
#include "consul/manifest/manifest.h"
#include "consul/run/server_choice.h"
#include "consul/run/state_annotations.h"
#include "consul/security/acl.h"
#include "kube/objects/delete.h"
#include "tasks/backup/schedule/status.h"
#include "util/json.h"

int schedule_delete_object(const struct consul_cluster *cluster, const struct progress *progress,
                           enum kube_resource resource, const char *shown, bool is_real, struct err *err)
{
	_cleanup_free_ char *path = schedule_object_path(cluster, resource);
	_cleanup_free_ char *name = schedule_object_name(cluster, resource);
	_cleanup_json_secret_ cJSON *live = NULL;
	bool deleted = false;

	if (schedule_read_object(cluster, path, cluster_timeout_end(cluster, SCHEDULE_TIMEOUT_MS), &live, err) < 0)
		return -1;
	if (!manifest_is_ours(live))
		return 0;
	if (is_real && kube_delete_as_seen(cluster->client, path, json_string_at(live, "metadata.uid"), NULL,
	                                   cluster_timeout_end(cluster, SCHEDULE_TIMEOUT_MS), &deleted, err) < 0)
		return err_wrap(err, "cannot delete %s/%s", shown, name);
	progress_print(progress, "%s/%s deleted%s", shown, name, is_real ? "" : " (dry run)");
	return 0;
}

static int revoke_token(struct consul_cluster *cluster, const struct progress *progress, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct server *server;

	if (server_choose(cluster, SERVER_ANY, progress, &state, &server, err) < 0)
		return -1;
	if (server->view.self.acls_enabled == 0)
		return 0;
	return snapshot_token_remove(cluster->client, &state, server, &cluster->access,
	                             cluster_timeout_end(cluster, SCHEDULE_TIMEOUT_MS), err);
}

/*
 * Deletes the jobs' ACL token and its Secret. The Secret is kept until Consul has deleted the token, so that a later
 * run can try again.
 */
static int remove_token(struct consul_cluster *cluster, const struct progress *progress, bool is_real, struct err *err)
{
	_cleanup_free_ char *again = printed_command(cluster_target(cluster), "snapshot schedule --remove");

	if (!is_real || revoke_token(cluster, progress, err) == 0)
		return schedule_delete_object(cluster, progress, KUBE_SECRETS, "secret", is_real, err);
	if (err->kind != ERR_NOT_FOUND) {
		err_wrap(err, "the schedule was removed, but its ACL token could not be deleted");
		return err_add_hint(err, "to delete the token later", again);
	}
	progress_notify(progress, "Warning: the jobs' ACL token and secret/%s-snapshot were not deleted: %s",
	                cluster_name(cluster), err->message);
	progress_notify(progress, "To delete both when the servers are available again: %s", again);
	err_release(err);
	return 0;
}

static bool is_awaited(const cJSON *set)
{
	return json_at(set, "metadata.annotations|" MANIFEST_ANNOTATION_AWAITS_SCHEDULE);
}

int schedule_stop_awaiting(const struct consul_cluster *cluster, const cJSON *set, int64_t deadline_ms, struct err *err)
{
	const char *name = cluster_name(cluster);
	_cleanup_free_ char *path = kube_object_path(KUBE_STATEFULSETS, cluster->namespace_name, name);
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!is_awaited(set))
		return 0;
	if (state_annotation_set(cluster->client, path, MANIFEST_ANNOTATION_AWAITS_SCHEDULE, NULL, deadline_ms, err) <
	    0)
		return err_wrap(err,
		                "cannot remove the annotation " MANIFEST_ANNOTATION_AWAITS_SCHEDULE
		                " from statefulset.apps/%s",
		                name);
	/* A Role for schedules may not allow writing the record. A later `deploy` or `uninstall` then updates it. */
	if (record_save(cluster->client, cluster->namespace_name, name, deadline_ms, NULL, &failure) < 0 &&
	    (failure.kind == ERR_INTERRUPTED || failure.kind == ERR_UNAVAILABLE))
		return err_move(err, &failure);
	return 0;
}

/* Cancels the default schedule if `deploy` has not been able to create it yet. */
static int cancel_default(const struct consul_cluster *cluster, const struct progress *progress, bool is_real,
                          bool *ret_was_awaited, struct err *err)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_STATEFULSETS, cluster->namespace_name, cluster_name(cluster));
	_cleanup_json_ cJSON *set = NULL;

	if (kube_get_visible(cluster->client, path, cluster_timeout_end(cluster, SCHEDULE_TIMEOUT_MS), &set, err) < 0)
		return -1;
	*ret_was_awaited = is_awaited(set);
	if (!*ret_was_awaited)
		return 0;
	if (!is_real ||
	    schedule_stop_awaiting(cluster, set, cluster_timeout_end(cluster, SCHEDULE_TIMEOUT_MS), err) == 0) {
		progress_print(progress, "deploy will not create a snapshot schedule%s", is_real ? "" : " (dry run)");
		return 0;
	}
	if (err->kind != ERR_FORBIDDEN)
		return -1;
	progress_notify(progress, "Warning: the next deploy creates a schedule, unless you add --no-backups: %s",
	                err->message);
	err_release(err);
	return 0;
}

/* An interrupted `uninstall` leaves its copy beside the CronJob, and `deploy` would recreate the schedule from it. */
static int delete_copy(const struct consul_cluster *cluster, const struct progress *progress, const cJSON *last,
                       bool is_real, struct err *err)
{
	if (schedule_delete_object(cluster, progress, KUBE_CONFIGMAPS, "configmap", is_real, err) == 0)
		return 0;
	return schedule_is_removed(last) ? -1 : err_ignore(err, ERR_FORBIDDEN);
}

static void print_kept(const struct consul_cluster *cluster, const struct progress *progress,
                       const struct schedule_settings *settings)
{
	if (settings->has_claim)
		progress_print(progress, "The saved snapshots are kept in persistentvolumeclaim/%s-snapshots.",
		               cluster_name(cluster));
	if (settings->remote.path)
		progress_print(progress, "The copied snapshots are kept in %s.", settings->remote.path);
}

int schedule_remove(struct consul_cluster *cluster, struct schedule_removal removal, const struct progress *progress,
                    struct err *err)
{
	const bool is_real = !removal.is_dry_run;
	_cleanup_json_secret_ cJSON *last = NULL, *secret = NULL;
	_cleanup_free_ char *path = NULL;
	struct schedule_settings settings;
	bool was_awaited;

	if (cluster_check_format(cluster, err) < 0 || schedule_find(cluster, progress, &last, err) < 0)
		return -1;
	if (cancel_default(cluster, progress, is_real, &was_awaited, err) < 0)
		return -1;
	path = schedule_object_path(cluster, KUBE_SECRETS);
	settings = snapshot_pod_settings(json_at(last, SCHEDULE_TEMPLATE));
	if (kube_get_visible(cluster->client, path, cluster_timeout_end(cluster, SCHEDULE_TIMEOUT_MS), &secret, err) <
	    0)
		return -1;
	if (!last && !manifest_is_ours(secret))
		return removal.may_be_absent || was_awaited ? 0 : schedule_fail_absent(cluster, NULL, err);
	if (delete_copy(cluster, progress, last, is_real, err) < 0)
		return -1;
	if (schedule_delete_object(cluster, progress, KUBE_CRONJOBS, "cronjob.batch", is_real, err) < 0)
		return -1;
	if ((settings.acls || manifest_is_ours(secret)) && remove_token(cluster, progress, is_real, err) < 0)
		return -1;
	print_kept(cluster, progress, &settings);
	return 0;
}
