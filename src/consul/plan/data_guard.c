#include "consul/plan/data_guard.h"

#include <inttypes.h>

#include "consul/health/remedies/snapshot_advice.h"
#include "consul/model/settings/data_volume.h"
#include "consul/observe/diagnostics/data_dir.h"
#include "util/mem.h"
#include "util/str.h"

/* --------------------------------------------------------------------------------- servers without data */

static bool has_never_run(const struct kube_container *container)
{
	return !container->running && !container->was_terminated && !container->terminated_reason &&
	       container->restarts == 0;
}

/* Returns true only if the server itself reports that it is empty. A server that does not respond might have data. */
static bool says_it_is_empty(const struct agent_view *view)
{
	return view->self_known && view->self.last_log_index == 0 && view->peers_known && view->peer_count == 0;
}

static bool has_nothing(const struct server *server, const struct data_volume *home)
{
	const struct kube_container *container = server->container;

	if (!server->has_pod || says_it_is_empty(&server->view))
		return true;
	if (!container)
		return false;
	if (home->kind == DATA_VOLUME_CONTAINER)
		return !container->running;
	return home->kind == DATA_VOLUME_POD && has_never_run(container);
}

/* -------------------------------------------------------------------------------------------- refusing */

static void say_why(const struct server *server, const struct data_volume *home, struct err *err)
{
	_cleanup_free_ char *data_dir = data_volume_path(server);
	const char *name = server->name;

	if (server->agent.in_memory)
		err_set(err, ERR_REFUSED, "%s would lose its data: Consul runs with -dev and keeps all data in memory",
		        name);
	else if (home->kind == DATA_VOLUME_UNKNOWN)
		err_set(err, ERR_REFUSED,
		        "%s may lose its data: no volume seems to be mounted at its data directory, %s", name,
		        data_dir);
	else if (home->kind == DATA_VOLUME_CONTAINER)
		err_set(err, ERR_REFUSED,
		        "%s would lose its data: its data directory, %s, is not on a volume and is erased when the "
		        "container stops",
		        name, data_dir);
	else if (home->kind == DATA_VOLUME_POD)
		err_set(err, ERR_REFUSED, "%s would lose its data: volume %s is erased when the pod is deleted", name,
		        home->volume);
	else
		err_set(err, ERR_REFUSED,
		        "%s would lose its data: PVC %s is being deleted, and will be removed together with the pod",
		        name, home->claim);
}

/* Returns true if the other one of two servers keeps its PVC, and no rollout has begun that `scale` would wait for. */
static bool can_add_third(const struct cluster_state *state, const struct server *losing)
{
	if (cluster_state_size(state) != 2 ||
	    (cluster_state_has_old_pod(state, losing) && !str_equal(state->set.update_revision, PREDICTED_REVISION)))
		return false;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->has_pod && !data_volume_of(state, server).claim_deleting)
			return true;
	return false;
}

static int refuse(const struct cluster_state *state, const struct server *server, const struct data_volume *home,
                  struct err *err)
{
	_cleanup_free_ char *save = snapshot_save_command(state, "save"),
	                    *restore = snapshot_save_command(state, "restore");

	say_why(server, home, err);
	if (home->claim_deleting && can_add_third(state, server))
		return printed_hint(err, cluster_state_target(state),
		                    "first add a third server: kubectl consul scale %" PRId64 " {set}",
		                    state->set.replicas + 1);
	if (!snapshot_source(state) && !(server->container && server->container->running))
		return err_hint(
		    err,
		    "no running server can provide a snapshot; do not delete any pod until a snapshot can be saved");
	return err_hint(err,
	                "save the data first: %s\nthen start servers that keep their data on a PersistentVolumeClaim, "
	                "and restore the snapshot: %s",
	                save, restore);
}

int data_guard_crash(const struct cluster_state *state, const struct server *server, struct err *err)
{
	struct data_volume home = data_volume_of(state, server);

	if (data_volume_outlives_container(&home) || has_nothing(server, &home))
		return 0;
	return refuse(state, server, &home, err);
}

/* Returns true if the failed request might succeed on a retry. A permission error is permanent. */
static bool may_be_told_later(const struct err *reason)
{
	return err_is_set(reason) && reason->kind != ERR_FORBIDDEN;
}

