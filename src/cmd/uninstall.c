/*
 * Implements `kubectl consul uninstall`, which deletes the objects that `deploy` created. Data and keys are deleted
 * only with --delete-data and --delete-keys.
 */
#include <stdlib.h>

#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "cmd/common/connect.h"
#include "cmd/common/keep_claims.h"
#include "cmd/common/snapshot_first.h"
#include "cmd/screen/uninstall.h"
#include "consul/backup/schedule.h"
#include "consul/deploy/read/record_configmap.h"
#include "consul/health/remedies/snapshot_advice.h"
#include "consul/model/labels.h"
#include "consul/run/poller.h"
#include "kube/objects/delete.h"
#include "kube/rest/batch.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS  ((int64_t)5 * 60 * 1000)
#define INTERVAL_MS ((int64_t)500)

struct uninstall_options {
	bool yes;
	bool data;
	bool keys;
	bool keeps_backups;
	const char *snapshot_path;
	enum change_dry_run dry_run;
};

static const struct option uninstall_option_table[] = {
	OPTION(struct uninstall_options, data, OPTION_FLAG, "delete-data",
	       .help = "Also delete the PersistentVolumeClaims with the servers' data and the scheduled backups, and "
	               "the ConfigMap that records the servers' settings."),
	OPTION(struct uninstall_options, keeps_backups, OPTION_FLAG, "keep-backups",
	       .help = "With --delete-data, keep the scheduled backups and the settings of their schedule."),
	OPTION(struct uninstall_options, keys, OPTION_FLAG, "delete-keys",
	       .help = "Also delete the Secrets with the gossip key, certificates and ACL tokens. If you keep the "
	               "data, you need these Secrets to use it again."),
	OPTION(struct uninstall_options, snapshot_path, OPTION_STRING, "snapshot", .value_name = "FILE",
	       .complete = COMPLETE_FILE,
	       .help = "Save a snapshot of Consul's data to this new file before deleting anything. The file contains "
	               "all secrets stored in Consul."),
	OPTION(struct uninstall_options, yes, OPTION_FLAG, "yes", .letter = 'y',
	       .help = "Do not ask for confirmation. Required in scripts."),
	CHANGE_OPTION_DRY_RUN(struct uninstall_options, dry_run),
	{ 0 },
};

struct uninstall {
	struct change_run base;
	const struct uninstall_options *options;
	struct uninstall_plan plan;
	bool is_recorded; /* Whether the record ConfigMap is known to have the StatefulSet's latest settings. */
};

/* ----------------------------------------------------------------------------------------- what there is */

/* Returns true if the error from listing this kind can be treated as an empty list. */
static bool may_fail(const struct uninstall_kind *kind, const struct err *err)
{
	return (err->kind == ERR_NOT_FOUND && kind->how >= IF_SERVED) ||
	       (err->kind == ERR_FORBIDDEN && kind->how == IF_POSSIBLE);
}

/* Lists the cluster's objects. For Secrets, only the metadata is requested. */
static int find_objects(struct uninstall *uninstall, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(uninstall->base.cluster->client, uninstall->base.deadline_ms);

	for (size_t i = 0; i < uninstall_kind_count; i++)
		kube_batch_add(&batch, uninstall_list_path(&uninstall->plan.request, &uninstall_kinds[i]),
		               (struct kube_call){ .wants_metadata = uninstall_kinds[i].part == PART_KEYS });
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < uninstall_kind_count; i++) {
		if (!may_fail(&uninstall_kinds[i], &batch.calls[i]->err) && err_move(err, &batch.calls[i]->err) < 0)
			return -1;
		uninstall_plan_add(&uninstall->plan, &uninstall_kinds[i], batch.calls[i]->json);
	}
	return 0;
}

/*
 * Finds the PersistentVolumes with the reclaim policy Retain. A failed request is not an error, because few users are
 * allowed to read PersistentVolumes.
 */
