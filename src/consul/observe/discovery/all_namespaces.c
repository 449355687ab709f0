#include "consul/observe/discovery/all_namespaces.h"

#include "consul/observe/discovery/statefulset.h"
#include "kube/rest/batch.h"
#include "util/json.h"
#include "util/mem.h"

void found_clusters_release(struct found_clusters *clusters)
{
	strv_release(&clusters->namespaces);
	strv_release(&clusters->names);
	gaps_release(&clusters->gaps);
}

/*
 * Adds the workloads in `list` that run Consul servers to `ret`. Objects that cannot be decoded are skipped, because a
 * later health check would fail to decode them too.
 */
static void take_list(const cJSON *list, enum kube_workload workload, struct found_clusters *ret)
{
	JSON_FOR_EACH (item, json_get(list, "items")) {
		_cleanup_(kube_statefulset_release) struct kube_statefulset set = KUBE_STATEFULSET_INIT;
		_cleanup_err_ struct err err = ERR_INIT;
		const char *namespace_name = json_string_at(item, "metadata.namespace");

		if (namespace_name && kube_workload_decode(item, workload, &set, &err) == 0 &&
		    discover_runs_servers(&set, NULL)) {
			strv_add(&ret->namespaces, namespace_name);
			strv_add(&ret->names, set.name);
		}
	}
}

/* ------------------------------------------------------------------------------- namespace by namespace */

static int explain_missing(struct err *err)
{
	_cleanup_free_ char *cause = TAKE(err->message);

	err_release(err);
	err_set(err, ERR_FORBIDDEN, "cannot search all namespaces: %s", cause);
	return err_hint(err, "you need permission to list statefulsets (apps) and pods in all namespaces, or to list "
	                     "namespaces; to check a single namespace, use -n NAMESPACE");
}

static int list_namespaces(struct kube_client *client, int64_t deadline_ms, struct strv *ret_names, struct err *err)
{
	_cleanup_json_ cJSON *list = NULL;

	if (kube_client_get(client, "/api/v1/namespaces", deadline_ms, &list, err) < 0)
		return err->kind == ERR_FORBIDDEN ? explain_missing(err) : -1;
	JSON_FOR_EACH (item, json_get(list, "items"))
		if (json_string_at(item, "metadata.name"))
			strv_add(ret_names, json_string_at(item, "metadata.name"));
	return 0;
}

static int search_each(struct kube_client *client, int64_t deadline_ms, struct found_clusters *ret, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	_cleanup_strv_ struct strv names = STRV_INIT;

	if (list_namespaces(client, deadline_ms, &names, err) < 0)
		return -1;
	for (size_t i = 0; i < names.count; i++)
		kube_batch_get(&batch, kube_list_path(KUBE_STATEFULSETS, names.items[i], NULL));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < names.count; i++) {
		struct kube_call *call = batch.calls[i];

		if (call->err.kind == ERR_FORBIDDEN)
			gaps_add(&ret->gaps, GAP_SERVER, names.items[i], &call->err, NULL);
		else if (call->err.kind != ERR_NOT_FOUND && err_move(err, &call->err) < 0)
			return -1;
		take_list(call->json, KUBE_STATEFULSET, ret);
	}
	return 0;
}

/* ------------------------------------------------------------------------------------------- at once */

int discover_all(struct kube_client *client, int64_t deadline_ms, struct found_clusters *ret_clusters, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	struct kube_call *sets = kube_batch_get(&batch, kube_list_path(KUBE_STATEFULSETS, NULL, NULL));
	const struct kube_call *deployments = kube_batch_get(&batch, kube_list_path(KUBE_DEPLOYMENTS, NULL, NULL));
	const struct kube_call *daemon_sets = kube_batch_get(&batch, kube_list_path(KUBE_DAEMONSETS, NULL, NULL));

	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (sets->err.kind == ERR_FORBIDDEN)
		return search_each(client, deadline_ms, ret_clusters, err);
	/*
	 * Errors from listing Deployments and DaemonSets are ignored, because these workloads rarely run Consul
	 * servers.
	 */
	if (err_move(err, &sets->err) < 0)
		return -1;
	take_list(sets->json, KUBE_STATEFULSET, ret_clusters);
	take_list(deployments->json, KUBE_DEPLOYMENT, ret_clusters);
	take_list(daemon_sets->json, KUBE_DAEMONSET, ret_clusters);
	return 0;
}
