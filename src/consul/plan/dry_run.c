/*
 * This file predicts the cluster's state after a step, for plans that are shown but not executed. See plan_predict and
 * plan_predict_settled in include/consul/plan/plan.h.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "consul/model/damage.h"
#include "consul/model/settings/data_volume.h"
#include "consul/model/settings/leave_on_terminate.h"
#include "consul/model/errors/not_ready_reason.h"
#include "consul/model/parse.h"
#include "consul/plan/planner.h"
#include "consul/plan/data_guard.h"
#include "util/mem.h"

/*
 * Predicted pods get addresses from these documentation ranges (RFC 5737), which no real server uses. The second range
 * is for servers without an ordinal.
 */
#define PREDICTED_NET       "192.0.2."
#define PREDICTED_OTHER_NET "198.51.100."

/*
 * This struct holds the predicted member list and Raft peers. A step changes them once, and every responding server
 * then gets a copy, because all servers agree after a step has taken effect.
 */
struct future {
	struct agent_view view; /* the members, the peers, and the fields of `self` that a new server inherits */
	char *leader;           /* the leader's address, or NULL if there is no leader */
};

/* ---------------------------------------------------------------------------- member and peer lists */

static struct member copy_member(const struct member *member)
{
	struct member copy = *member;

	copy.name = xstrdup_null(member->name);
	copy.address = xstrdup_null(member->address);
	copy.id = xstrdup_null(member->id);
	copy.version = xstrdup_null(member->version);
	copy.datacenter = xstrdup_null(member->datacenter);
	return copy;
}

static struct peer copy_peer(const struct peer *peer)
{
	struct peer copy = *peer;

	copy.name = xstrdup_null(peer->name);
	copy.id = xstrdup_null(peer->id);
	copy.address = xstrdup_null(peer->address);
	return copy;
}

static void copy_members(struct agent_view *to, const struct agent_view *from)
{
	agent_view_clear_members(to);
	to->members = xcalloc(from->member_count, sizeof(*to->members));
	for (size_t i = 0; i < from->member_count; i++)
		to->members[to->member_count++] = copy_member(&from->members[i]);
	to->members_known = true;
}

static void copy_peers(struct agent_view *to, const struct agent_view *from)
{
	agent_view_clear_peers(to);
	to->peers = xcalloc(from->peer_count, sizeof(*to->peers));
	for (size_t i = 0; i < from->peer_count; i++)
		to->peers[to->peer_count++] = copy_peer(&from->peers[i]);
	to->peers_known = true;
	to->peers_source = PEERS_RAFT;
}

/*
 * Adds leftover servers from one server's member list (`own`) to the predicted member list (`to`), unless `to` already
 * has them. A leftover server has the status failed or left, and has no pod. The plan needs steps to remove such a
 * server even if only one member list still shows it.
 */
static void add_remains(const struct diagnosis *diagnosis, const struct agent_view *own, struct agent_view *to)
{
	ARRAY_FOR_EACH (member, own->members, own->member_count) {
		const bool is_gone = member->status == MEMBER_LEFT || member->status == MEMBER_FAILED;
		const bool is_leftover = member->is_server && is_gone && !plan_server(diagnosis, member->name);

		if (is_leftover && !agent_view_member_by_name(to, member->name))
			*ARRAY_PUSH(to->members, to->member_count) = copy_member(member);
	}
}

/* Initializes the prediction from the member list and the peer list that the diagnosis uses. */
static void future_begin(const struct diagnosis *diagnosis, struct future *ret_future)
{
	*ret_future = (struct future){ .view = AGENT_VIEW_INIT, .leader = xstrdup_null(diagnosis->leader_address) };
	if (diagnosis->members_of)
		copy_members(&ret_future->view, &diagnosis->members_of->view);
	FOR_EACH_SERVER (info, diagnosis)
		if (info->wanted && info->live)
			add_remains(diagnosis, &info->server->view, &ret_future->view);
	if (diagnosis->peers_of) {
		const struct agent_view *like = &diagnosis->peers_of->view;

		copy_peers(&ret_future->view, like);
		ret_future->view.via = like->via;
		ret_future->view.self.version = xstrdup_null(like->self.version);
		ret_future->view.self.term = like->self.term;
		ret_future->view.self.last_log_index = like->self.last_log_index;
		ret_future->view.self.leave_on_terminate = like->self.leave_on_terminate;
	}
}

