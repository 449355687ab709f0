#include "consul/observe/catalog/proof.h"

#include "kube/rest/batch.h"
#include "kube/rest/status.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"

/* This query limits the number of namespaces that are searched for hidden pods. */
#define NAMESPACES_QUERY "limit=5000"

/*
 * Holds the state for looking up the pods or nodes that the catalog refers to, but that are missing from the API
 * server's lists. Each object is requested with its own GET.
 */
struct lookup {
	enum kube_resource resource;
	struct catalog *catalog;
	struct pod_index *index;
};

/*
 * Records that the lists from the API server omit some objects, for example because a proxy filters them. `evidence` is
 * a text that explains how this was detected, and the function frees it. Only the text from the first call is reported.
 */
static void mark_filtered(struct catalog *catalog, struct pod_index *index, char *evidence)
{
	_cleanup_free_ char *reason =
	    xasprintf("the lists from the Kubernetes API appear to be filtered, because %s", evidence);

	if (!index->is_filtered)
		gaps_skip(&catalog->gaps, GAP_CATALOG, reason, "addresses of pods that are hidden from you");
	index->is_filtered = true;
	free(evidence);
}

/*
 * Returns whether the API server refused the request. A refusal suggests that the lists are filtered, which means that
 * they hide objects from this user. A timeout or a server error is no evidence of that.
 */
static bool is_refusal(const struct err *err)
{
	return err->kind == ERR_FORBIDDEN || err->kind == ERR_NOT_FOUND;
}

/* -------------------------------------------------------------------------------------- missing objects */

/*
 * Returns the name of the agent's pod. Agents from the Helm chart record their pod. Other agents use their host name as
 * the node name by default, and the host name of a pod is the pod's name.
 */
static const char *pod_of_agent(const struct catalog_node *node)
{
	return node->pod ? node->pod : node->name;
}

/*
 * Collects the pods that catalog entries refer to but that are missing from the index. A client agent does not record
 * its namespace in Consul, so its pod is looked up in the namespace of the servers.
 */
static void find_missing_pods(const struct lookup *lookup, const char *servers_namespace, struct strv *keys)
{
	const struct pod_index *index = lookup->index;

	ARRAY_FOR_EACH (entry, lookup->catalog->entries, lookup->catalog->count) {
		const bool is_agent = entry->kind == ENTRY_AGENT;
		const char *namespace_name = is_agent ? servers_namespace : entry->namespace_name;
		const char *pod = is_agent ? pod_of_agent(entry->node) : entry->pod;

		if (pod && (index->has_all_pods || strv_search(&index->namespaces, namespace_name)) &&
		    !pod_index_find(index, namespace_name, pod) && !pod_index_is_gone(index, namespace_name, pod))
			strv_addf(keys, "%s/%s", namespace_name, pod);
	}
}

static void find_missing_nodes(const struct lookup *lookup, struct strv *keys)
{
	ARRAY_FOR_EACH (entry, lookup->catalog->entries, lookup->catalog->count) {
		const bool is_node = entry->kind == ENTRY_NODE || entry->kind == ENTRY_AGENT;
		_cleanup_free_ char *name =
		    is_node ? catalog_kubernetes_name(entry->node) : xstrdup_null(entry->synced_node);

		if (lookup->index->has_all_nodes && !str_is_empty(name) && !strv_search(&lookup->index->nodes, name))
			strv_add(keys, name);
	}
}

static const char *name_in(const struct lookup *lookup, const char *key)
{
	return lookup->resource == KUBE_PODS ? key + strcspn(key, "/") + 1 : key;
}

/* Objects are indexed and released as they arrive, because thousands of decoded pods would need too much memory. */
static void take_object(void *context, struct kube_call *call)
{
	const struct lookup *lookup = context;
	_cleanup_json_ cJSON *object = TAKE(call->json);
	const struct kube_resource_type *type = kube_resource_type(lookup->resource);

	if (err_is_set(&call->err))
		return;
	if (!str_equal(json_string_at(object, "kind"), type->kind))
		err_set(&call->err, ERR_PROTOCOL, "the response is not a %s", type->kind);
	else if (lookup->resource == KUBE_PODS)
		pod_index_add_pod(lookup->index, object);
	else
		pod_index_add_node(lookup->index, object);
}

