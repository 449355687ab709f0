#include "consul/model/catalog/catalog.h"

#include <stdlib.h>

#define BY_NAME "--dead NAME"

/* clang-format off */
static const struct reason_row reasons[REASONS] = {
	[REASON_NOT_LISTED] = { ENTRY_UNKNOWN, "pods-not-listed", "the pods could not be listed", NULL },
	[REASON_POD_UNCONFIRMED] = { ENTRY_UNKNOWN, "pod-unconfirmed", "the pod is not in the pod list, but the API server has not confirmed that it is gone", NULL },
	[REASON_NODE_UNCONFIRMED] = { ENTRY_UNKNOWN, "node-unconfirmed", "the node is not in the list of Kubernetes nodes, but no direct lookup confirmed that it is gone", NULL },
	[REASON_LIST_FILTERED] = { ENTRY_UNKNOWN, "list-filtered", "Kubernetes appears to return filtered lists, so the address may belong to a pod that is not listed", NULL },
	[REASON_EXTERNAL] = { ENTRY_UNKNOWN, "external", "registered as an external service; `reap` never removes external services", NULL },
	[REASON_NOT_POD_ADDRESS] = { ENTRY_UNKNOWN, "not-pod-address", "registered by catalog sync with an address that is not a pod address; reap never removes it", NULL },
	[REASON_SYNCED_ADDRESS] = { ENTRY_UNKNOWN, "synced-address", "the pod was deleted, but the address that catalog sync registered may belong to an Ingress instead of the pod",
				    "--pod-cidr RANGE or " BY_NAME },
	[REASON_OTHER_CLUSTER] = { ENTRY_UNKNOWN, "other-cluster", "the pod was not found, but may be in another Kubernetes cluster",
				   "--only-cluster, --pod-cidr RANGE or " BY_NAME },
	[REASON_OTHER_METHOD] = { ENTRY_UNKNOWN, "other-method", "the pod was not found, but the auth method may serve another cluster",
				  "--auth-method NAME or --only-cluster" },
	[REASON_NAMES_NO_POD] = { ENTRY_UNKNOWN, "names-no-pod", "the token was created by a login that did not identify a pod", BY_NAME },
	[REASON_NEVER_EXPIRES] = { ENTRY_UNKNOWN, "never-expires", "the token never expires, and its login did not identify a pod", BY_NAME },
	[REASON_BEFORE_TTL] = { ENTRY_UNKNOWN, "before-ttl", "the token predates its auth method's MaxTokenTTL, so it never expires, and its login did not identify a pod",
				"--dead AUTH-METHOD" },
	[REASON_OLDER_POD] = { ENTRY_UNKNOWN, "older-pod", "the token's login identifies only a namespace, and a pod there is old enough to own the token", BY_NAME },
	[REASON_PODS_UNCOUNTED] = { ENTRY_UNKNOWN, "pods-uncounted", "the token's login identifies only a namespace, and the list of pods in that namespace may be incomplete",
				    BY_NAME },
	[REASON_ONLY_ADDRESS] = { ENTRY_UNKNOWN, "only-address", "the address is not known to be a pod address of this cluster",
				  "--pod-cidr RANGE or " BY_NAME },
	[REASON_POD_STARTS] = { ENTRY_UNKNOWN, "pod-starts", "a starting pod has not reported its address yet: try again", NULL },
	[REASON_CHECK_FAILS] = { ENTRY_UNKNOWN, "check-fails", "a health check fails, but the instance's address belongs to a running pod or agent", "--dead SERVICE" },
	[REASON_HIDDEN] = { ENTRY_UNKNOWN, "hidden", "the node may have service instances that the plugin cannot see", NULL },
	[REASON_NODES_NOT_LISTED] = { ENTRY_UNKNOWN, "nodes-not-listed", "the Kubernetes nodes could not be listed", NULL },
	[REASON_HAS_UNKNOWN] = { ENTRY_UNKNOWN, "has-unknown", "the node has instances that are not known to be dead", NULL },
	[REASON_OTHER_NODE] = { ENTRY_UNKNOWN, "other-node", "the node was not found in this Kubernetes cluster, but may be in another one",
				"--only-cluster or " BY_NAME },
	[REASON_PROXY_LIVES] = { ENTRY_UNKNOWN, "proxy-lives", "removing this instance would also remove its sidecar proxy, which may be alive", NULL },

	[REASON_POD_EXISTS] = { ENTRY_ALIVE, "pod-exists", "the pod exists", NULL },
	[REASON_NAME_IN_USE] = { ENTRY_ALIVE, "name-in-use", "the agent of an existing pod uses this node name", NULL },
	[REASON_ADDRESS_IN_USE] = { ENTRY_ALIVE, "address-in-use", "a pod uses this address", NULL },
	[REASON_POD_NAME] = { ENTRY_ALIVE, "pod-name", "the address is the name of an existing pod", NULL },
	[REASON_CHECK_PASSES] = { ENTRY_ALIVE, "check-passes", "an agent's check passes", NULL },
	[REASON_AGENT_LIVES] = { ENTRY_ALIVE, "agent-lives", "a live agent has the same address as the instance", NULL },
	[REASON_NODE_EXISTS] = { ENTRY_ALIVE, "node-exists", "the Kubernetes node exists", NULL },
	[REASON_HAS_LIVING] = { ENTRY_ALIVE, "has-living", "the node has live instances", NULL },

	[REASON_POD_GONE] = { ENTRY_DEAD, "pod-gone", "pod is gone", NULL },
	[REASON_POD_ENDED] = { ENTRY_DEAD, "pod-ended", "pod has ended", NULL },
	[REASON_POD_REPLACED] = { ENTRY_DEAD, "pod-replaced", "pod was replaced", NULL },
	[REASON_NO_OLDER_POD] = { ENTRY_DEAD, "no-older-pod", "its pod is gone: all pods in the namespace are newer than the token", NULL },
	[REASON_ADDRESS_FREE] = { ENTRY_DEAD, "address-free", "no pod has this address", NULL },
	[REASON_SERVICE_DEAD] = { ENTRY_DEAD, "service-dead", "proxy of a dead instance", NULL },
	[REASON_NODE_GONE] = { ENTRY_DEAD, "node-gone", "no Kubernetes node has this name", NULL },
	[REASON_NAMED] = { ENTRY_DEAD, "named", "named by --dead", NULL },
};
/* clang-format on */