static void future_release(struct future *future)
{
	agent_view_release(&future->view);
	free(future->leader);
}

static void future_drop_member(struct agent_view *view, const char *name)
{
	for (size_t i = 0; i < view->member_count; i++) {
		if (!str_equal(view->members[i].name, name))
			continue;
		member_release(&view->members[i]);
		view->members[i] = view->members[--view->member_count];
		return;
	}
}

static void future_mark_member(struct agent_view *view, const char *name, enum member_status status)
{
	for (size_t i = 0; i < view->member_count; i++)
		if (str_equal(view->members[i].name, name))
			view->members[i].status = status;
}

static void future_drop_peer(struct agent_view *view, const char *id_or_address)
{
	for (size_t i = 0; i < view->peer_count; i++) {
		if (!str_equal(view->peers[i].id, id_or_address) && !str_equal(view->peers[i].address, id_or_address))
			continue;
		peer_release(&view->peers[i]);
		view->peers[i] = view->peers[--view->peer_count];
		return;
	}
}

/*
 * Makes the peer with this ID the leader. If `id` is NULL, chooses the first voter whose address differs from
 * `not_address`.
 */
static void future_elect(struct future *future, const char *id, const char *not_address)
{
	replace_string(&future->leader, NULL);
	ARRAY_FOR_EACH (peer, future->view.peers, future->view.peer_count) {
		bool fits = id ? str_equal(peer->id, id) : peer->voter && !str_equal(peer->address, not_address);

		peer->leader = fits && !future->leader;
		if (peer->leader)
			future->leader = xstrdup(peer->address);
	}
}

/* Copies the predicted members, peers and leader into the server's view. */
static void future_send(const struct future *future, struct server *server)
{
	struct agent_view *view = &server->view;

	copy_members(view, &future->view);
	copy_peers(view, &future->view);
	replace_string(&view->self.leader_address, xstrdup_null(future->leader));
	if (view->self_known)
		view->self.role = server_has_address(server, future->leader) ? RAFT_LEADER : RAFT_FOLLOWER;
}

/* Copies the prediction to every server that responded, except for servers whose peer list is empty. */
static void future_apply(const struct future *future, struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (agent_view_answered(&server->view) && !(server->view.peers_known && server->view.peer_count == 0))
			future_send(future, server);
}

/* ------------------------------------------------------------------------------------------ servers */

static void predicted_container(const struct cluster_state *state, struct server *server)
{
	struct kube_container *container = xcalloc(1, sizeof(*container));
	const char *name = state->set.container_count > 0 ? state->set.containers[0].name : NULL;

	container->name = xstrdup(name ? name : "consul");
	container->running = container->ready = true;
	container->started_at = state->taken_at;
	server->pod.containers = container;
	server->pod.container_count = 1;
	server->container = container;
}

static char *predicted_ip(const struct cluster_state *state, const struct server *server)
{
	if (server->ordinal >= 0)
		return xasprintf(PREDICTED_NET "%" PRId64, server->ordinal);
	return xasprintf(PREDICTED_OTHER_NET "%td", server - state->servers);
}

/*
 * Returns the creation time for a replacement pod that the dry run simulates, which is one second after the state was
 * read. A restart selects only pods that were created before goal.created_before, and that limit is never later than
 * the returned time. The plan therefore does not restart the simulated pod again.
 */
static int64_t creation_of_next_pod(const struct cluster_state *state)
{
	return state->taken_at + 1;
}

static void predicted_pod(const struct cluster_state *state, struct server *server)
{
	server->has_pod = true;
	server->pod.name = xstrdup(server->name);
	server->pod.namespace_name = xstrdup_null(state->namespace_name);
	server->pod.uid = xasprintf("predicted-%s", server->name);
	server->pod.phase = xstrdup("Running");
	server->pod.ip = predicted_ip(state, server);
	server->pod.revision = xstrdup_null(cluster_state_set_of(state, server)->update_revision);
	server->pod.created_at = creation_of_next_pod(state);
	server->pod.ready = true;
	predicted_container(state, server);
}