static bool is_claim_unseen(const struct cluster_state *state, const struct data_volume *home)
{
	return home->claim && !state->claims_known;
}

int data_guard_pod(const struct cluster_state *state, const struct server *server, struct err *err)
{
	struct data_volume home = data_volume_of(state, server);

	if (has_nothing(server, &home))
		return 0;
	if (is_claim_unseen(state, &home))
		return err_set(
		    err, may_be_told_later(gaps_error(&state->gaps, GAP_KEY_CLAIMS)) ? ERR_UNAVAILABLE : ERR_REFUSED,
		    "cannot determine whether PVC %s, which holds the data of %s, is being deleted: cannot "
		    "list PVCs: %s",
		    home.claim, server->name, cluster_state_why_no_claims(state));
	return data_volume_outlives_pod(&home) ? 0 : refuse(state, server, &home, err);
}

/* --------------------------------------------------------------------------------------------- steps */

static bool share_an_id(const struct agent_view *a, const struct agent_view *b)
{
	for (size_t i = 0; i < a->peer_count; i++)
		for (size_t k = 0; k < b->peer_count; k++)
			if (a->peers[i].id && str_equal(a->peers[i].id, b->peers[k].id))
				return true;
	return false;
}

/*
 * Returns true if `server` has no persistent volume and started after `other`. In that case, `server` started without
 * data, so any data that it has now can only be a copy of the data on `other`.
 */
static bool is_younger(const struct cluster_state *state, const struct server *server, const struct server *other)
{
	struct data_volume home = data_volume_of(state, server);

	if (home.kind == DATA_VOLUME_CONTAINER && server->container && other->container)
		return other->container->started_at < server->container->started_at;
	return home.kind != DATA_VOLUME_VOLUME && other->pod.created_at < server->pod.created_at;
}

/*
 * Returns true if the view lists the server as "left". Such a server was part of this cluster, and has since been
 * removed from Raft.
 */
static bool knows_it_left(const struct agent_view *view, const struct server *server)
{
	const struct member *member = server_member_in(view, server);

	return member && member->status == MEMBER_LEFT;
}

/*
 * Returns true if both servers belong to the same cluster. The check is needed because servers that lost their data
 * might have bootstrapped a new cluster.
 */
static bool is_of_one_cluster(const struct cluster_state *state, const struct server *server,
                              const struct server *other)
{
	if (server->view.peers_known && server->view.peer_count > 0)
		return share_an_id(&server->view, &other->view);
	return cluster_state_is_peer(&other->view, server) || knows_it_left(&other->view, server) ||
	       is_younger(state, server, other);
}

static bool others_have_it(const struct cluster_state *state, const struct step *step, const struct server *server)
{
	const struct quorum *after = &step->after;

	if (!after->known || after->live_voters <= 0 || after->live_voters < after->quorum)
		return false;
	/* A foreign server has none of the cluster's data. Its own data matters only until a loss is resolved. */
	if (lineage_is_foreign(state, server) && !state->lineage.loss.evidence)
		return true;
	ARRAY_FOR_EACH (other, state->servers, state->server_count)
		if (other != server && other->view.peers_known && other->view.peer_count > 0 &&
		    is_of_one_cluster(state, server, other))
			return true;
	return false;
}

/* Returns true if a PVC of the server is being deleted, or was never there, so that the data goes with the pod. */
static bool loses_data_with_pod(const struct cluster_state *state, const struct server *server)
{
	const struct data_volume home = data_volume_of(state, server);

	return server->has_pod && home.kind != DATA_VOLUME_UNKNOWN && !data_volume_outlives_pod(&home);
}

/* Refuses if each server that remains with so many replicas would lose its data together with its pod. */
static int check_lasting_copy(const struct cluster_state *state, int64_t replicas, const char *what, struct err *err)
{
	const struct server *remaining = NULL;
	struct data_volume home;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (!server->other && !cluster_state_would_want(state, server->ordinal, replicas))
			continue;
		if (!loses_data_with_pod(state, server))
			return 0;
		remaining = remaining ? remaining : server;
	}
	if (!remaining)
		return 0;
	home = data_volume_of(state, remaining);
	say_why(remaining, &home, err);
	err_wrap(err, "%s has the last copy of the data that survives a restart", what);
	if (!home.claim || cluster_state_size(state) < 3)
		return printed_hint_command(err, cluster_state_target(state), "to see how to keep the data", "health");
	return printed_hint(err, cluster_state_target(state),
	                    "first give that server a new PVC: kubectl consul replace %s {set}", remaining->name);
}

