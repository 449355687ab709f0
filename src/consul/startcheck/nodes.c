/* Whether there are nodes for the next pods. */
#include <inttypes.h>

#include "input.h"
#include "kube/objects/scheduling.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

static const char *node_of(const struct server *server)
{
	return server->has_pod && !server->other ? server->pod.node : NULL;
}

/* Whether a pod on the node could mount the server's volumes, as far as they could be read. */
static bool reaches_data(const struct start_input *facts, const struct cluster_state *state,
                         const struct server *server, const cJSON *node)
{
	for (size_t i = 0; i < state->claim_count; i++)
		if (strv_contains(&server->pod.claims, state->claims[i].name) &&
		    !kube_node_reaches(node, start_input_find(facts->volumes, state->claims[i].volume)))
			return false;
	return true;
}

static bool is_taken(const struct start_input *facts, const struct cluster_state *state, const struct server *server,
                     const cJSON *node)
{
	for (size_t i = 0; i < state->server_count; i++) {
		const cJSON *other = start_input_find(facts->nodes, node_of(&state->servers[i]));

		if (other && &state->servers[i] != server && kube_nodes_exclude(node, other, facts->template))
			return true;
	}
	return false;
}

/* No new node can have the name of another one. */
static bool is_local(const struct start_input *facts, const struct cluster_state *state, const struct server *server,
                     const cJSON *node)
{
	_cleanup_json_ cJSON *labels = cJSON_Duplicate(json_at(node, "metadata.labels"), true), *twin = NULL;

	if (labels)
		json_set(labels, KUBE_HOSTNAME_KEY, NULL);
	twin = json_object("metadata", json_object("labels", TAKE(labels), NULL), NULL);
	return !reaches_data(facts, state, server, twin);
}

/* Its node takes no new pod: is there another one? */
static void check_server(const struct start_input *facts, const struct server *server, struct cluster_state *state)
{
	const cJSON *spec = json_get(facts->template, "spec"), *own = start_input_find(facts->nodes, node_of(server));
	const char *why = own ? kube_node_refuses(own, spec) : NULL;
	_cleanup_free_ char *word = NULL;
	struct start_blocker *blocker;
	const cJSON *node;
	bool local, has_other = false;

	if (!why)
		return;
	if (cJSON_GetArraySize(facts->volumes) == 0 && server->pod.claims.count > 0)
		strv_add_once(&state->blockers.not_allowed, "get persistentvolumes");
	cJSON_ArrayForEach (node, facts->nodes) {
		if (kube_node_refuses(node, spec) || is_taken(facts, state, server, node))
			continue;
		if (reaches_data(facts, state, server, node))
			return;
		has_other = true;
	}
	local = is_local(facts, state, server, own);
	word = shell_quote(server->pod.node);
	blocker =
	    start_blockers_add(&state->blockers, BLOCKER_SERVER, "node %s %s, and %s %s", server->pod.node, why,
	                       local ? "only that node has the volume of" : "no other node can run", server->name);
	blocker->server = xstrdup(server->name);
	blocker->is_of_volume = has_other;
	blocker->is_transient = !local && kube_nodes_may_grow(facts->nodes);
	blocker->hint = printed_text(
	    cluster_state_target(state),
	    "change the node or the pod template first; details: kubectl describe node %s {context}", word);
}

static void check_growth(const struct start_input *facts, struct cluster_state *state)
{
	_cleanup_strv_ struct strv held = STRV_INIT;
	struct start_blocker *blocker;
	struct kube_capacity capacity;

	for (size_t i = 0; i < state->server_count; i++)
		if (node_of(&state->servers[i]))
			strv_add(&held, node_of(&state->servers[i]));
	capacity = kube_capacity_for(facts->nodes, facts->template, &held);
	if (kube_capacity_for(facts->nodes, facts->template, NULL).nodes == 0) {
		blocker = start_blockers_add(&state->blockers, BLOCKER_GROWTH, "no node takes a new pod");
		blocker->room = state->set.replicas;
	} else if (capacity.rule) {
		blocker = start_blockers_add(&state->blockers, BLOCKER_GROWTH,
		                             "%s: each server needs its own %s, and only %" PRId64 " can be used",
		                             capacity.rule, capacity.place, capacity.places);
		blocker->room = capacity.pods;
	} else {
		return;
	}
	blocker->is_transient = kube_nodes_may_grow(facts->nodes);
	blocker->hint =
	    printed_text(cluster_state_target(state),
	                 "add nodes, or change the pod template, first; details: kubectl describe nodes {context}");
}

void startcheck_nodes(const struct start_input *facts, struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count; i++)
		check_server(facts, &state->servers[i], state);
	check_growth(facts, state);
}
