#include "tasks/uninstall/ops_kube.h"

#include "tasks/backup/schedule/schedule.h"
#include "consul/definition/claim_retention.h"
#include "consul/definition/record_configmap.h"
#include "consul/model/labels.h"
#include "consul/run/poller.h"
#include "tasks/uninstall/read.h"
#include "kube/objects/delete.h"
#include "util/format.h"
#include "util/json.h"

#define INTERVAL_MS ((int64_t)500)

static int save_record(void *context, bool has_stopped, struct err *err)
{
	const struct uninstall_kube *kube = context;
	const struct consul_cluster *cluster = kube->cluster;
	const int64_t deadline_ms = kube->cluster->deadline_ms;

	if (has_stopped)
		return record_save_stopped(cluster->client, cluster->namespace_name, cluster->name, kube->plan->set,
		                           deadline_ms, err);
	return record_save(cluster->client, cluster->namespace_name, cluster->name, deadline_ms, NULL, err);
}

static int save_schedule(void *context, struct err *err)
{
	const struct uninstall_kube *kube = context;

	return schedule_keep_copy(kube->cluster, kube->plan->schedule, kube->cluster->deadline_ms, err);
}

static int protect_claims(void *context, struct err *err)
{
	const struct uninstall_kube *kube = context;

	return claim_retention_retain(&kube->progress, kube->cluster, kube->plan->set, kube->cluster->deadline_ms, err);
}

static void warn(void *context, const char *text, const struct err *cause)
{
	const struct uninstall_kube *kube = context;

	progress_notify(&kube->progress, "Warning: %s: %s", text, cause->message);
}

static int delete_object(void *context, const struct uninstall_object *object, bool is_alone, struct err *err)
{
	struct uninstall_kube *kube = context;
	_cleanup_free_ char *path =
	    kube_object_path(object->kind->resource, kube->cluster->namespace_name, object->name);
	bool deleted = false;
	int status;

	if (is_alone)
		status = kube_start_deleting_alone(kube->cluster->client, path, object->uid, kube->cluster->deadline_ms,
		                                   err);
	else
		status = kube_delete_as_seen(kube->cluster->client, path, object->uid, NULL, kube->cluster->deadline_ms,
		                             &deleted, err);
	if (status < 0)
		return err_wrap(err, "cannot delete %s/%s", object->kind->shown, object->name);
	kube->deleted(kube->context, object->kind->shown, object->name);
	return 0;
}

/*
 * Deletes a pod or ControllerRevision that the plugin created and that no longer has an owner. Other objects are left
 * alone.
 */
static int delete_orphan(struct uninstall_kube *kube, const struct uninstall_kind *kind, const cJSON *item,
                         struct err *err)
{
	const char *name = json_string_at(item, "metadata.name"), *uid = json_string_at(item, "metadata.uid");
	_cleanup_free_ char *path = NULL;
	bool deleted = false;

	if (!name || !uid || !manifest_is_ours(item) || json_at(item, "metadata.ownerReferences") ||
	    json_at(item, "metadata.deletionTimestamp"))
		return 0;
	path = kube_object_path(kind->resource, kube->cluster->namespace_name, name);
	if (kube_delete_as_seen(kube->cluster->client, path, uid, NULL, kube->cluster->deadline_ms, &deleted, err) < 0)
		return err_wrap(err, "cannot delete %s/%s, whose StatefulSet no longer exists", kind->shown, name);
	return 0;
}

/* It is not an error if the user's RBAC role does not allow deleting the revisions. */
static int delete_revisions(void *context, struct err *err)
{
	struct uninstall_kube *kube = context;
	const struct uninstall_kind revisions = { KUBE_REVISIONS, "controllerrevision.apps", PART_CLUSTER,
		                                  IF_POSSIBLE };
	_cleanup_free_ char *path = uninstall_list_path(&kube->plan->request, &revisions);
	_cleanup_json_ cJSON *list = NULL;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (kube_get_visible(kube->cluster->client, path, kube->cluster->deadline_ms, &list, err) < 0)
		return -1;
	JSON_FOR_EACH (item, json_get(list, "items"))
		if (delete_orphan(kube, &revisions, item, &failure) < 0)
			return uninstall_may_fail(&revisions, &failure) ? 0 : err_move(err, &failure);
	return 0;
}