static int read_volumes(struct uninstall *uninstall, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(uninstall->base.cluster->client, uninstall->base.deadline_ms);

	for (size_t i = 0; i < uninstall->plan.count; i++)
		if (uninstall->plan.objects[i].volume && uninstall->plan.objects[i].is_deleted)
			kube_batch_get(&batch, kube_object_path(KUBE_VOLUMES, NULL, uninstall->plan.objects[i].volume));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < batch.count; i++) {
		const char *name = json_string_at(batch.calls[i]->json, "metadata.name");

		uninstall->plan.volumes_unread |= !name;
		if (name &&
		    str_equal(json_string_at(batch.calls[i]->json, "spec.persistentVolumeReclaimPolicy"), "Retain"))
			strv_add(&uninstall->plan.retained, name);
	}
	return 0;
}

/* ------------------------------------------------------------------------------------------- what is done */

static int save(struct uninstall *uninstall, struct err *err)
{
	struct change_run *base = &uninstall->base;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct server *server;

	if (cluster_observe(base->cluster, 0, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	server = snapshot_source(&state);
	if (!server) {
		err_set(err, ERR_UNAVAILABLE, "cannot save a snapshot: no server of %s reports any data",
		        state.set.name);
		return printed_hint_command(err, cluster_state_target(&state), "to see why", "health");
	}
	return save_snapshot_of(server, base->cluster, uninstall->options->snapshot_path, base->deadline_ms,
	                        base->context->output, err);
}

/*
 * Saves the cluster's settings in the record ConfigMap. A user with an outdated RBAC role may not be allowed to write
 * it. In that case, the previous record is deleted, so that the next deploy does not rely on it.
 */
static int save_record(struct uninstall *uninstall, struct err *err)
{
	const struct change_run *base = &uninstall->base;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!uninstall->plan.set || uninstall->options->data)
		return 0;
	uninstall->is_recorded = record_is_current(uninstall->plan.record, uninstall->plan.set) ||
	                         record_save(base->cluster->client, base->cluster->namespace_name, base->cluster->name,
	                                     base->deadline_ms, NULL, &failure) == 0;
	if (uninstall->is_recorded)
		return 0;
	if (failure.kind != ERR_FORBIDDEN && failure.kind != ERR_REFUSED && failure.kind != ERR_INVALID)
		return err_move(err, &failure);
	cmd_notify(base->context,
	           "Warning: the cluster's settings were not recorded, so you must pass them to the next deploy: %s",
	           failure.message);
	for (size_t i = 0; i < uninstall->plan.count; i++)
		if (uninstall->plan.objects[i].kind->resource == KUBE_CONFIGMAPS &&
		    str_ends_with(uninstall->plan.objects[i].name, RECORD_SUFFIX))
			uninstall->plan.objects[i].is_deleted = true;
	return 0;
}

static int save_schedule(const struct uninstall *uninstall, struct err *err)
{
	const struct change_run *base = &uninstall->base;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!uninstall->plan.schedule || uninstall_deletes(&uninstall->plan.request, PART_BACKUPS) ||
	    schedule_keep_copy(base->cluster, uninstall->plan.schedule, base->deadline_ms, &failure) == 0)
		return 0;
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	cmd_notify(base->context,
	           "Warning: the schedule's settings were not recorded, so you must pass them to the next `snapshot "
	           "schedule`: %s",
	           failure.message);
	return 0;
}

static int delete_object(struct uninstall *uninstall, const struct uninstall_object *object, struct err *err)
{
	_cleanup_free_ char *path =
	    kube_object_path(object->kind->resource, uninstall->base.cluster->namespace_name, object->name);
	bool deleted = false;
	int status;

	/* A normal deletion of the StatefulSet would also delete the PVCs that it owns. */
	if (object->kind->resource == KUBE_STATEFULSETS && uninstall->plan.owns_claims && !uninstall->options->data)
		status = kube_start_deleting_alone(uninstall->base.cluster->client, path, object->uid,
		                                   uninstall->base.deadline_ms, err);
	else
		status = kube_delete_as_seen(uninstall->base.cluster->client, path, object->uid, NULL,
		                             uninstall->base.deadline_ms, &deleted, err);
	if (status < 0)
		return err_wrap(err, "cannot delete %s/%s", object->kind->shown, object->name);
	fprintf(uninstall->base.context->output, "%s/%s deleted\n", object->kind->shown, object->name);
	fflush(uninstall->base.context->output);
	return 0;
}

/*
 * Deletes a pod or ControllerRevision that the plugin created and that no longer has an owner. Other objects are left
 * alone.
 */
