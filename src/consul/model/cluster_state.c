#include "consul/model/cluster_state.h"

#include <stdlib.h>
#include <string.h>

#include "consul/model/journal/leftover.h"
#include "consul/model/node_addresses.h"
#include "consul/model/parse.h"
#include "consul/model/stored_format.h"
#include "util/json.h"
#include "util/str.h"

struct command_target cluster_state_target(const struct cluster_state *state)
{
	return (struct command_target){ state->connection, state->namespace_name, state->set.name,
		                        state->set.workload != KUBE_STATEFULSET };
}

int cluster_state_check_format(const struct cluster_state *state, struct err *err)
{
	return stored_format_check(state->format, cluster_state_target(state), "statefulset", state->set.name, err);
}

const char *cluster_state_why_no_claims(const struct cluster_state *state)
{
	const struct err *unread = gaps_error(&state->gaps, GAP_KEY_CLAIMS);

	return unread->message ? unread->message : "unknown reason";
}

const struct server *cluster_state_server_by_name(const struct cluster_state *state, const char *pod_name)
{
	for (size_t i = 0; pod_name && i < state->server_count; i++)
		if (str_equal(state->servers[i].name, pod_name))
			return &state->servers[i];
	return NULL;
}

/*
 * Returns the pod's ordinal in set, or -1. Only the pods of a StatefulSet have ordinals, although other pod names may
 * end in digits by chance.
 */
static int64_t ordinal_in(const struct kube_statefulset *set, const char *pod_name)
{
	return set->name && set->workload == KUBE_STATEFULSET ? kube_ordinal(set->name, pod_name) : -1;
}

const struct kube_statefulset *cluster_state_set_of(const struct cluster_state *state, const struct server *server)
{
	return server->other ? server->other : &state->set;
}

const struct kube_statefulset *cluster_state_set_of_name(const struct cluster_state *state, const char *pod_name)
{
	if (ordinal_in(&state->set, pod_name) >= 0)
		return &state->set;
	for (size_t i = 0; i < state->other_count; i++)
		if (ordinal_in(&state->others[i], pod_name) >= 0)
			return &state->others[i];
	return NULL;
}

int64_t cluster_state_size_with(const struct cluster_state *state, int64_t replicas)
{
	for (size_t i = 0; i < state->other_count; i++)
		replicas += state->others[i].replicas;
	return replicas;
}

int64_t cluster_state_size(const struct cluster_state *state)
{
	return cluster_state_size_with(state, state->set.replicas);
}

/* Returns the pod name SET-N from a PVC name TEMPLATE-SET-N, or NULL if the PVC does not belong to this StatefulSet. */
static const char *claim_pod(const struct kube_statefulset *set, const char *claim_name)
{
	const struct strv *templates = &set->claim_templates;

	for (size_t i = 0; i < templates->count; i++) {
		size_t length = strlen(templates->items[i]);

		if (str_starts_with(claim_name, templates->items[i]) && claim_name[length] == '-' &&
		    kube_ordinal(set->name, claim_name + length + 1) >= 0)
			return claim_name + length + 1;
	}
	return NULL;
}

int64_t cluster_state_claim_ordinal(const struct cluster_state *state, const char *claim_name)
{
	const char *pod = claim_pod(&state->set, claim_name);

	return pod ? kube_ordinal(state->set.name, pod) : -1;
}

const char *cluster_state_claim_pod(const struct cluster_state *state, const char *claim_name)
{
	const char *pod = claim_pod(&state->set, claim_name);

	for (size_t i = 0; !pod && i < state->other_count; i++)
		pod = claim_pod(&state->others[i], claim_name);
	return pod;
}

static bool has_replica(const struct kube_statefulset *set, int64_t ordinal, int64_t replicas)
{
	return ordinal >= set->ordinal_start && ordinal - set->ordinal_start < replicas;
}

void cluster_state_asleep(const struct cluster_state *state, struct strv *ret_pods)
{
	for (size_t i = 0; i < state->claim_count; i++) {
		const char *pod = cluster_state_claim_pod(state, state->claims[i].name);
		const struct kube_statefulset *set = pod ? cluster_state_set_of_name(state, pod) : NULL;

		if (set && set->replicas == 0 && !state->claims[i].deleting &&
		    !leftover_judge(state, &state->claims[i], LEFTOVER_OF_OWN_DATA))
			strv_add_once(ret_pods, pod);
	}
}

