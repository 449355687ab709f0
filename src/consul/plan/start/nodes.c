/* This file judges whether the nodes can run the next pod of each server, and how many pods they can run. */
#include <inttypes.h>

#include "kube/objects/host_ports.h"
#include "topics.h"
#include "util/format.h"
#include "util/json.h"

/* ------------------------------------------------------------------------------ the next pod of a server */

static const char *node_of(const struct server *server)
{
	return server->has_pod && !server->other ? server->pod.node : NULL;
}

/*
 * Returns whether a pod on the node could mount the server's volumes. A volume that could not be read is assumed to be
 * reachable.
 */
static bool reaches_data(const struct start_case *judged, const struct server *server, const cJSON *node)
{
	ARRAY_FOR_EACH (bound, judged->facts->bound_volumes, judged->facts->bound_volume_count) {
		if (!strv_contains(&server->pod.claims, bound->claim))
			continue;
		start_case_depend_on(judged, &bound->volume);
		if (!kube_node_reaches(node, bound->volume.json))
			return false;
	}
	return true;
}

/* Returns whether another server's pod excludes this server's next pod from the node. */
static bool is_taken(const struct start_case *judged, const struct server *server, const cJSON *node)
{
	const struct cluster_state *state = judged->question->state;

	ARRAY_FOR_EACH (other, state->servers, state->server_count) {
		const cJSON *its_node = kube_find_named(judged->facts->nodes.json, node_of(other));

		if (other == server || !its_node)
			continue;
		if (kube_nodes_exclude(node, its_node, judged->question->template))
			return true;
	}
	return false;
}

/* Returns whether the node could run the server's next pod, regardless of its volumes. */
static bool is_suitable(const struct start_case *judged, const struct server *server, const cJSON *node)
{
	if (kube_node_refuses(node, json_get(judged->question->template, "spec")))
		return false;
	if (kube_host_port_conflict_on(judged->verdict->conflicts, node))
		return false;
	return !is_taken(judged, server, node);
}

/*
 * Returns whether the server's volumes can be mounted only on this node. The function checks whether they could be
 * mounted on an imaginary node that has all of this node's labels except the unique hostname label.
 */
static bool has_local_volume(const struct start_case *judged, const struct server *server, const cJSON *node)
{
	_cleanup_json_ cJSON *labels = cJSON_Duplicate(json_at(node, "metadata.labels"), true), *twin = NULL;

	if (labels)
		json_set(labels, KUBE_HOSTNAME_KEY, NULL);
	twin = json_object("metadata", json_object("labels", TAKE(labels), NULL), NULL);
	return !reaches_data(judged, server, twin);
}

/*
 * Returns another server on the same node, which would compete for the host ports. Returns NULL if there is no such
 * server, or if the next pods have no host ports.
 */
static const struct server *find_rival(const struct start_case *judged, const struct server *server)
{
	const struct cluster_state *state = judged->question->state;

	if (!kube_has_host_ports(judged->question->template))
		return NULL;
	ARRAY_FOR_EACH (other, state->servers, state->server_count)
		if (other != server && node_of(other) && str_equal(node_of(other), node_of(server)))
			return other;
	return NULL;
}

/* Returns why the server's current node cannot run its next pod, as a new string, or NULL if it can. */
static char *refusal_of_own_node(const struct start_case *judged, const struct server *server, const cJSON *node)
{
	const char *why = kube_node_refuses(node, json_get(judged->question->template, "spec"));
	const char *conflict = kube_host_port_conflict_on(judged->verdict->conflicts, node);
	const struct server *rival = find_rival(judged, server);

	if (why)
		return xstrdup(why);
	if (conflict)
		return xasprintf("has a port conflict (%s)", conflict);
	return rival ? xasprintf("also runs %s, which needs the same host ports", rival->name) : NULL;
}

static char *hint_for_server(const struct start_case *judged, const struct server *server, const cJSON *own_node,
                             bool new_volume_helps)
{
	const struct start_question *question = judged->question;
	const bool is_node_usable = !kube_node_refuses(own_node, json_get(question->template, "spec"));
	_cleanup_free_ char *word = shell_quote(server->pod.node);

	if (new_volume_helps && is_node_usable && find_rival(judged, server))
		return printed_text(question->target,
		                    "give the server a new volume first, so that it can move to another node: "
		                    "kubectl consul replace %s {set}",
		                    server->name);
	return printed_text(question->target,
	                    "change the node or the pod template first; details: kubectl describe node %s {context}",
	                    word);
}

