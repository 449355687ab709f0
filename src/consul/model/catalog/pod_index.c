#include "consul/model/catalog/pod_index.h"

#include <stdlib.h>

#include "consul/model/inventory/client_pods.h"
#include "consul/model/inventory/client_spec.h"
#include "kube/objects/containers.h"
#include "util/cidr.h"
#include "util/clock.h"
#include "util/json.h"

/*
 * The index records at most this many pod networks. An address in any further network is not recognized as a pod
 * address. That is safe, because the catalog entry with that address is then kept instead of removed.
 */
enum { NETWORKS_MAX = 256 };

static void add_network(struct pod_index *index, const char *ip)
{
	if (index->networks.count < NETWORKS_MAX && cidr_is_address(ip) && !cidr_any_contains(&index->networks, ip))
		strv_addf(&index->networks, "%s/%d", ip, strchr(ip, ':') ? 48 : 16);
}

static void add_address(struct pod_index *index, const char *address, const char *pod)
{
	char *ip = cidr_canonical(address);

	if (!ip)
		return;
	strv_addf(&index->addresses, "%s %s", ip, pod);
	strv_take(&index->addresses, ip);
}

static void add_node(struct pod_index *index, const char *name, const char *address)
{
	char *ip = cidr_canonical(address);

	strv_add(&index->nodes, name);
	if (!ip)
		return;
	strv_addf(&index->nodes, "%s %s", name, ip);
	strv_take(&index->nodes, ip);
}

/*
 * Records the possible node names of a client agent. The pod name is added too, because a configuration file can
 * override the name in the spec, and usually sets it to the pod name.
 */
static void add_agent(struct pod_index *index, const cJSON *json, const char *pod_name)
{
	char *name;

	if (!pod_runs_client_agent(json))
		return;
	name = client_member_name(json, pod_agent_container(json));
	strv_add(&index->agents, pod_name);
	if (name)
		strv_take(&index->agents, name);
}

/*
 * The kubelet updates a pod's status only after a whole pass over the pod. The first pass starts the first init
 * container, or else all containers. While the pass waits for a postStart hook or for the image of a second container,
 * a container can therefore run for minutes in a pod that shows no address.
 */
static bool reports_promptly(const cJSON *pod)
{
	const cJSON *init = json_first(kube_init_containers(pod));
	const cJSON *first = init ? init : json_first(kube_containers(pod));

	return first && (init || !first->next) && !json_at(first, "lifecycle.postStart");
}

void pod_index_add_pod(struct pod_index *index, const cJSON *json)
{
	const char *namespace_name = json_string_at(json, "metadata.namespace"),
	           *name = json_string_at(json, "metadata.name");
	const char *phase = json_string_at(json, "status.phase"), *node = json_string_at(json, "spec.nodeName");
	struct indexed_pod *pod;

	if (!namespace_name || !name)
		return;
	pod = ARRAY_PUSH(index->pods, index->count);
	*pod = (struct indexed_pod){
		.key = xasprintf("%s/%s", namespace_name, name),
		.uid = xstrdup_null(json_string_at(json, "metadata.uid")),
		.node = xstrdup_null(node),
		.ip = cidr_canonical(json_string_at(json, "status.podIP")),
		.host_ip = cidr_canonical(json_string_at(json, "status.hostIP")),
		.has_ended = str_equal(phase, "Succeeded") || str_equal(phase, "Failed"),
	};
	if (clock_parse_rfc3339(json_string_at(json, "metadata.creationTimestamp"), &pod->created_at) < 0)
		pod->created_at = 0;
	if (!pod->has_ended)
		add_agent(index, json, name);
	if (pod->has_ended || str_is_empty(node))
		return;
	add_node(index, node, pod->host_ip);
	add_address(index, pod->ip, name);
	strv_add(&index->names, name);
	JSON_FOR_EACH (item, json_at(json, "status.podIPs"))
		if (!str_equal(json_string_at(item, "ip"), pod->ip))
			add_address(index, json_string_at(item, "ip"), name);
	if (!str_equal(pod->ip, pod->host_ip))
		add_network(index, pod->ip);
	pod->is_starting = !pod->ip;
	pod->reports_promptly = pod->is_starting && reports_promptly(json);
	if (pod->is_starting)
		replace_string(&index->starting, xstrdup(pod->key));
}

void pod_index_add_node(struct pod_index *index, const cJSON *json)
{
	const char *name = json_string_at(json, "metadata.name");

	if (!name)
		return;
	add_node(index, name, NULL);
	JSON_FOR_EACH (item, json_at(json, "status.addresses"))
		add_node(index, name, json_string_at(item, "address"));
	JSON_FOR_EACH (item, json_at(json, "status.conditions"))
		if (str_equal(json_string_at(item, "type"), "Ready") &&
		    str_equal(json_string_at(item, "status"), "True"))
			strv_add(&index->ready_nodes, name);
}