bool cluster_state_wants_name(const struct cluster_state *state, const char *pod_name)
{
	const struct kube_statefulset *set = cluster_state_set_of_name(state, pod_name);

	return set && has_replica(set, kube_ordinal(set->name, pod_name), set->replicas);
}

bool cluster_state_wants(const struct cluster_state *state, const struct server *server)
{
	const struct kube_statefulset *set = cluster_state_set_of(state, server);
	int64_t ordinal = server->other ? ordinal_in(set, server->name) : server->ordinal;

	return ordinal < 0 || has_replica(set, ordinal, set->replicas);
}

bool cluster_state_would_want(const struct cluster_state *state, int64_t ordinal, int64_t replicas)
{
	return has_replica(&state->set, ordinal, replicas);
}

bool cluster_state_wants_ordinal(const struct cluster_state *state, int64_t ordinal)
{
	return cluster_state_would_want(state, ordinal, state->set.replicas);
}

const struct server *cluster_state_claimed_leader(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->view.self_known && server->view.self.role == RAFT_LEADER)
			return server;
	return NULL;
}

bool server_is_running(const struct server *server)
{
	return server->has_pod && server->container && server->container->running && !server->pod.deleting;
}

/*
 * Returns the server's entry in its own member list, or NULL. An entry with a loopback address is ignored, because that
 * address would match every server.
 */
static const struct member *own_entry(const struct server *server)
{
	const struct member *own =
	    agent_view_member_by_name(&server->view, server->view.self.name ? server->view.self.name : server->name);

	return own && own->address && !parse_address_is_loopback(own->address) ? own : NULL;
}

/* Returns the server's node ID, or NULL if it is unknown. */
static const char *node_id_of(const struct server *server)
{
	const struct member *own = own_entry(server);

	return server->view.self.id || !own ? server->view.self.id : own->id;
}

const char *server_address(const struct server *server)
{
	const struct member *own = own_entry(server);

	return own ? own->address : node_addresses_expected(&server->pod, server->container);
}

bool server_has_address(const struct server *server, const char *address)
{
	const struct member *own = own_entry(server);

	if (own)
		return parse_address_is(address, own->address);
	if (parse_address_is(address, server->pod.ip))
		return true;
	/*
	 * Accept the node's address only if this server might advertise it, because the address could belong to another
	 * server on the same node. That can happen while the cluster switches between advertising pod addresses and
	 * node addresses.
	 */
	return parse_address_is(address, server->pod.host_ip) && !node_addresses_not_used_by(server->container);
}

const struct member *server_member_in(const struct agent_view *view, const struct server *server)
{
	const char *id = node_id_of(server);
	const struct member *named = id ? NULL : agent_view_member_by_name(view, server->name);

	/*
	 * The name is tried first, because a server that has moved to another node leaves behind an entry that can have
	 * the same address.
	 */
	if (named && named->is_server && server_has_address(server, named->address))
		return named;
	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if (member->is_server && (!id || !member->id || str_equal(member->id, id)) &&
		    server_has_address(server, member->address))
			return member;
	return NULL;
}

/* `consul info` omits the node ID, but the server's own member list has it. */
const char *server_node_id(const struct server *server)
{
	const struct member *own = server->view.self.id ? NULL : server_member_in(&server->view, server);

	return own ? own->id : server->view.self.id;
}

/* With Raft protocol 2, the ID of a peer is its address, so such peers are matched by address. */
const struct peer *server_peer_in(const struct agent_view *view, const struct server *server)
{
	const char *id = node_id_of(server);

	ARRAY_FOR_EACH (peer, view->peers, view->peer_count) {
		const bool has_ids = id && !str_is_empty(peer->id) && !str_equal(peer->id, peer->address);

		if (has_ids ? str_equal(peer->id, id) : server_has_address(server, peer->address))
			return peer;
	}
	return NULL;
}

bool server_sees_alive(const struct server *viewer, const struct server *server)
{
	const struct member *member = server_member_in(&viewer->view, server);

	return member && member->status == MEMBER_ALIVE;
}

const struct kube_claim *cluster_state_claim_by_name(const struct cluster_state *state, const char *name)
{
	for (size_t i = 0; name && i < state->claim_count; i++)
		if (str_equal(state->claims[i].name, name))
			return &state->claims[i];
	return NULL;
}

