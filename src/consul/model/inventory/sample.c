/* This file implements collect_inspected, which chooses the pods whose details and logs are read. */
#include "consul/model/inventory/collect.h"

#include "kube/objects/containers.h"
#include "util/json.h"

#define SAMPLE      ((size_t)3)
#define SAMPLE_DEEP ((size_t)15)
/* In addition to the sample, up to this many agents are inspected if they appear to be broken. */
#define SUSPECTS ((size_t)5)
/*
 * Pods of the injector and of catalog sync are chosen for inspection only while fewer than this many pods without an
 * agent have been chosen.
 */
#define CONTROLLERS ((size_t)8)

struct sampler {
	struct cluster_state *state;
	struct strv alive; /* the sorted addresses of the alive members; empty if they are unknown */
	size_t size;
	size_t omitted;
};

static bool is_ready(const cJSON *pod)
{
	JSON_FOR_EACH (status, kube_container_statuses(pod))
		if (!json_bool_at(status, "ready", false))
			return false;
	return json_at(pod, "status.podIP") != NULL;
}

static bool is_suspect(const struct sampler *sampler, const cJSON *pod)
{
	if (!is_ready(pod))
		return true;
	return sampler->alive.count > 0 && !strv_search(&sampler->alive, json_string_at(pod, "status.podIP")) &&
	       !strv_search(&sampler->alive, json_string_at(pod, "status.hostIP"));
}

static size_t count_of_role(const struct client_pods *pods, bool are_agents)
{
	size_t count = 0;

	ARRAY_FOR_EACH (pod, pods->items, pods->count)
		count += (pod->agent != NULL) == are_agents;
	return count;
}

static void consider_agent(struct sampler *sampler, const cJSON *pod)
{
	struct client_pods *chosen = &sampler->state->inventory.inspected;
	const size_t count = count_of_role(chosen, true);

	if (count < sampler->size || (count < sampler->size + SUSPECTS && is_suspect(sampler, pod)))
		client_pods_add(chosen, pod);
	else if (!client_pods_at(chosen, json_string_at(pod, "status.podIP")))
		sampler->omitted++;
}

/* Selects a pod of the injector or of catalog sync, because their logs can show a fault even if the pod is ready. */
static void consider_controller(struct sampler *sampler, const cJSON *pod, enum component component)
{
	struct client_pods *chosen = &sampler->state->inventory.inspected;
	const bool has_useful_log = component == COMPONENT_INJECTOR || component == COMPONENT_SYNC;

	if (has_useful_log && count_of_role(chosen, false) < CONTROLLERS && client_pods_add(chosen, pod))
		chosen->items[chosen->count - 1].wants_log = true;
}

void collect_inspected(const cJSON *list, bool is_deep, struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	struct sampler sampler = { .state = state, .size = is_deep ? SAMPLE_DEEP : SAMPLE };

	for (size_t i = 0; leader && i < leader->view.member_count; i++)
		if (leader->view.members[i].status == MEMBER_ALIVE)
			strv_add(&sampler.alive, leader->view.members[i].address);
	strv_sort(&sampler.alive);
	JSON_FOR_EACH (pod, json_get(list, "items")) {
		const char *name = json_string_at(pod, "metadata.name");
		enum component component;

		if (!name || json_at(pod, "metadata.deletionTimestamp") || !collect_classify(pod, &component) ||
		    cluster_state_server_by_name(state, name))
			continue;
		if (component == COMPONENT_AGENT)
			consider_agent(&sampler, pod);
		else
			consider_controller(&sampler, pod, component);
	}
	state->inventory.inspected.unread_agents = sampler.omitted;
	strv_release(&sampler.alive);
}