static void future_add_self(const struct future *future, struct server *server)
{
	const struct agent_view *like = &future->view;
	struct agent_view *view = &server->view;

	view->via = like->via;
	view->self_known = true;
	view->self.name = xstrdup(server->name);
	view->self.id = xasprintf("predicted-%s", server->name);
	view->self.version = xstrdup_null(like->self.version);
	view->self.is_server = true;
	view->self.role = RAFT_FOLLOWER;
	view->self.leader_address = xstrdup_null(future->leader);
	view->self.term = like->self.term;
	view->self.last_log_index = like->self.last_log_index;
	view->self.last_contact_ms = 0;
	view->self.leave_on_terminate = like->self.leave_on_terminate;
	copy_members(view, &future->view);
	copy_peers(view, &future->view);
}

/* Returns the ID that a running server has reported, or else a placeholder ID, as a new string. */
static char *predicted_id(const struct server *server)
{
	return server->view.self.id ? xstrdup(server->view.self.id) : xasprintf("predicted-%s", server->name);
}

static void future_list_server(const struct server *server, struct future *future)
{
	struct agent_view *view = &future->view;

	future_drop_member(view, server->name);
	*ARRAY_PUSH(view->members, view->member_count) = (struct member){ .name = xstrdup(server->name),
		                                                          .address = xstrdup(server->pod.ip),
		                                                          .id = predicted_id(server),
		                                                          .status = MEMBER_ALIVE,
		                                                          .is_server = true };
	*ARRAY_PUSH(view->peers, view->peer_count) = (struct peer){ .name = xstrdup(server->name),
		                                                    .id = predicted_id(server),
		                                                    .address = xasprintf("%s:8300", server->pod.ip),
		                                                    .voter = true };
}

static void predicted_no_server(struct cluster_state *state, const char *name)
{
	for (size_t i = 0; i < state->server_count; i++) {
		struct server *server = &state->servers[i];

		if (!str_equal(server->name, name))
			continue;
		cluster_state_server_release(server);
		memmove(server, server + 1, (state->server_count - i - 1) * sizeof(*server));
		state->server_count--;
		return;
	}
}

static void predicted_no_claim(struct cluster_state *state, const char *name)
{
	for (size_t i = 0; i < state->claim_count; i++) {
		if (!str_equal(state->claims[i].name, name))
			continue;
		kube_claim_release(&state->claims[i]);
		state->claim_count--;
		memmove(&state->claims[i], &state->claims[i + 1], (state->claim_count - i) * sizeof(*state->claims));
		return;
	}
}

/* Returns true if a pod uses the PVC. Kubernetes does not remove a PVC while it is in use. */
static bool is_in_use(const struct cluster_state *state, const struct kube_claim *claim)
{
	const struct server *server = cluster_state_server_by_name(state, cluster_state_claim_pod(state, claim->name));

	return server && server->has_pod && !server->pod.deleting;
}

static void predict_deleted_claim(struct cluster_state *state, const char *name)
{
	const struct kube_claim *claim = cluster_state_claim_by_name(state, name);

	if (claim && is_in_use(state, claim))
		state->claims[claim - state->claims].deleting = true;
	else
		predicted_no_claim(state, name);
}

/* ------------------------------------------------------------------------------------------ leaving */

static void leaves_raft(struct future *future, const struct server_info *info)
{
	_cleanup_free_ char *address = xstrdup(info->peer->address);
	/*
	 * The server is the leader if the leader's address matches either its address in Raft or its pod's address. The
	 * two can differ in a single-server cluster: the peer list keeps the server's previous address, but the leader
	 * is reported under the new address.
	 */
	bool led = str_equal(future->leader, address) || server_has_address(info->server, future->leader);

	future_drop_peer(&future->view, address);
	if (led)
		future_elect(future, NULL, address);
}

static void future_leave(struct future *future, const struct server_info *info)
{
	if (info && info->member)
		future_mark_member(&future->view, info->member->name, MEMBER_LEFT);
	if (info && info->peer)
		leaves_raft(future, info);
}