bool cluster_state_is_peer(const struct agent_view *view, const struct server *server)
{
	if (server_peer_in(view, server) || agent_view_peer_by_ip(view, server_address(server)))
		return true;
	for (size_t i = 0; i < view->peer_count; i++)
		if (str_equal(view->peers[i].name, server->name))
			return true;
	return false;
}

void cluster_state_server_release(struct server *server)
{
	free(server->name);
	free(server->exit_message);
	kube_pod_release(&server->pod);
	agent_settings_release(&server->agent);
	agent_view_release(&server->view);
	server_diagnostics_release(&server->diagnostics);
	registrations_release(&server->registrations);
}

bool cluster_state_has_old_pod(const struct cluster_state *state, const struct server *server)
{
	const char *newest = cluster_state_set_of(state, server)->update_revision;

	return server->has_pod && newest && server->pod.revision && !str_equal(server->pod.revision, newest);
}

bool cluster_state_is_held(const struct cluster_state *state, const struct server *server)
{
	const struct kube_statefulset *set = &state->set;

	return server->ordinal >= 0 && server->ordinal - set->ordinal_start < set->partition &&
	       cluster_state_wants(state, server) && str_equal(set->update_strategy, "RollingUpdate");
}

bool cluster_state_has_held_update(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (cluster_state_is_held(state, server) && cluster_state_has_old_pod(state, server))
			return true;
	return unfinished_has(&state->unfinished, UNFINISHED_RESTART) &&
	       str_equal(state->set.update_strategy, "OnDelete");
}

bool cluster_state_is_rolling(const struct cluster_state *state)
{
	if (str_equal(state->set.update_strategy, "OnDelete"))
		return false;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!server->other && cluster_state_has_old_pod(state, server) && !cluster_state_is_held(state, server))
			return true;
	return false;
}

void expect_release(struct expect_state *state)
{
	free(state->resource_version);
	free(state->place);
	cJSON_Delete(state->config);
	err_release(&state->err);
	*state = (struct expect_state){ 0 };
}

static void release_budgets(struct pdb_state *pdb)
{
	kube_budget_release(&pdb->budget);
	strv_release(&pdb->at_limit);
	strv_release(&pdb->rivals);
	ARRAY_FOR_EACH (other, pdb->other_budgets, pdb->other_budget_count) {
		kube_budget_release(&other->budget);
		owner_release(&other->owner);
	}
	free(pdb->other_budgets);
}

void producers_release(struct producers *producers)
{
	json_free_secret(producers->jobs);
	cJSON_Delete(producers->refusals);
	json_free_secret(producers->resources);
	*producers = (struct producers){ 0 };
}

void cluster_state_release(struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count; i++)
		cluster_state_server_release(&state->servers[i]);
	for (size_t i = 0; i < state->claim_count; i++)
		kube_claim_release(&state->claims[i]);
	for (size_t i = 0; i < state->other_count; i++)
		kube_statefulset_release(&state->others[i]);
	free(state->others);
	strv_release(&state->other_installations);
	free(state->servers);
	free(state->claims);
	for (size_t i = 0; i < state->unused_claim_count; i++)
		kube_claim_release(&state->unused_claims[i]);
	free(state->unused_claims);
	free(state->namespace_name);
	kube_statefulset_release(&state->set);
	agent_settings_release(&state->agent);
	release_budgets(&state->budget);
	err_release(&state->autopilot.err);
	free(state->schedule.cron);
	free(state->schedule.file);
	free(state->schedule.remote);
	free(state->schedule.held_because);
	free(state->schedule.job);
	free(state->schedule.job_words);
	strv_release(&state->schedule.missing);
	start_blockers_release(&state->blockers);
	expect_release(&state->expect);
	owner_release(&state->owner);
	release_state_release(&state->release);
	producers_release(&state->producers);
	gaps_release(&state->gaps);
	diagnostics_release(&state->diagnostics);
	lineage_release(&state->lineage);
	journal_runs_release(&state->runs);
	inventory_release(&state->inventory);
	strv_release(&state->proxies.names);
	err_release(&state->proxies.err);
	*state = (struct cluster_state)CLUSTER_STATE_INIT;
}