static int delete_orphan(struct uninstall *uninstall, const struct uninstall_kind *kind, const cJSON *item,
                         struct err *err)
{
	const char *name = json_string_at(item, "metadata.name"), *uid = json_string_at(item, "metadata.uid");
	_cleanup_free_ char *path = NULL;
	bool deleted = false;

	if (!name || !uid || !manifest_is_ours(item) || json_at(item, "metadata.ownerReferences") ||
	    json_at(item, "metadata.deletionTimestamp"))
		return 0;
	path = kube_object_path(kind->resource, uninstall->base.cluster->namespace_name, name);
	if (kube_delete_as_seen(uninstall->base.cluster->client, path, uid, NULL, uninstall->base.deadline_ms, &deleted,
	                        err) < 0)
		return err_wrap(err, "cannot delete %s/%s, whose StatefulSet no longer exists", kind->shown, name);
	return 0;
}

/*
 * Deletes the orphaned ControllerRevisions, because a later cluster with the same name would adopt them as its own
 * history. It is not an error if the user's RBAC role does not allow deleting them.
 *
 * The caller skips this step if the data is kept but the record ConfigMap is not known to be current. The revisions
 * may then be the best remaining description of the cluster's settings.
 */
static int delete_revisions(struct uninstall *uninstall, struct err *err)
{
	const struct uninstall_kind revisions = { KUBE_REVISIONS, "controllerrevision.apps", PART_CLUSTER,
		                                  IF_POSSIBLE };
	_cleanup_free_ char *path = uninstall_list_path(&uninstall->plan.request, &revisions);
	_cleanup_json_ cJSON *list = NULL;
	_cleanup_err_ struct err failure = ERR_INIT;
	const cJSON *item;

	if (kube_get_optional(uninstall->base.cluster->client, path, uninstall->base.deadline_ms, &list, err) < 0)
		return -1;
	cJSON_ArrayForEach (item, json_get(list, "items"))
		if (delete_orphan(uninstall, &revisions, item, &failure) < 0)
			return may_fail(&revisions, &failure) ? 0 : err_move(err, &failure);
	return 0;
}

/* Counts the remaining server pods, and deletes the orphaned pods that Kubernetes would not delete. */
static int count_pods(struct uninstall *uninstall, int *ret_count, struct err *err)
{
	const struct uninstall_kind pods = { KUBE_PODS, "pod", PART_CLUSTER, OF_SERVERS };
	_cleanup_free_ char *path = uninstall_list_path(&uninstall->plan.request, &pods);
	_cleanup_(kube_call_release) struct kube_call call = { .path = path, .wants_metadata = true };

	const cJSON *item;

	if (kube_client_do(uninstall->base.cluster->client, &call, uninstall->base.deadline_ms, err) < 0)
		return -1;
	*ret_count = 0;
	cJSON_ArrayForEach (item, json_get(call.json, "items")) {
		const char *name = json_string_at(item, "metadata.name");

		if (!name || kube_ordinal(uninstall->plan.request.name, name) < 0)
			continue;
		++*ret_count;
		if (delete_orphan(uninstall, &pods, item, err) < 0)
			return -1;
	}
	return 0;
}

static int fail_with_pods(const struct uninstall *uninstall, int count, struct err *err)
{
	err_set(err, ERR_TIMEOUT, "%d pod%s of cluster %s %s still running", count, PLURAL(count),
	        uninstall->base.cluster->name, count == 1 ? "is" : "are");
	return printed_hint(err, cluster_target(uninstall->base.cluster),
	                    "if another tool created these pods, first delete the cluster with that tool; to list the "
	                    "pods: kubectl get pods {namespace}");
}

/*
 * Waits until the server pods have terminated. The servers need time to leave the cluster and write their data, and
 * Kubernetes would not remove a PVC before its pod anyway.
 */
static int wait_for_pods(struct uninstall *uninstall, struct err *err)
{
	struct change_run *base = &uninstall->base;
	_cleanup_(poller_release) struct poller poller =
	    poller_on(base->cluster, INTERVAL_MS, base->deadline_ms - INTERVAL_MS);
	int count = 0;

	while (poller_next(&poller, err) && count_pods(uninstall, &count, err) == 0) {
		_cleanup_free_ char *line = xasprintf("Waiting for %d pod%s to terminate", count, PLURAL(count));

		if (count == 0)
			return uninstall->is_recorded || uninstall->options->data ? delete_revisions(uninstall, err)
			                                                          : 0;
		if (poller_wait(&poller, line))
			fprintf(base->context->messages, "%s\n", line);
		if (poller_is_last(&poller))
			return fail_with_pods(uninstall, count, err);
	}
	return -1;
}