/*
 * Checks that reducing the number of replicas loses no data. A removed server is accepted if the remaining servers have
 * the data and form a quorum. Otherwise, its data must survive the deletion of its pod.
 */
static int check_replicas(const struct cluster_state *state, const struct step *step, struct err *err)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (cluster_state_wants_ordinal(state, server->ordinal) &&
		    !cluster_state_would_want(state, server->ordinal, step->number) &&
		    !others_have_it(state, step, server) && data_guard_pod(state, server, err) < 0)
			return -1;
	return 0;
}

static bool keeps_deleted_claim(const struct cluster_state *state, int64_t replicas)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (cluster_state_would_want(state, server->ordinal, replicas) && loses_data_with_pod(state, server) &&
		    data_volume_of(state, server).claim)
			return true;
	return false;
}

/*
 * Checks that `scale` keeps a copy of the data that survives the deletion of all pods. A scale-down is refused before
 * its first step. A server that has already left Consul is still removed, because its copy is outdated.
 */
static int check_scaling(const struct cluster_state *state, const struct goal *goal, const struct step *step,
                         struct err *err)
{
	const bool stops_server = step->kind == STEP_LEAVE || step->kind == STEP_TRANSFER_LEADER ||
	                          (step->kind == STEP_REPLICAS && step->number < state->set.replicas);
	const struct server *leader = cluster_state_claimed_leader(state);

	if (goal->kind != GOAL_SCALE)
		return 0;
	if (step->kind == STEP_DELETE_CLAIM && goal->replicas <= state->set.replicas) {
		_cleanup_free_ char *claim = xasprintf("PVC %s", step->object);

		return check_lasting_copy(state, goal->replicas, claim, err);
	}
	/* If the remaining servers never had a PVC, stopping the others deletes no lasting copy. */
	if (!stops_server || !leader || !keeps_deleted_claim(state, goal->replicas))
		return 0;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct data_volume home = data_volume_of(state, server);

		if (cluster_state_wants_ordinal(state, server->ordinal) &&
		    !cluster_state_would_want(state, server->ordinal, goal->replicas) && server->has_pod &&
		    data_volume_outlives_pod(&home) && server_peer_in(&leader->view, server))
			return check_lasting_copy(state, goal->replicas, server->name, err);
	}
	return 0;
}

/*
 * Returns true if the server's data survives the step. A leave restarts only the container, so the data only has to
 * survive that restart. If the plan replaces the pod after the leave, the data must also survive the pod's deletion.
 */
static bool outlives_step(const struct cluster_state *state, const struct goal *goal, const struct step *step,
                          const struct server *server, const struct data_volume *home)
{
	if (step->kind == STEP_LEAVE && !goal_replaces(goal, state, server))
		return data_volume_outlives_container(home);
	if (goal->old_claims)
		return false;
	return data_volume_outlives_pod(home) &&
	       !(is_claim_unseen(state, home) && may_be_told_later(gaps_error(&state->gaps, GAP_KEY_CLAIMS)));
}

/*
 * Refuses the step if the server would restart without its data and then bootstrap a separate cluster. Losing the data
 * is acceptable in itself, because the caller has checked that other servers have a copy.
 */
static int check_return(const struct cluster_state *state, const struct goal *goal, const struct step *step,
                        const struct server *server, struct err *err)
{
	const struct expect_state *expect = &state->expect;
	struct data_volume home = data_volume_of(state, server);

	if (!server->has_pod || outlives_step(state, goal, step, server, &home))
		return 0;
	if (!expect->known && may_be_told_later(&expect->err))
		return err_set(err, ERR_UNAVAILABLE, "cannot determine whether %s would start a separate cluster: %s",
		               server->name, expect->err.message);
	if (!expect->known || expect->expect != 1)
		return 0;
	if (is_claim_unseen(state, &home))
		return err_set(err, ERR_UNAVAILABLE, "cannot determine whether %s would restart with its data: %s",
		               server->name, cluster_state_why_no_claims(state));
	err_set(err, ERR_REFUSED,
	        "%s would restart without data and, with bootstrap_expect 1, start a separate cluster", server->name);
	return err_hint(
	    err, "first set bootstrap_expect to 3%s%s; this setting does not affect servers that already have data",
	    expect->place ? " in " : "", expect->place ? expect->place : "");
}