static void future_force_leave(struct future *future, const char *node)
{
	ARRAY_FOR_EACH (member, future->view.members, future->view.member_count) {
		_cleanup_free_ char *address = NULL;

		if (!str_equal(member->name, node))
			continue;
		member->status = MEMBER_LEFT;
		address = xasprintf("%s:8300", member->address);
		future_drop_peer(&future->view, member->id ? member->id : address);
		future_drop_peer(&future->view, address);
	}
}

/* ------------------------------------------------------------------------------------------- steps */

static void add_server(struct cluster_state *state, int64_t ordinal, struct future *future)
{
	struct server *server = ARRAY_PUSH(state->servers, state->server_count);

	*server = (struct server){
		.ordinal = ordinal, .pod = KUBE_POD_INIT, .agent = AGENT_SETTINGS_INIT, .view = AGENT_VIEW_INIT
	};
	server->name = xasprintf("%s-%" PRId64, state->set.name, server->ordinal);
	predicted_pod(state, server);
	future_list_server(server, future);
	future_add_self(future, server);
}

/*
 * Predicts the effect of removing one replica. The removed server leaves Raft if it is a non-voter, or if the step
 * expects fewer voters afterward (step->after). Otherwise, a voter remains a Raft peer, and gossip shows it as failed.
 */
static void predict_down(struct future *future, const struct step *step, const struct server_info *info)
{
	if (info && info->peer && (!info->peer->voter || step->after.voters < step->before.voters))
		future_leave(future, info);
	else if (info && info->member && info->member->status == MEMBER_ALIVE)
		future_mark_member(&future->view, info->member->name, info->peer ? MEMBER_FAILED : MEMBER_LEFT);
}

/*
 * Removes the member and peer entries of a server whose pod is replaced. predict_successor adds the entries for the new
 * pod.
 */
static void predict_end(struct future *future, const struct server_info *info)
{
	if (info && info->peer)
		future_leave(future, info);
	if (info && info->member)
		future_drop_member(&future->view, info->member->name);
}

static void predict_in_cluster(const struct diagnosis *diagnosis, const struct step *step, struct future *future)
{
	switch (step->kind) {
	case STEP_REPLICAS:
		if (step->number < diagnosis->state->set.replicas)
			predict_down(future, step, plan_server(diagnosis, step->subject));
		break;
	case STEP_TRANSFER_LEADER:
		future_elect(future, str_is_empty(step->object) ? NULL : step->object, diagnosis->leader_address);
		break;
	case STEP_LEAVE:
		future_leave(future, plan_server(diagnosis, step->through));
		break;
	case STEP_FORCE_LEAVE:
		future_force_leave(future, step->object);
		break;
	case STEP_PRUNE:
		future_drop_member(&future->view, step->object);
		break;
	case STEP_REMOVE_PEER:
		future_drop_peer(&future->view, step->object);
		break;
	case STEP_JOIN:
		future_mark_member(&future->view, step->subject, MEMBER_ALIVE);
		break;
	case STEP_RESTART:
		predict_end(future, plan_server(diagnosis, step->object));
		break;
	case STEP_MIN_QUORUM:
	case STEP_DELETE_CLAIM:
	case STEP_EXPECT:
	case STEP_REGISTER:
		break;
	}
}

static void predict_replicas(struct cluster_state *state, const struct step *step, struct future *future)
{
	if (step->number < state->set.replicas)
		predicted_no_server(state, step->subject);
	for (int64_t i = state->set.replicas; i < step->number; i++)
		add_server(state, state->set.ordinal_start + i, future);
	state->set.replicas = state->set.status_replicas = state->set.ready_replicas = step->number;
}

static void predict_successor(struct cluster_state *state, const struct step *step, struct future *future)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (!str_equal(server->name, step->object))
			continue;
		damage_forget_pod(server);
		kube_pod_release(&server->pod);
		agent_view_release(&server->view);
		server->pod = (struct kube_pod)KUBE_POD_INIT;
		server->view = (struct agent_view)AGENT_VIEW_INIT;
		server->registrations.copy_waits |= server->registrations.can_copy;
		server->diagnostics.stores_nothing = false;
		server->diagnostics.log.of[LOG_ERROR_SEALED].count = 0;
		state->diagnostics.stall = (struct stall){ 0 };
		predicted_pod(state, server);
		future_list_server(server, future);
		if (!future->leader)
			future_elect(future, NULL, NULL);
		future_add_self(future, server);
	}
}

