#include "consul/observe/discovery/sibling_workloads.h"

#include <stdlib.h>
#include <string.h>

#include "consul/observe/discovery/statefulset.h"
#include "consul/model/settings/agent_settings.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* ---------------------------------------------------------------------------------- missing servers */

static bool has_pod_at(const struct cluster_state *state, const char *address)
{
	for (size_t i = 0; i < state->server_count; i++)
		if (server_has_address(&state->servers[i], address))
			return true;
	return false;
}

/*
 * Returns true if member is a server that matches no workload or pod in the state. Servers with the status "left" are
 * ignored.
 */
static bool is_missing(const struct cluster_state *state, const struct member *member)
{
	return member->is_server && member->status != MEMBER_LEFT && !cluster_state_set_of_name(state, member->name) &&
	       !has_pod_at(state, member->address);
}

static bool misses_member(const struct cluster_state *state, const struct agent_view *view)
{
	for (size_t i = 0; i < view->member_count; i++)
		if (is_missing(state, &view->members[i]))
			return true;
	return false;
}

static bool misses_peer(const struct cluster_state *state, const struct agent_view *view)
{
	ARRAY_FOR_EACH (peer, view->peers, view->peer_count)
		if (!(peer->name && cluster_state_set_of_name(state, peer->name)) && !has_pod_at(state, peer->address))
			return true;
	return false;
}

bool siblings_may_exist(const struct cluster_state *state)
{
	const struct agent_view *before = NULL;
	bool answered = false;

	for (size_t i = 0; i < state->server_count; i++) {
		const struct agent_view *view = &state->servers[i].view;

		if (!agent_view_answered(view))
			continue;
		answered = true;
		/*
		 * Servers with equal lists share one array (agent_view_share), so a list that was just checked can be
		 * skipped.
		 */
		if ((!before || before->members != view->members) && misses_member(state, view))
			return true;
		if ((!before || before->peers != view->peers) && misses_peer(state, view))
			return true;
		before = view;
	}
	return !answered;
}

/* ------------------------------------------------------------------------------------- StatefulSets */

/*
 * Returns true if the callback `is_it` returns true for a server in any member list. Servers with the status "left" are
 * ignored.
 */
static bool any_member(const struct cluster_state *state, bool (*is_it)(const struct member *member, const char *text),
                       const char *text)
{
	for (size_t i = 0; i < state->server_count; i++) {
		const struct agent_view *view = &state->servers[i].view;

		if (i > 0 && view->members == state->servers[i - 1].view.members)
			continue;
		for (size_t k = 0; k < view->member_count; k++)
			if (view->members[k].is_server && view->members[k].status != MEMBER_LEFT &&
			    is_it(&view->members[k], text))
				return true;
	}
	return false;
}

static bool is_of_set(const struct member *member, const char *set_name)
{
	return kube_ordinal(set_name, member->name) >= 0;
}

/*
 * Returns true if member is alive and has this IP address. The address of a dead server may have been reused by another
 * pod.
 */
static bool lives_at(const struct member *member, const char *ip)
{
	return member->status == MEMBER_ALIVE && str_equal(member->address, ip);
}

static bool has_member_pod(const struct cluster_state *state, const cJSON *pods, const char *set_name)
{
	JSON_FOR_EACH (pod, json_get(pods, "items")) {
		const char *name = json_string_at(pod, "metadata.name"), *ip = json_string_at(pod, "status.podIP");

		if (name && ip && kube_ordinal(set_name, name) >= 0 && any_member(state, lives_at, ip))
			return true;
	}
	return false;
}

static bool is_of_cluster(const struct cluster_state *state, const cJSON *pods, const struct kube_statefulset *set)
{
	const char *service = state->set.service_name;

	if (str_equal(set->name, state->set.name))
		return false;
	return (!str_is_empty(service) && str_equal(set->service_name, service) && discover_runs_servers(set, NULL)) ||
	       any_member(state, is_of_set, set->name) || has_member_pod(state, pods, set->name);
}

static int compare_sets(const void *a, const void *b)
{
	return str_compare_natural(((const struct kube_statefulset *)a)->name,
	                           ((const struct kube_statefulset *)b)->name);
}

int siblings_find(const cJSON *sets, const cJSON *pods, struct cluster_state *state, struct err *err)
{
	const cJSON *items;

	if (kube_list_items(sets, &items, err) < 0)
		return -1;
	state->others = xcalloc((size_t)cJSON_GetArraySize(items) + 1, sizeof(*state->others));
	JSON_FOR_EACH (item, items) {
		struct kube_statefulset set = KUBE_STATEFULSET_INIT;

		if (kube_statefulset_decode(item, &set, err) < 0) {
			kube_statefulset_release(&set);
			return -1;
		}
		if (is_of_cluster(state, pods, &set))
			state->others[state->other_count++] = set;
		else
			kube_statefulset_release(&set);
	}
	qsort(state->others, state->other_count, sizeof(*state->others), compare_sets);
	return 0;
}