static int delete_all(struct uninstall *uninstall, struct err *err)
{
	bool has_waited = false;

	for (size_t i = 0; i < uninstall->plan.count; i++) {
		const struct uninstall_object *object = &uninstall->plan.objects[i];

		if (!object->is_deleted)
			continue;
		/*
		 * The StatefulSet is deleted first. Wait for its pods to terminate before deleting anything else. The
		 * wait also protects PVCs that are used by pods that `deploy` did not create: those pods keep running,
		 * so the wait times out before any PVC is deleted.
		 */
		if (!has_waited && object->kind->resource != KUBE_STATEFULSETS) {
			if (wait_for_pods(uninstall, err) < 0)
				return -1;
			has_waited = true;
		}
		if (delete_object(uninstall, object, err) < 0)
			return -1;
	}
	return has_waited ? 0 : wait_for_pods(uninstall, err);
}

/*
 * Records the time at which the servers stopped. The next deploy also works without this time, so the function fails
 * only when interrupted.
 */
static int record_stop(const struct uninstall *uninstall, struct err *err)
{
	const struct consul_cluster *cluster = uninstall->base.cluster;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!uninstall->is_recorded ||
	    record_save_stopped(cluster->client, cluster->namespace_name, cluster->name, uninstall->plan.set,
	                        uninstall->base.deadline_ms, &failure) == 0)
		return 0;
	return failure.kind == ERR_INTERRUPTED ? err_move(err, &failure) : 0;
}

/* Deletes the objects, and finally the Lease. The caller must hold the Lease. */
static int delete_with_lease(struct uninstall *uninstall, struct err *err)
{
	struct change_run *base = &uninstall->base;
	_cleanup_free_ char *name = cluster_lease_name(base->cluster);
	_cleanup_free_ char *path = kube_object_path(KUBE_LEASES, base->cluster->namespace_name, name);
	_cleanup_(kube_call_release) struct kube_call call = { .method = KUBE_DELETE, .path = path };
	int status = uninstall->options->snapshot_path ? save(uninstall, err) : 0;

	change_renew_clock(base, 0);
	if (status == 0)
		status = save_record(uninstall, err);
	if (status == 0)
		status = save_schedule(uninstall, err);
	if (status == 0 && uninstall->plan.owns_claims && !uninstall->options->data)
		status = keep_claims(base->context, base->cluster, uninstall->plan.set, base->deadline_ms, err);
	if (status == 0)
		status = delete_all(uninstall, err);
	if (status == 0)
		status = record_stop(uninstall, err);
	change_give_lease_back(base);
	if (status < 0 || kube_client_try(base->cluster->client, &call, base->deadline_ms, err) < 0)
		return -1;
	if (call.err.kind != ERR_NOT_FOUND && err_move(err, &call.err) < 0)
		return -1;
	fprintf(base->context->output, "lease.coordination.k8s.io/%s deleted\n", name);
	return 0;
}

/* ------------------------------------------------------------------------------------------------ running */

/* Reports that there is nothing to delete. If the namespace has other Consul servers, the hint names them. */
static int fail_without_objects(const struct uninstall *uninstall, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err none = ERR_INIT;
	const struct consul_cluster *named = uninstall->base.cluster;
	struct consul_cluster *any = NULL;

	err_set(err, ERR_NOT_FOUND,
	        "nothing to delete: found no objects that `deploy` created for cluster \"%s\" in namespace %s",
	        named->name, named->namespace_name);
	if (connect_open(uninstall->base.context, &any, &none) < 0 ||
	    cluster_observe(any, OBSERVE_ANY_WORKLOAD, CLUSTER_OBSERVE_MS, &state, &none) < 0)
		return err_hint(
		    err, "use --name to select another cluster, or `helm uninstall` for a cluster installed with Helm");
	if (str_equal(state.set.managed_by, MANIFEST_MANAGED_BY))
		return printed_hint(err, cluster_target(any),
		                    "to delete the cluster \"%s\": kubectl consul uninstall {set}", state.set.name);
	return err_hint(err,
	                "%s \"%s\" runs Consul servers, but another tool created it; for a cluster installed with "
	                "Helm, use `helm uninstall`",
	                kube_workload_kind(state.set.workload), state.set.name);
}

