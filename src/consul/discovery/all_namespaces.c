#include "consul/discovery/all_namespaces.h"

#include <stdlib.h>

#include "consul/discovery/statefulset.h"
#include "util/json.h"
#include "util/mem.h"

static const struct {
	enum kube_workload workload;
	const char *path;
} lists[] = {
	{ KUBE_STATEFULSET, "/apis/apps/v1/statefulsets" },
	{ KUBE_DEPLOYMENT, "/apis/apps/v1/deployments" },
	{ KUBE_DAEMONSET, "/apis/apps/v1/daemonsets" },
};

void found_clusters_release(struct found_clusters *everywhere)
{
	strv_release(&everywhere->namespaces);
	strv_release(&everywhere->names);
	strv_release(&everywhere->unread);
}

/* An object that cannot be decoded is no cluster that could be checked. */
static void take_list(const cJSON *list, enum kube_workload workload, struct found_clusters *ret)
{
	const cJSON *item;

	cJSON_ArrayForEach (item, json_get(list, "items")) {
		struct kube_statefulset set = KUBE_STATEFULSET_INIT;
		_cleanup_err_ struct err err = ERR_INIT;
		const char *namespace_name = json_string_at(item, "metadata.namespace");

		if (namespace_name && kube_workload_decode(item, workload, &set, &err) == 0 &&
		    discover_runs_servers(&set, NULL)) {
			strv_add(&ret->namespaces, namespace_name);
			strv_add(&ret->names, set.name);
		}
		kube_statefulset_release(&set);
	}
}

/* ------------------------------------------------------------------------------- namespace by namespace */

static int explain_missing(struct err *err)
{
	_cleanup_free_ char *cause = TAKE(err->message);

	err_release(err);
	err_set(err, ERR_FORBIDDEN, "cannot search all namespaces: %s", cause);
	return err_hint(err, "you need permission to list statefulsets (apps) and pods in all namespaces, or to list "
	                     "namespaces; -n NAMESPACE checks one");
}

static int list_namespaces(struct kube_client *client, int64_t deadline_ms, struct strv *ret_names, struct err *err)
{
	_cleanup_json_ cJSON *list = NULL;
	const cJSON *item;

	if (kube_client_get(client, "/api/v1/namespaces", deadline_ms, &list, err) < 0)
		return err->kind == ERR_FORBIDDEN ? explain_missing(err) : -1;
	cJSON_ArrayForEach (item, json_get(list, "items"))
		if (json_string_at(item, "metadata.name"))
			strv_add(ret_names, json_string_at(item, "metadata.name"));
	return 0;
}

static int search_each(struct kube_client *client, int64_t deadline_ms, struct found_clusters *ret, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT, paths = STRV_INIT;
	struct kube_call *calls;
	int status;

	if (list_namespaces(client, deadline_ms, &names, err) < 0)
		return -1;
	calls = xcalloc(names.count + 1, sizeof(*calls));
	for (size_t i = 0; i < names.count; i++) {
		strv_take(&paths, kube_path("/apis/apps/v1", names.items[i], "statefulsets", NULL));
		calls[i] = (struct kube_call){ .method = KUBE_GET, .path = paths.items[i] };
	}
	status = kube_client_perform(client, calls, names.count, deadline_ms, err);
	for (size_t i = 0; i < names.count; i++) {
		if (calls[i].err.kind == ERR_FORBIDDEN)
			strv_add(&ret->unread, names.items[i]);
		else if (status == 0 && calls[i].err.kind != ERR_NOT_FOUND)
			status = err_move(err, &calls[i].err);
		if (status == 0)
			take_list(calls[i].json, KUBE_STATEFULSET, ret);
		kube_call_release(&calls[i]);
	}
	free(calls);
	return status;
}

/* ------------------------------------------------------------------------------------------- at once */

int discover_all(struct kube_client *client, int64_t deadline_ms, struct found_clusters *ret_everywhere,
                 struct err *err)
{
	struct kube_call calls[ARRAY_SIZE(lists)];
	bool is_forbidden;
	int status;

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		calls[i] = (struct kube_call){ .method = KUBE_GET, .path = lists[i].path };
	status = kube_client_perform(client, calls, ARRAY_SIZE(calls), deadline_ms, err);
	is_forbidden = calls[0].err.kind == ERR_FORBIDDEN;
	/* Without Deployments and DaemonSets only rare clusters are missing. */
	if (status == 0 && !is_forbidden)
		status = err_move(err, &calls[0].err);
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		if (status == 0 && !is_forbidden)
			take_list(calls[i].json, lists[i].workload, ret_everywhere);
		kube_call_release(&calls[i]);
	}
	return status == 0 && is_forbidden ? search_each(client, deadline_ms, ret_everywhere, err) : status;
}