void pod_index_add_ingress(struct pod_index *index, const cJSON *json)
{
	JSON_FOR_EACH (item, json_at(json, "status.loadBalancer.ingress")) {
		char *ip = cidr_canonical(json_string_at(item, "ip"));

		if (ip)
			strv_take(&index->ingresses, ip);
	}
}

static int compare_pods(const void *a, const void *b)
{
	return strcmp(((const struct indexed_pod *)a)->key, ((const struct indexed_pod *)b)->key);
}

static void release_namespaces(struct pod_index *index)
{
	ARRAY_FOR_EACH (space, index->spaces, index->space_count)
		free(space->name);
	free(TAKE(index->spaces));
	index->space_count = 0;
}

/* Builds the summary of each namespace. The pods are sorted, so the pods of a namespace are adjacent. */
static void sum_up_namespaces(struct pod_index *index)
{
	struct indexed_namespace *space = NULL;

	release_namespaces(index);
	ARRAY_FOR_EACH (pod, index->pods, index->count) {
		_cleanup_free_ char *name = xstrndup(pod->key, strcspn(pod->key, "/"));

		if (!space || !str_equal(space->name, name)) {
			space = ARRAY_PUSH(index->spaces, index->space_count);
			*space = (struct indexed_namespace){ .name = TAKE(name), .oldest_at = INT64_MAX };
		}
		space->count++;
		if (!pod->has_ended && pod->created_at < space->oldest_at)
			space->oldest_at = pod->created_at;
	}
}

const struct indexed_namespace *pod_index_namespace(const struct pod_index *index, const char *namespace_name)
{
	static const struct indexed_namespace empty = { .oldest_at = INT64_MAX };

	ARRAY_FOR_EACH (space, index->spaces, index->space_count)
		if (str_equal(space->name, namespace_name))
			return space;
	return &empty;
}

void pod_index_sort(struct pod_index *index)
{
	if (index->count > 1)
		qsort(index->pods, index->count, sizeof(*index->pods), compare_pods);
	sum_up_namespaces(index);
	strv_sort(&index->agents);
	strv_sort(&index->counted);
	strv_sort(&index->namespaces);
	strv_sort(&index->addresses);
	strv_sort(&index->names);
	strv_sort(&index->nodes);
	strv_sort(&index->ready_nodes);
	strv_sort(&index->ingresses);
	strv_sort(&index->gone_pods);
	strv_sort(&index->gone_nodes);
}

static const struct indexed_pod *find_namesake(const struct pod_index *index, const struct indexed_pod *pod)
{
	return index->count > 0 ? bsearch(pod, index->pods, index->count, sizeof(*index->pods), compare_pods) : NULL;
}

const struct indexed_pod *pod_index_find(const struct pod_index *index, const char *namespace_name, const char *name)
{
	_cleanup_free_ char *key = xasprintf("%s/%s", namespace_name, name);

	return find_namesake(index, &(struct indexed_pod){ .key = key });
}

void pod_index_rule_out_starting(struct pod_index *index, const struct pod_index *earlier)
{
	replace_string(&index->starting, NULL);
	ARRAY_FOR_EACH (pod, index->pods, index->count) {
		const struct indexed_pod *before = pod->is_starting ? find_namesake(earlier, pod) : NULL;
		const bool was_scheduled = before && before->node && str_equal(before->uid, pod->uid);

		if (was_scheduled && !(pod->reports_promptly && strv_search(&index->ready_nodes, pod->node)))
			replace_string(&index->starting, xstrdup(pod->key));
	}
}

bool pod_index_is_gone(const struct pod_index *index, const char *namespace_name, const char *name)
{
	_cleanup_free_ char *key = xasprintf("%s/%s", namespace_name, name);

	return strv_search(&index->gone_pods, key);
}

bool pod_index_has_pair(const struct strv *list, const char *first, const char *second)
{
	_cleanup_free_ char *pair = first && second ? xasprintf("%s %s", first, second) : NULL;

	return strv_search(list, pair);
}

void pod_index_release(struct pod_index *index)
{
	ARRAY_FOR_EACH (pod, index->pods, index->count) {
		free(pod->key);
		free(pod->uid);
		free(pod->node);
		free(pod->ip);
		free(pod->host_ip);
	}
	free(index->pods);
	free(index->starting);
	release_namespaces(index);
	strv_release(&index->agents);
	strv_release(&index->counted);
	strv_release(&index->namespaces);
	strv_release(&index->addresses);
	strv_release(&index->names);
	strv_release(&index->nodes);
	strv_release(&index->ready_nodes);
	strv_release(&index->ingresses);
	strv_release(&index->networks);
	strv_release(&index->gone_pods);
	strv_release(&index->gone_nodes);
	*index = (struct pod_index){ 0 };
}