static void take_results(const struct lookup *lookup, const struct strv *keys, const struct kube_batch *batch)
{
	const bool is_pod = lookup->resource == KUBE_PODS;
	const char *noun = is_pod ? "pod" : "node";
	struct pod_index *index = lookup->index;
	const struct err *first_failure = NULL;
	const char *first_key = NULL;
	size_t failed = 0;

	for (size_t i = 0; i < keys->count; i++) {
		const struct err *failure = &batch->calls[i]->err;
		const char *key = keys->items[i];

		if (!err_is_set(failure)) {
			mark_filtered(lookup->catalog, index,
			              xasprintf("%s %s exists but was missing from the list", noun, key));
		} else if (kube_status_is_missing(failure, kube_resource_type(lookup->resource)->plural,
		                                  name_in(lookup, key))) {
			strv_add(is_pod ? &index->gone_pods : &index->gone_nodes, key);
		} else if (failed++ == 0 || (is_refusal(failure) && !is_refusal(first_failure))) {
			first_failure = failure;
			first_key = key;
		}
	}
	if (!first_failure)
		return;
	gaps_addf(&lookup->catalog->gaps, GAP_CATALOG, first_failure, NULL, "%zu unlisted %s%s: cannot get %s %s",
	          failed, noun, PLURAL(failed), noun, first_key);
	if (is_pod && is_refusal(first_failure))
		mark_filtered(lookup->catalog, index, xasprintf("the request for pod %s was refused", first_key));
}

/* `missing` has the keys "NAMESPACE/NAME" for pods, or "NAME" for nodes. Each distinct key is requested once. */
static int look_up(const struct catalog_request *request, struct lookup *lookup, struct strv *missing, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = {
		.client = request->client, .deadline_ms = request->deadline_ms, .done = take_object, .context = lookup
	};
	_cleanup_strv_ struct strv keys = STRV_INIT;

	strv_sort(missing);
	for (size_t i = 0; i < missing->count; i++) {
		const char *key = missing->items[i];
		_cleanup_free_ char *namespace_name = xstrndup(key, strcspn(key, "/"));

		if (i > 0 && str_equal(key, missing->items[i - 1]))
			continue;
		strv_add(&keys, key);
		kube_batch_get(&batch, kube_object_path(lookup->resource, namespace_name, name_in(lookup, key)));
	}
	if (kube_batch_wait_until(&batch, request->deadline_ms, err) < 0)
		return -1;
	take_results(lookup, &keys, &batch);
	pod_index_sort(lookup->index);
	return 0;
}

int catalog_confirm_missing(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
                            struct err *err)
{
	_cleanup_strv_ struct strv missing_pods = STRV_INIT, missing_nodes = STRV_INIT;
	struct lookup pods = { .resource = KUBE_PODS, .catalog = catalog, .index = index };
	struct lookup nodes = { .resource = KUBE_NODES, .catalog = catalog, .index = index };

	if (request->gone_pods)
		strv_add_all(&index->gone_pods, request->gone_pods);
	pod_index_sort(index);
	find_missing_pods(&pods, request->state->namespace_name, &missing_pods);
	if (look_up(request, &pods, &missing_pods, err) < 0)
		return -1;
	if (request->gone_pods) {
		strv_release(request->gone_pods);
		strv_add_all(request->gone_pods, &index->gone_pods);
	}
	find_missing_nodes(&nodes, &missing_nodes);
	return look_up(request, &nodes, &missing_nodes, err);
}

/* ------------------------------------------------------------------------------------- counting pods */

/*
 * Returns whether the response to `call` confirms that the namespace has exactly `listed` pods. If `listed` is 0,
 * `call` is a GET of the namespace, and only NotFound counts as confirmation. Otherwise, `call` lists the pods with
 * limit=1, and the response's remainingItemCount gives the number of the other pods.
 */
static bool confirms_count(const struct kube_call *call, const char *namespace_name, size_t listed)
{
	const bool has_more = !str_is_empty(json_string_at(call->json, "metadata.continue"));

	if (listed == 0)
		return kube_status_is_missing(&call->err, "namespaces", namespace_name);
	if (cJSON_GetArraySize(json_get(call->json, "items")) != 1)
		return false;
	return has_more
	           ? listed > 1 && json_int_at(call->json, "metadata.remainingItemCount", -1) == (int64_t)listed - 1
	           : listed == 1;
}

int catalog_count_pods(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
                       struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(request->client, request->deadline_ms);
	_cleanup_strv_ struct strv names = STRV_INIT;

	/*
	 * Some tokens record only a namespace, and no pod. To decide whether such a token is still in use, its age is
	 * compared with the ages of the pods in that namespace. The comparison needs the time on Consul's clock
	 * (tokens_read_at). If that time is unknown, the pods are not counted.
	 */
	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count)
		if (entry->namespace_name && !entry->pod && catalog->tokens_read_at > 0)
			strv_add_once(&names, entry->namespace_name);
	ARRAY_FOR_EACH (name, names.items, names.count) {
		if (pod_index_namespace(index, *name)->count == 0)
			kube_batch_get(&batch, kube_object_path(KUBE_NAMESPACES, NULL, *name));
		else
			kube_batch_add(&batch, kube_list_path(KUBE_PODS, *name, "limit=1"),
			               (struct kube_call){ .wants_metadata = true });
	}
	if (kube_batch_wait_until(&batch, request->deadline_ms, err) < 0)
		return -1;
	for (size_t i = 0; i < names.count; i++) {
		const struct kube_call *call = batch.calls[i];

		if (call->answered_at == 0 ||
		    !confirms_count(call, names.items[i], pod_index_namespace(index, names.items[i])->count))
			continue;
		strv_add(&index->counted, names.items[i]);
		index->counted_at = call->answered_at > index->counted_at ? call->answered_at : index->counted_at;
	}
	strv_sort(&index->counted);
	return 0;
}