/* In a cluster of two servers, refuses to replace a server that would restart without its data. */
static int check_pair(const struct cluster_state *state, const struct goal *goal, const struct server *server,
                      struct err *err)
{
	struct data_volume home = data_volume_of(state, server);

	if (cluster_state_size(state) != 2 || !goal_replaces(goal, state, server) || server->pod.deleting ||
	    !agent_view_answered(&server->view) || data_volume_outlives_pod(&home) || has_nothing(server, &home))
		return 0;
	return refuse(state, server, &home, err);
}

/*
 * Returns the server that the step stops or restarts, or whose PVC the step deletes. Returns NULL if there is no such
 * server.
 */
static const struct server *subject_of(const struct cluster_state *state, const struct step *step)
{
	if (step->kind == STEP_DELETE_CLAIM)
		return cluster_state_wants_name(state, step->subject)
		           ? cluster_state_server_by_name(state, step->subject)
		           : NULL;
	if (step->kind != STEP_LEAVE && step->kind != STEP_RESTART)
		return NULL;
	return cluster_state_server_by_name(state, step->kind == STEP_LEAVE ? step->through : step->object);
}

/*
 * Checks a step that leads to the deletion of a server's data. For example, a server is told to leave before its PVC is
 * deleted. Such a preparatory step is allowed only if the later deletion would be safe.
 */
static int check_erasing(const struct cluster_state *state, const struct goal *goal, const struct step *step,
                         const struct server *server, struct err *err)
{
	/*
	 * others_have_it must confirm that this server belongs to the same cluster as the other servers. That is
	 * impossible if the server has been down for days, because Consul has then forgotten it, or if it is empty and
	 * has not joined yet. For these servers, it is therefore enough that at least two other voters are alive and
	 * form a quorum. The planner has already checked that those voters form one cluster.
	 */
	const bool may_be_unknown = !agent_view_answered(&server->view) || says_it_is_empty(&server->view);
	const bool has_quorum =
	    step->after.known && step->after.live_voters >= 2 && step->after.live_voters >= step->after.quorum;

	if (!(may_be_unknown && has_quorum) && !others_have_it(state, step, server))
		return err_set(err, ERR_UNAVAILABLE,
		               "%s may have the last copy of the data: cannot confirm that the other servers belong to "
		               "the same cluster and have a quorum",
		               server->name);
	return check_return(state, goal, step, server, err);
}

int data_guard_step(const struct cluster_state *state, const struct goal *goal, const struct step *step,
                    struct err *err)
{
	const struct server *server = subject_of(state, step);

	if (check_scaling(state, goal, step, err) < 0)
		return -1;
	if (server && goal->old_claims && goal_replaces(goal, state, server))
		return check_erasing(state, goal, step, server, err);
	if (server && check_pair(state, goal, server, err) < 0)
		return -1;
	if (server && others_have_it(state, step, server))
		return check_return(state, goal, step, server, err);
	if (step->kind == STEP_REPLICAS)
		return check_replicas(state, step, err);
	if (server)
		return step->kind == STEP_LEAVE ? data_guard_crash(state, server, err)
		                                : data_guard_pod(state, server, err);
	if (step->kind != STEP_DELETE_CLAIM || (step->after.known && step->after.live_voters >= step->after.quorum))
		return 0;
	return err_set(err, ERR_REFUSED, "PVC %s may have the last copy of the data: too few other voters are alive",
	               step->object);
}

/* The last log index is checked too, because a restart resets the commit index to 0 until there is a leader again. */
bool data_guard_has_had_leader(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->view.self_known &&
		    (server->view.self.commit_index > 0 || server->view.self.last_log_index > 0))
			return true;
	return false;
}