const struct reason_row *entry_reason(enum entry_reason reason)
{
	return &reasons[reason];
}

void entry_skip(struct catalog_entry *entry, const char *change)
{
	entry->outcome = OUTCOME_CHANGED;
	entry->change = change;
}

enum entry_verdict entry_verdict(const struct catalog_entry *entry)
{
	return reasons[entry->reason].verdict;
}

const char *entry_verdict_name(enum entry_verdict verdict)
{
	static const char *const names[ENTRY_VERDICTS] = { "unknown", "alive", "dead" };

	return names[verdict];
}

int entry_compare(const struct catalog_entry *a, const struct catalog_entry *b)
{
	int order = (int)a->kind - (int)b->kind;

	if (order == 0 && a->node && b->node)
		order = strcmp(a->node->name, b->node->name);
	return order ? order : strcmp(a->id, b->id);
}

char *catalog_kubernetes_name(const struct catalog_node *node)
{
	return xstrndup(node->name, strlen(node->name) - (node->is_virtual ? strlen(CATALOG_VIRTUAL_SUFFIX) : 0));
}

static int compare_with_id(const void *id, const void *entry)
{
	return strcmp(id, ((const struct catalog_entry *)entry)->id);
}

const struct catalog_entry *catalog_instance(const struct catalog *catalog, const struct catalog_node *node,
                                             const char *id)
{
	return id ? bsearch(id, catalog->entries + node->first, node->count, sizeof(*catalog->entries), compare_with_id)
	          : NULL;
}

void catalog_count(const struct catalog *catalog, struct instance_counts *ret_counts)
{
	_cleanup_strv_ struct strv failing = STRV_INIT;

	ret_counts->known = true;
	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count) {
		const enum entry_verdict verdict = entry_verdict(entry);

		if (entry->kind != ENTRY_INSTANCE)
			continue;
		ret_counts->of[verdict]++;
		if (!entry->is_critical && entry->address && (verdict == ENTRY_DEAD || entry->is_stray))
			*ARRAY_PUSH(ret_counts->strays, ret_counts->stray_count) = (struct stray_instance){
				.service = xstrdup(entry->group),
				.address = xstrdup(entry->address),
				.name = entry->is_stray ? xasprintf("%s/%s", entry->node->name, entry->id) : NULL,
			};
		if (entry->has_pod_name)
			strv_add_once(&ret_counts->pod_named_services, entry->group);
		if (entry->is_failing && (entry->has_pod_name || entry->reason == REASON_CHECK_FAILS))
			strv_add_once(&ret_counts->running_services, entry->group);
		if (verdict == ENTRY_DEAD) {
			ret_counts->dead_passing += !entry->is_critical;
			strv_add_once(entry->is_critical ? &failing : &ret_counts->dead_services, entry->group);
		} else if (verdict == ENTRY_UNKNOWN &&
		           (entry->is_failing || entry->is_stray || entry->reason == REASON_OTHER_CLUSTER)) {
			ret_counts->doubtful++;
			strv_add_once(&ret_counts->doubtful_services, entry->group);
		}
	}
	strv_merge(&ret_counts->dead_services, &failing);
}

void instance_counts_release(struct instance_counts *counts)
{
	ARRAY_FOR_EACH (stray, counts->strays, counts->stray_count) {
		free(stray->service);
		free(stray->address);
		free(stray->name);
	}
	free(counts->strays);
	strv_release(&counts->pod_named_services);
	strv_release(&counts->running_services);
	strv_release(&counts->dead_services);
	strv_release(&counts->doubtful_services);
	err_release(&counts->err);
}

void catalog_release(struct catalog *catalog)
{
	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count) {
		free(entry->id);
		free(entry->group);
		free(entry->address);
		free(entry->namespace_name);
		free(entry->pod);
		free(entry->uid);
		free(entry->destination);
		free(entry->synced_node);
	}
	for (size_t i = 0; i < catalog->node_count; i++) {
		struct catalog_node *node = catalog->nodes[i];

		free(node->name);
		free(node->address);
		free(node->pod);
		free(node->host_ip);
		free(node->agent_pod);
		free(node);
	}
	free(catalog->entries);
	free(catalog->nodes);
	err_release(&catalog->hidden);
	strv_release(&catalog->own_methods);
	strv_release(&catalog->limited_methods);
	gaps_release(&catalog->gaps);
	for (size_t sign = 0; sign < SIGNS; sign++)
		strv_release(&catalog->signs[sign]);
	*catalog = (struct catalog){ 0 };
}
