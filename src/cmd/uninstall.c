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
#include "consul/model/inventory/collect.h"
#include "consul/model/labels.h"
#include "consul/model/tls/client_copy.h"
#include "consul/observe/inventory/inventory.h"
#include "consul/run/poller.h"
#include "consul/uninstall/execute.h"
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
	enum cmd_detail detail;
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
	CMD_OPTION_WIDE(
	    struct uninstall_options, detail,
	    "With \"wide\", print a line for each object. This is the default if the output is not a terminal."),
	CHANGE_OPTION_DRY_RUN(struct uninstall_options, dry_run),
	{ 0 },
};

struct uninstall {
	struct change_run base;
	const struct uninstall_options *options;
	struct uninstall_plan plan;
	bool is_brief;       /* The output must fit on one screen. */
	struct strv deleted; /* The deleted objects that have not been printed, because the output is brief. */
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

static int save_record(void *context, bool has_stopped, struct err *err)
{
	const struct uninstall *uninstall = context;
	const struct consul_cluster *cluster = uninstall->base.cluster;
	const int64_t deadline_ms = uninstall->base.deadline_ms;

	if (has_stopped)
		return record_save_stopped(cluster->client, cluster->namespace_name, cluster->name, uninstall->plan.set,
		                           deadline_ms, err);
	return record_save(cluster->client, cluster->namespace_name, cluster->name, deadline_ms, NULL, err);
}

static int save_schedule(void *context, struct err *err)
{
	const struct uninstall *uninstall = context;

	return schedule_keep_copy(uninstall->base.cluster, uninstall->plan.schedule, uninstall->base.deadline_ms, err);
}

static int protect_claims(void *context, struct err *err)
{
	const struct uninstall *uninstall = context;
	const struct change_run *base = &uninstall->base;

	return keep_claims(base->context, base->cluster, uninstall->plan.set, base->deadline_ms, err);
}

static void warn(void *context, const char *text, const struct err *cause)
{
	const struct uninstall *uninstall = context;

	cmd_notify(uninstall->base.context, "Warning: %s: %s", text, cause->message);
}

static void report_deleted(struct uninstall *uninstall, const char *kind, const char *name)
{
	if (uninstall->is_brief)
		strv_addf(&uninstall->deleted, "%s/%s", kind, name);
	else
		fprintf(uninstall->base.context->output, "%s/%s deleted\n", kind, name);
	fflush(uninstall->base.context->output);
}

/* Ends the brief output. The objects are listed only after a failure, because they then differ from the plan. */
static void summarize(const struct uninstall *uninstall, bool is_complete)
{
	if (is_complete && uninstall->deleted.count > 0) {
		cmd_print(uninstall->base.context, "%s/%s uninstalled", uninstall->plan.request.namespace_name,
		          uninstall->plan.request.name);
		return;
	}
	ARRAY_FOR_EACH (object, uninstall->deleted.items, uninstall->deleted.count)
		cmd_print(uninstall->base.context, "%s deleted", *object);
}

static int delete_object(void *context, const struct uninstall_object *object, bool is_alone, struct err *err)
{
	struct uninstall *uninstall = context;
	_cleanup_free_ char *path =
	    kube_object_path(object->kind->resource, uninstall->base.cluster->namespace_name, object->name);
	bool deleted = false;
	int status;

	if (is_alone)
		status = kube_start_deleting_alone(uninstall->base.cluster->client, path, object->uid,
		                                   uninstall->base.deadline_ms, err);
	else
		status = kube_delete_as_seen(uninstall->base.cluster->client, path, object->uid, NULL,
		                             uninstall->base.deadline_ms, &deleted, err);
	if (status < 0)
		return err_wrap(err, "cannot delete %s/%s", object->kind->shown, object->name);
	report_deleted(uninstall, object->kind->shown, object->name);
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

/* It is not an error if the user's RBAC role does not allow deleting the revisions. */
static int delete_revisions(void *context, struct err *err)
{
	struct uninstall *uninstall = context;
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
static int wait_for_pods(void *context, struct err *err)
{
	struct uninstall *uninstall = context;
	struct change_run *base = &uninstall->base;
	_cleanup_(poller_release) struct poller poller =
	    poller_on(base->cluster, INTERVAL_MS, base->deadline_ms - INTERVAL_MS);
	int count = 0;

	while (poller_next(&poller, err) && count_pods(uninstall, &count, err) == 0) {
		_cleanup_free_ char *line = xasprintf("Waiting for %d pod%s to terminate", count, PLURAL(count));

		if (count == 0)
			return 0;
		if (!(uninstall->is_brief && poller.waiting_for) && poller_wait(&poller, line))
			fprintf(base->context->messages, "%s\n", line);
		if (poller_is_last(&poller))
			return fail_with_pods(uninstall, count, err);
	}
	return -1;
}

/* Deletes the objects, and finally the Lease. The caller must hold the Lease. */
static int delete_with_lease(struct uninstall *uninstall, struct err *err)
{
	struct change_run *base = &uninstall->base;
	const struct lineage *lineage = &base->cluster->journal.lineage;
	_cleanup_free_ char *name = cluster_lease_name(base->cluster);
	_cleanup_free_ char *path = kube_object_path(KUBE_LEASES, base->cluster->namespace_name, name);
	_cleanup_(kube_call_release) struct kube_call call = { .method = KUBE_DELETE, .path = path };
	const struct uninstall_ops ops = { .context = uninstall,
		                           .save_record = save_record,
		                           .save_schedule = save_schedule,
		                           .keep_claims = protect_claims,
		                           .delete_object = delete_object,
		                           .stop_pods = wait_for_pods,
		                           .delete_revisions = delete_revisions,
		                           .warn = warn };
	int status = uninstall->options->snapshot_path ? save(uninstall, err) : 0;

	change_renew_clock(base, 0);
	if (status == 0)
		status = uninstall_execute(&ops, &uninstall->plan, err);
	change_give_lease_back(base);
	if (status == 0 && !uninstall->options->data && (lineage->loss.evidence || lineage_has_suspects(lineage))) {
		cmd_notify(base->context, "lease/%s is kept, because its journal records lost data or unusable PVCs.",
		           name);
		return 0;
	}
	if (status < 0 || kube_client_try(base->cluster->client, &call, base->deadline_ms, err) < 0)
		return -1;
	if (call.err.kind != ERR_NOT_FOUND && err_move(err, &call.err) < 0)
		return -1;
	base->cluster->journal.is_open = false;
	report_deleted(uninstall, "lease.coordination.k8s.io", name);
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

/* Without the StatefulSet, only the agents of `client agent` can be attributed to the cluster. */
static int find_own_agents(const struct uninstall *uninstall, struct cluster_state *state, struct err *err)
{
	const struct consul_cluster *cluster = uninstall->base.cluster;
	_cleanup_free_ char *selector =
	    xasprintf("app.kubernetes.io/name=" CLIENT_AGENT_NAME ",app.kubernetes.io/instance=%s", cluster->name);
	_cleanup_free_ char *path = kube_selector_path(KUBE_DAEMONSETS, cluster->namespace_name, selector);
	_cleanup_collector_ struct collector collector = { 0 };
	_cleanup_json_ cJSON *list = NULL;

	if (kube_client_get(cluster->client, path, uninstall->base.deadline_ms, &list, err) < 0)
		return -1;
	state->namespace_name = xstrdup(cluster->namespace_name);
	state->set.name = xstrdup(cluster->name);
	collector_init(&collector, state);
	collect_controllers(&collector, KUBE_DAEMONSET, list);
	return 0;
}

/* Looks for the clients, and prints the plan. A cluster that cannot be observed can still be deleted. */
static int print_plan(const struct uninstall *uninstall, struct err *err)
{
	const struct cmd_context *context = uninstall->base.context;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;
	const int status = uninstall->plan.set ? cluster_observe(uninstall->base.cluster, OBSERVE_INVENTORY,
	                                                         CLUSTER_OBSERVE_MS, &state, &failure)
	                                       : find_own_agents(uninstall, &state, &failure);

	if (status < 0 && failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	inventory_add_gap(&state.inventory, "client agents and applications", &failure);
	if (status == 0 &&
	    inventory_read_holders(uninstall->base.cluster->client, &state, true,
	                           clock_sooner(uninstall->base.deadline_ms, CLUSTER_OBSERVE_MS), err) < 0)
		return -1;
	uninstall_screen(&uninstall->plan, &state.inventory, uninstall->is_brief, &context->output_term, &out);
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
	uninstall.is_brief = context->output_term.is_tty && options->detail == CMD_BRIEF;
	status = run(&uninstall, err);
	summarize(&uninstall, status == 0);
	strv_release(&uninstall.deleted);
	change_give_lease_back(&uninstall.base);
	uninstall_plan_release(&uninstall.plan);
	change_end(&uninstall.base);
	return status;
}

const struct command cmd_uninstall = {
	.name = "uninstall",
	.group = "Cluster Management Commands",
	.summary = "Delete a cluster created by deploy",
	.also = "delete destroy undeploy",
	.is_disruptive = true,
	.options = uninstall_option_table,
	.options_size = sizeof(struct uninstall_options),
	.run = run_uninstall,
};