/* ------------------------------------------------------------------------------- Deployments and DaemonSets */

static struct kube_statefulset *find_other(struct cluster_state *state, const struct kube_pod *pod)
{
	for (size_t i = 0; i < state->other_count; i++)
		if (kube_workload_owns(&state->others[i], pod))
			return &state->others[i];
	return NULL;
}

/*
 * Returns true if the pod runs a live server of the cluster. The address alone is not enough: pods with hostNetwork
 * share the address of their node, so a client agent can have the same address as a server.
 */
static bool is_live_server(const struct cluster_state *state, const struct kube_pod *pod)
{
	_cleanup_agent_settings_ struct agent_settings agent = AGENT_SETTINGS_INIT;

	if (!pod->ip || !any_member(state, lives_at, pod->ip))
		return false;
	agent_settings_of_pod(pod, NULL, &agent);
	return agent.kind == AGENT_SERVER || agent.kind == AGENT_UNKNOWN;
}

static void add_by_pod(const cJSON *json, const struct kube_pod *pod, struct cluster_state *state)
{
	struct kube_statefulset set = KUBE_STATEFULSET_INIT;

	if (kube_workload_owns(&state->set, pod) || find_other(state, pod) || !is_live_server(state, pod))
		return;
	set.name = kube_pod_workload(json, &set.workload);
	if (!set.name || set.workload == KUBE_STATEFULSET) {
		kube_statefulset_release(&set);
		return;
	}
	set.replicas = 0;
	set.pod_management = xstrdup("Parallel");
	*ARRAY_PUSH(state->others, state->other_count) = set;
}

static int for_each_pod(const cJSON *pods, struct cluster_state *state,
                        void (*take)(const cJSON *json, const struct kube_pod *pod, struct cluster_state *state),
                        struct err *err)
{
	const cJSON *items;

	if (kube_list_items(pods, &items, err) < 0)
		return -1;
	JSON_FOR_EACH (item, items) {
		_cleanup_(kube_pod_release) struct kube_pod pod = KUBE_POD_INIT;

		if (kube_pod_decode(item, &pod, err) < 0)
			return -1;
		take(item, &pod, state);
	}
	return 0;
}

static void count_pod(const cJSON *json, const struct kube_pod *pod, struct cluster_state *state)
{
	struct kube_statefulset *other = find_other(state, pod);

	(void)json;
	if (other && other->workload != KUBE_STATEFULSET)
		other->replicas++;
}

int siblings_find_by_pods(const cJSON *pods, struct cluster_state *state, struct err *err)
{
	return for_each_pod(pods, state, add_by_pod, err) < 0 ? -1 : for_each_pod(pods, state, count_pod, err);
}

/* ------------------------------------------------------------------------------------------- other clusters */

/*
 * Returns true if `set` is a different Consul cluster: its servers and the selected StatefulSet's servers both report
 * Raft peers, but have no peer in common, and no member list contains a server of `set`.
 */
static bool is_stranger(const struct cluster_state *state, const struct kube_statefulset *set)
{
	bool compared = false;

	for (size_t i = 0; i < state->server_count; i++) {
		const struct agent_view *own = &state->servers[i].view;

		for (size_t k = 0; !state->servers[i].other && own->peer_count > 0 && k < state->server_count; k++) {
			const struct agent_view *view = &state->servers[k].view;

			if (state->servers[k].other != set || view->peer_count == 0)
				continue;
			if (agent_view_shares_peer(own, view))
				return false;
			compared = true;
		}
	}
	return compared && !any_member(state, is_of_set, set->name);
}

/* Removes state->others[index] and its servers. */
static void drop(struct cluster_state *state, size_t index)
{
	struct kube_statefulset *set = &state->others[index];
	size_t kept = 0;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (server->other == set) {
			cluster_state_server_release(server);
			continue;
		}
		if (server->other && server->other > set)
			server->other--; /* The later workloads move down by one index. */
		state->servers[kept++] = *server;
	}
	state->server_count = kept;
	kube_statefulset_release(set);
	state->other_count--;
	memmove(set, set + 1, (state->other_count - index) * sizeof(*set));
}

void siblings_drop_strangers(struct cluster_state *state)
{
	for (size_t i = state->other_count; i-- > 0;)
		if (is_stranger(state, &state->others[i]))
			drop(state, i);
}