/* Predicts the members, the peers and the leader that all servers will report after the step. */
static void predict(const struct cluster_state *state, const struct step *step, struct future *ret_future)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	_cleanup_(diagnosis_release) struct diagnosis diagnosis = { 0 };

	diagnosis_begin(&diagnosis, state, &assessment);
	future_begin(&diagnosis, ret_future);
	predict_in_cluster(&diagnosis, step, ret_future);
}

void plan_predict(struct cluster_state *state, const struct step *step)
{
	_cleanup_(future_release) struct future future = { 0 };

	if (step->kind == STEP_MIN_QUORUM)
		state->autopilot.min_quorum = step->number;
	if (step->kind == STEP_EXPECT) {
		state->expect.expect = step->number;
		state->expect.waives_age = step->waives_age;
	}
	if (step->kind == STEP_DELETE_CLAIM)
		predict_deleted_claim(state, step->object);
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (step->kind == STEP_REGISTER && str_equal(server->name, step->object))
			server->registrations.copy_waits = false;
	predict(state, step, &future);
	if (step->kind == STEP_REPLICAS)
		predict_replicas(state, step, &future);
	if (step->kind == STEP_RESTART)
		predict_successor(state, step, &future);
	future_apply(&future, state);
}

void plan_predict_template(struct cluster_state *state)
{
	replace_string(&state->set.update_strategy, xstrdup("OnDelete"));
	replace_string(&state->set.update_revision, xstrdup(PREDICTED_REVISION));
	for (size_t i = 0; i < state->server_count; i++)
		if (state->servers[i].has_pod && !state->servers[i].pod.revision)
			state->servers[i].pod.revision = xstrdup("");
}

/* ------------------------------------------------------------------------ changes that need no step */

static bool comes_to_rest(const struct server_info *info)
{
	_cleanup_(not_ready_release) struct not_ready not_ready = NOT_READY_INIT;

	if (info->server->pod.deleting)
		return true; /* Kubernetes recreates the pod, because the StatefulSet still includes its ordinal. */
	if (info->peer && info->peer->voter)
		return info->live;
	not_ready_explain(info->server, info->peer != NULL, false, &not_ready);
	return !not_ready.broken;
}

/* Returns true if the server is leaving or has left gossip, but is still a Raft peer. */
static bool is_leaving(const struct server_info *info)
{
	const struct member *member = info->member;

	return info->peer && member && (member->status == MEMBER_LEAVING || member->status == MEMBER_LEFT);
}

static void settle_pod(const struct cluster_state *state, struct server *server)
{
	struct kube_pod *pod = &server->pod;

	if (!server->has_pod) {
		predicted_pod(state, server);
		return;
	}
	if (pod->deleting) {
		pod->created_at = creation_of_next_pod(state);
		replace_string(&pod->uid, xasprintf("predicted-%s", server->name));
		replace_string(&pod->revision, xstrdup_null(cluster_state_set_of(state, server)->update_revision));
	}
	if (!pod->node)
		pod->node = xstrdup("predicted");
	if (!pod->ip)
		pod->ip = predicted_ip(state, server);
	replace_string(&pod->phase, xstrdup("Running"));
	if (!server->container && pod->container_count == 0)
		predicted_container(state, server);
	for (size_t i = 0; i < pod->container_count; i++)
		pod->containers[i].running = pod->containers[i].ready = true;
	pod->deleting = false;
	pod->ready = true;
}