static int make_plan(struct uninstall *uninstall, struct err *err)
{
	uninstall_plan_release(&uninstall->plan);
	if (find_objects(uninstall, err) < 0)
		return -1;
	if (uninstall_plan_is_empty(&uninstall->plan))
		return fail_without_objects(uninstall, err);
	return uninstall_plan_check(&uninstall->plan, err) < 0 ? -1 : read_volumes(uninstall, err);
}

/* Looks for the client agents, and prints the plan. A cluster that cannot be observed can still be deleted. */
static int print_plan(const struct uninstall *uninstall, struct err *err)
{
	const struct cmd_context *context = uninstall->base.context;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	if (uninstall->plan.set &&
	    cluster_observe(uninstall->base.cluster, OBSERVE_INVENTORY, CLUSTER_OBSERVE_MS, &state, &failure) < 0 &&
	    failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	inventory_add_gap(&state.inventory, "client agents", &failure);
	uninstall_screen(&uninstall->plan, &state.inventory, &context->output_term, &out);
	fputs(buf_text(&out), context->output);
	fflush(context->output);
	return 0;
}

static int read_again(struct change_run *base, void *context, struct err *err)
{
	struct uninstall *uninstall = context;
	_cleanup_free_ char *shown = uninstall_plan_key(&uninstall->plan), *now = NULL;

	if (make_plan(uninstall, err) < 0)
		return -1;
	now = uninstall_plan_key(&uninstall->plan);
	base->has_changed = !str_equal(shown, now);
	return 0;
}

static int run(struct uninstall *uninstall, struct err *err)
{
	const struct uninstall_options *options = uninstall->options;
	struct change_run *base = &uninstall->base;

	if (options->snapshot_path && save_check_path(options->snapshot_path, err) < 0)
		return -1;
	if (change_begin(base, err) < 0)
		return -1;
	/*
	 * Use only the named cluster, without discovery. Otherwise, repeating `uninstall` after this cluster is gone
	 * could find and delete another cluster in the namespace.
	 */
	base->cluster = connect_set(base->context, base->context->global->name);
	uninstall->plan.request = (struct uninstall_request){
		.connection = cluster_target(base->cluster).connection,
		.namespace_name = base->cluster->namespace_name,
		.name = base->cluster->name,
		.deletes_data = options->data,
		.deletes_keys = options->keys,
		.keeps_backups = options->keeps_backups,
		.saves_snapshot = options->snapshot_path != NULL,
	};
	change_begin_clock(base);
	if (make_plan(uninstall, err) < 0)
		return -1;
	do {
		if (print_plan(uninstall, err) < 0)
			return -1;
		if (options->dry_run != CHANGE_DRY_RUN_NONE) {
			fputs("dry run: nothing was changed\n", base->context->output);
			return 0;
		}
		if (change_approve(base, read_again, uninstall, err) < 0)
			return -1;
	} while (base->has_changed);
	return delete_with_lease(uninstall, err);
}

static int run_uninstall(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct uninstall_options *options = context->options;
	const struct change change = { .label = "uninstall",
		                       .yes = options->yes,
		                       .timeout_ms = global_timeout_ms(context->global, TIMEOUT_MS) };
	struct uninstall uninstall = { .base = CHANGE_RUN_INIT(context, &change), .options = options };
	int status;

	(void)ret_exit_code;
	status = run(&uninstall, err);
	change_give_lease_back(&uninstall.base);
	uninstall_plan_release(&uninstall.plan);
	change_end(&uninstall.base);
	return status;
}

const struct command cmd_uninstall = {
	.name = "uninstall",
	.group = "Cluster Management Commands",
	.summary = "Delete a cluster created by deploy",
	.also = "delete remove destroy undeploy",
	.options = uninstall_option_table,
	.options_size = sizeof(struct uninstall_options),
	.run = run_uninstall,
};