/* ---------------------------------------------------------------------------------------- hidden pods */

/*
 * Finds the namespaces that have no pods in the index. `list` is the list of namespaces, which can itself be forbidden
 * or filtered. kube-system is therefore checked even if `list` lacks it, because every Kubernetes cluster has that
 * namespace.
 */
static void find_empty_namespaces(const struct pod_index *index, const cJSON *list, struct strv *ret_names)
{
	_cleanup_strv_ struct strv all = STRV_INIT, with_pods = STRV_INIT;

	ARRAY_FOR_EACH (pod, index->pods, index->count)
		strv_take(&with_pods, xstrndup(pod->key, strcspn(pod->key, "/")));
	strv_sort(&with_pods);
	JSON_FOR_EACH (item, json_get(list, "items"))
		if (!str_is_empty(json_string_at(item, "metadata.name")))
			strv_add(&all, json_string_at(item, "metadata.name"));
	strv_add_once(&all, "kube-system");
	for (size_t i = 0; i < all.count; i++)
		if (!strv_search(&with_pods, all.items[i]))
			strv_add(ret_names, all.items[i]);
}

/*
 * Returns whether the response has a pod that already existed when all pods were listed, which shows that the list
 * was incomplete. A pod that was created later shows nothing. Both times are in whole seconds of the API server's
 * clock.
 */
static bool shows_hidden_pod(const struct kube_call *call, const struct pod_index *index)
{
	const int64_t listed_at = call->answered_at - (clock_monotonic_ms() - index->listed_ms) / 1000 - 1;

	JSON_FOR_EACH (pod, json_get(call->json, "items")) {
		const char *created = json_string_at(pod, "metadata.creationTimestamp");
		int64_t created_at;

		if (call->answered_at == 0 || clock_parse_rfc3339(created, &created_at) < 0 || created_at < listed_at)
			return true;
	}
	return !str_is_empty(json_string_at(call->json, "metadata.continue"));
}

static int search_namespaces(const struct catalog_request *request, const struct strv *names, struct catalog *catalog,
                             struct pod_index *index, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(request->client, request->deadline_ms);

	for (size_t i = 0; i < names->count; i++)
		kube_batch_add(&batch, kube_list_path(KUBE_PODS, names->items[i], "limit=50"),
		               (struct kube_call){ .wants_metadata = true });
	if (kube_batch_wait_until(&batch, request->deadline_ms, err) < 0)
		return -1;
	for (size_t i = 0; i < names->count; i++) {
		const struct kube_call *call = batch.calls[i];

		if (is_refusal(&call->err))
			mark_filtered(
			    catalog, index,
			    xasprintf("the request to list the pods in namespace %s was refused", names->items[i]));
		else if (shows_hidden_pod(call, index))
			mark_filtered(catalog, index,
			              xasprintf("namespace %s has a pod that is missing from the list of all pods",
			                        names->items[i]));
		else if (err_is_set(&call->err))
			gaps_skip(&catalog->gaps, GAP_CATALOG, "a request for the pods of a namespace failed",
			          "whether the list of pods is complete");
	}
	return 0;
}

int catalog_detect_filter(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
                          struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(request->client, request->deadline_ms);
	const struct kube_call *review =
	    kube_batch_review(&batch, &(struct kube_access){ .verb = "list", .resource = "pods" });
	const struct kube_call *namespaces =
	    kube_batch_add(&batch, kube_list_path(KUBE_NAMESPACES, NULL, NAMESPACES_QUERY),
	                   (struct kube_call){ .wants_metadata = true });
	_cleanup_strv_ struct strv empty = STRV_INIT;

	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (!json_bool_at(review->json, "status.allowed", true)) {
		mark_filtered(catalog, index,
		              xstrdup("a request for the pods of all namespaces succeeded, although Kubernetes reports "
		                      "that you lack that permission"));
		return 0;
	}
	find_empty_namespaces(index, namespaces->json, &empty);
	return search_namespaces(request, &empty, catalog, index, err);
}