/* Predicts that the server becomes a voter, and that gossip reports it as alive. */
static void settle_vote(struct future *future, const struct server_info *info)
{
	if (!info->peer) {
		if (info->member)
			future_drop_member(&future->view, info->member->name);
		future_list_server(info->server, future);
		return;
	}
	ARRAY_FOR_EACH (peer, future->view.peers, future->view.peer_count) {
		if (!str_equal(peer->address, info->peer->address))
			continue;
		peer->voter = !info->reserve;
		if (info->member && !str_equal(peer->address, future->leader) &&
		    !parse_address_is(peer->address, info->member->address))
			replace_string(&peer->address, xasprintf("%s:8300", info->member->address));
	}
	if (info->member)
		future_mark_member(&future->view, info->member->name, MEMBER_ALIVE);
}

/*
 * Predicts the cluster's membership after a terminating server has stopped. The server has then left, unless it is a
 * voter that does not leave on SIGTERM. Such a voter is marked as failed.
 */
static void settle_end(struct future *future, const struct server_info *info)
{
	bool voter = info->peer && info->peer->voter;

	if (!voter || is_leaving(info) || (info->live && stop_is_clean(info->server)))
		future_leave(future, info);
	else if (info->member)
		future_mark_member(&future->view, info->member->name, MEMBER_FAILED);
}

/*
 * Predicts that all servers finish starting or stopping. ret_settled has one entry for each server, which is set to
 * true if that server will be running.
 */
static void settle_servers(struct cluster_state *state, const struct diagnosis *diagnosis, struct future *future,
                           bool *ret_settled)
{
	const struct kube_statefulset *set = &state->set;

	FOR_EACH_SERVER (info, diagnosis) {
		struct server *server = &state->servers[info - diagnosis->infos];

		if (!info->wanted)
			settle_end(future, info);
		else if (is_leaving(info) && server->ordinal == set->ordinal_start + set->replicas - 1)
			future_leave(future, info);
		else if (comes_to_rest(info)) {
			settle_pod(state, server);
			settle_vote(future, info);
			ret_settled[info - diagnosis->infos] = true;
		}
	}
	for (size_t i = 0; diagnosis->members_of && i < diagnosis->members_of->view.member_count; i++) {
		const struct member *member = &diagnosis->members_of->view.members[i];

		if (member->is_server && member->status == MEMBER_LEAVING && !diagnosis->member_taken[i])
			future_force_leave(future, member->name);
	}
}

/*
 * Updates the server's predicted state, so that the server appears to have caught up with the Raft log and to be in
 * contact with the leader. A server that already responds needs this update too, because a server can respond before it
 * has joined Raft.
 */
static void settle_self(const struct future *future, struct server *server)
{
	struct self *self = &server->view.self;

	if (!server->view.self_known)
		future_add_self(future, server);
	else if (self->last_log_index < future->view.self.last_log_index)
		self->last_log_index = future->view.self.last_log_index;
	self->last_contact_ms = 0;
	future_send(future, server);
}

static void drop_deleted_claims(struct cluster_state *state)
{
	for (size_t i = state->claim_count; i-- > 0;)
		if (state->claims[i].deleting && !is_in_use(state, &state->claims[i]))
			predicted_no_claim(state, state->claims[i].name);
}

void plan_predict_settled(struct cluster_state *state)
{
	struct diagnosis diagnosis;
	struct assessment assessment = ASSESSMENT_INIT;
	_cleanup_(future_release) struct future future = { 0 };
	_cleanup_free_ bool *settled = xcalloc(state->server_count, sizeof(*settled));

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct data_volume home = data_volume_of(state, server);

		if (server->pod.deleting && !data_volume_outlives_pod(&home))
			damage_forget_pod(server);
	}
	drop_deleted_claims(state);
	diagnosis_begin(&diagnosis, state, &assessment);
	future_begin(&diagnosis, &future);
	settle_servers(state, &diagnosis, &future, settled);
	diagnosis_release(&diagnosis);
	assessment_release(&assessment);
	for (size_t i = state->server_count; i-- > 0;) {
		struct server *server = &state->servers[i];

		if (settled[i])
			settle_self(&future, server);
		else if (!cluster_state_wants(state, server))
			predicted_no_server(state, server->name);
	}
	state->set.observed_generation = state->set.generation;
	for (size_t i = 0; i < state->other_count; i++)
		state->others[i].observed_generation = state->others[i].generation;
	future_apply(&future, state);
}