/* Adds a blocker if the server's next pod can run neither on the current node nor on any other node. */
static void judge_server(const struct start_case *judged, const struct server *server)
{
	const struct cluster_state *state = judged->question->state;
	const cJSON *nodes = judged->facts->nodes.json, *own_node = kube_find_named(nodes, node_of(server));
	_cleanup_free_ char *why = own_node ? refusal_of_own_node(judged, server, own_node) : NULL;
	struct start_blocker *blocker;
	bool is_local, has_suitable_node = false;

	if (!why)
		return;
	if (!state->claims_known && server->pod.claims.count > 0)
		gaps_add(&judged->blockers->gaps, GAP_POD_START, "list persistentvolumeclaims",
		         gaps_error(&state->gaps, GAP_KEY_CLAIMS), NULL);
	JSON_FOR_EACH (node, nodes) {
		if (!is_suitable(judged, server, node))
			continue;
		if (reaches_data(judged, server, node))
			return;
		has_suitable_node = true;
	}
	is_local = has_local_volume(judged, server, own_node);
	blocker = start_blockers_add(
	    judged->blockers, BLOCKER_SERVER, BLOCKED_BY_OWN_NODE, "node %s %s, and %s %s", server->pod.node, why,
	    is_local ? "only that node has the volume of" : "no other node can run", server->name);
	blocker->server = xstrdup(server->name);
	blocker->is_of_volume = has_suitable_node;
	blocker->is_transient = !is_local && kube_nodes_may_grow(nodes);
	blocker->hint = hint_for_server(judged, server, own_node, has_suitable_node);
}

/* ------------------------------------------------------------------------------------ the number of pods */

static cJSON *find_conflicts(const struct start_case *judged)
{
	const struct start_question *question = judged->question;
	_cleanup_strv_ struct strv ports = STRV_INIT;

	start_case_depend_on(judged, &judged->facts->all_pods);
	kube_host_ports_of(question->template, &ports);
	return kube_host_port_conflicts(judged->facts->all_pods.json, &ports, question->target.namespace_name,
	                                json_at(question->workload, "spec.selector"));
}

/* A node that already runs a server counts, even if it accepts no new pods. */
static struct kube_capacity measure_capacity(const struct start_question *question, const cJSON *nodes)
{
	const struct cluster_state *state = question->state;
	_cleanup_strv_ struct strv held = STRV_INIT;

	for (size_t i = 0; state && i < state->server_count; i++)
		if (node_of(&state->servers[i]))
			strv_add(&held, node_of(&state->servers[i]));
	return kube_capacity_for(nodes, question->template, &held);
}

/* `nodes` are the nodes without a host port conflict. */
static void judge_growth(const struct start_case *judged, const cJSON *nodes)
{
	const struct start_question *question = judged->question;
	const struct kube_capacity *capacity = &judged->verdict->capacity;
	struct start_blocker *blocker;

	if (question->replicas == 0)
		return;
	if (kube_capacity_for(nodes, question->template, NULL).nodes == 0) {
		blocker = start_blockers_add(judged->blockers, BLOCKER_GROWTH, BLOCKED_BY_NO_NODE,
		                             "no node can run a new pod");
		blocker->room = question->state ? question->state->set.replicas : 0;
	} else if (capacity->pods < question->replicas) {
		blocker =
		    start_blockers_add(judged->blockers, BLOCKER_GROWTH, BLOCKED_BY_TOO_FEW_NODES,
		                       "%s: each server needs its own %s, but the number available is only %" PRId64,
		                       capacity->rule, capacity->place, capacity->places);
		blocker->room = capacity->pods;
	} else {
		return;
	}
	blocker->is_transient = kube_nodes_may_grow(judged->facts->nodes.json);
	blocker->hint = printed_text(
	    question->target, "add nodes or change the pod template first; details: kubectl describe nodes {context}");
}

/* Returns whether each pod can have its own node, so that the rest of a truncated list does not matter. */
static bool has_node_for_each_pod(const struct start_case *judged)
{
	const struct kube_capacity *capacity = &judged->verdict->capacity;

	return capacity->nodes >= judged->question->replicas && capacity->pods >= judged->question->replicas;
}

void start_judge_nodes(const struct start_case *judged)
{
	const struct cluster_state *state = judged->question->state;
	const struct start_fact *nodes = &judged->facts->nodes;
	struct start_verdict *verdict = judged->verdict;
	_cleanup_json_ cJSON *free_nodes = NULL;

	if (judged->question->topics & START_HOST_PORTS)
		verdict->conflicts = find_conflicts(judged);
	free_nodes = kube_nodes_without_conflicts(nodes->json, verdict->conflicts);
	verdict->capacity = measure_capacity(judged->question, free_nodes);
	if (nodes->state == START_FACT_TRUNCATED && has_node_for_each_pod(judged))
		return;
	start_case_depend_on(judged, nodes);
	if (nodes->state != START_FACT_READ)
		return;
	for (size_t i = 0; state && i < state->server_count; i++)
		judge_server(judged, &state->servers[i]);
	judge_growth(judged, free_nodes);
}