/* Counts the remaining server pods, and deletes the orphaned pods that Kubernetes would not delete. */
static int count_pods(struct uninstall_kube *kube, int *ret_count, struct err *err)
{
	const struct uninstall_kind pods = { KUBE_PODS, "pod", PART_CLUSTER, OF_SERVERS };
	_cleanup_free_ char *path = uninstall_list_path(&kube->plan->request, &pods);
	_cleanup_(kube_call_release) struct kube_call call = { .path = path, .wants_metadata = true };

	if (kube_client_do(kube->cluster->client, &call, kube->cluster->deadline_ms, err) < 0)
		return -1;
	*ret_count = 0;
	JSON_FOR_EACH (item, json_get(call.json, "items")) {
		const char *name = json_string_at(item, "metadata.name");

		if (!name || kube_ordinal(kube->plan->request.name, name) < 0)
			continue;
		++*ret_count;
		if (delete_orphan(kube, &pods, item, err) < 0)
			return -1;
	}
	return 0;
}

static int fail_with_pods(const struct uninstall_kube *kube, int count, struct err *err)
{
	err_set(err, ERR_TIMEOUT, "%d pod%s of cluster %s %s still running", count, PLURAL(count), kube->cluster->name,
	        count == 1 ? "is" : "are");
	return printed_hint(err, cluster_target(kube->cluster),
	                    "if another tool created these pods, first delete the cluster with that tool; to list the "
	                    "pods: kubectl get pods {namespace}");
}

/*
 * Waits until the server pods have terminated. The servers need time to leave the cluster and write their data, and
 * Kubernetes would not remove a PVC before its pod anyway.
 */
static int wait_for_pods(void *context, struct err *err)
{
	struct uninstall_kube *kube = context;
	_cleanup_(poller_release) struct poller poller =
	    poller_on(kube->cluster, INTERVAL_MS, kube->cluster->deadline_ms - INTERVAL_MS);
	int count = 0;

	while (poller_next(&poller, err) && count_pods(kube, &count, err) == 0) {
		_cleanup_free_ char *line = xasprintf("Waiting for %d pod%s to terminate", count, PLURAL(count));

		if (count == 0)
			return 0;
		if (!(kube->is_brief && poller.waiting_for) && poller_wait(&poller, line))
			progress_notify(&kube->progress, "%s", line);
		if (poller_is_last(&poller))
			return fail_with_pods(kube, count, err);
	}
	return -1;
}

struct uninstall_ops uninstall_ops_kube(struct uninstall_kube *kube)
{
	return (struct uninstall_ops){ .context = kube,
		                       .save_record = save_record,
		                       .save_schedule = save_schedule,
		                       .keep_claims = protect_claims,
		                       .delete_object = delete_object,
		                       .stop_pods = wait_for_pods,
		                       .delete_revisions = delete_revisions,
		                       .warn = warn };
}

int uninstall_delete_lease(const struct uninstall_kube *kube, struct err *err)
{
	struct consul_cluster *cluster = kube->cluster;
	const struct lineage *lineage = &cluster->journal.lineage;
	_cleanup_free_ char *name = cluster_lease_name(cluster);
	_cleanup_free_ char *path = kube_object_path(KUBE_LEASES, cluster->namespace_name, name);
	const cJSON *lease = cluster->lease ? kube_lease_object(cluster->lease) : NULL;
	_cleanup_free_ char *body = json_text_take(
	    json_object("preconditions", json_object("uid", json_copy_at(lease, "metadata.uid"), NULL), NULL));
	_cleanup_(kube_call_release) struct kube_call call = {
		.method = KUBE_DELETE, .path = path, .body = body, .is_repeatable = true
	};

	if (!kube->plan->request.deletes_data && (lineage->loss.evidence || lineage_has_suspects(lineage))) {
		progress_notify(&kube->progress,
		                "lease/%s is kept, because its journal records lost data or unusable PVCs.", name);
		return 0;
	}
	if (kube_client_try(cluster->client, &call, cluster->deadline_ms, err) < 0)
		return -1;
	if (call.err.kind != ERR_NOT_FOUND && call.err.kind != ERR_CONFLICT && err_move(err, &call.err) < 0)
		return -1;
	cluster->journal.is_open = false;
	kube->deleted(kube->context, "lease.coordination.k8s.io", name);
	return 0;
}
