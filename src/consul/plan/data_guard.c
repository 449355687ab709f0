/* See include/consul/plan/data_guard.h. */
#include "consul/plan/data_guard.h"

#include "consul/health/snapshot_advice.h"
#include "consul/model/data_volume.h"
#include "consul/observe/data_dir.h"
#include "util/mem.h"
#include "util/str.h"

/* ------------------------------------------------------------------------------------- what there is */

static bool has_never_run(const struct kube_container *container)
{
	return !container->running && !container->was_terminated && !container->terminated_reason &&
	       container->restarts == 0;
}

/* The server says so itself; one that does not answer may have data. */
static bool says_it_is_empty(const struct view *view)
{
	return view->self_known && view->self.last_log_index == 0 && view->peers_known && view->peer_count == 0;
}

static bool has_nothing(const struct server *server, const struct data_home *home)
{
	const struct kube_container *container = server->container;

	if (!server->has_pod || says_it_is_empty(&server->view))
		return true;
	if (!container)
		return false;
	if (home->kind == DATA_HOME_CONTAINER)
		return !container->running;
	return home->kind == DATA_HOME_POD && has_never_run(container);
}

/* -------------------------------------------------------------------------------------------- refusing */

static void say_why(const struct server *server, const struct data_home *home, struct err *err)
{
	_cleanup_free_ char *data_dir = remains_data_dir(server);
	const char *name = server->name;

	if (server->agent.in_memory)
		err_set(err, ERR_REFUSED, "%s would lose its data: Consul runs with -dev and keeps all data in memory",
		        name);
	else if (home->kind == DATA_HOME_UNKNOWN)
		err_set(err, ERR_REFUSED,
		        "%s may lose its data: no volume seems to be mounted at its data directory, %s", name,
		        data_dir);
	else if (home->kind == DATA_HOME_CONTAINER)
		err_set(err, ERR_REFUSED,
		        "%s would lose its data: its data directory, %s, is not on a volume and is erased when the "
		        "container stops",
		        name, data_dir);
	else if (home->kind == DATA_HOME_POD)
		err_set(err, ERR_REFUSED, "%s would lose its data: volume %s is erased when the pod is deleted", name,
		        home->volume);
	else
		err_set(err, ERR_REFUSED,
		        "%s would lose its data: claim %s is being deleted and is removed together with the pod", name,
		        home->claim);
}

static int refuse(const struct snapshot *snapshot, const struct server *server, const struct data_home *home,
                  struct err *err)
{
	_cleanup_free_ char *save = backup_command(snapshot, "save"), *restore = backup_command(snapshot, "restore");

	say_why(server, home, err);
	if (!backup_source(snapshot) && !(server->container && server->container->running))
		return err_hint(err, "no running server can give a snapshot; do not delete any pod until one can");
	return err_hint(err,
	                "save the data first: %s\n"
	                "then start servers that keep their data on a PersistentVolumeClaim, and load the snapshot: %s",
	                save, restore);
}

int data_guard_crash(const struct snapshot *snapshot, const struct server *server, struct err *err)
{
	struct data_home home = data_home_of(snapshot, server);

	if (data_home_outlives_container(&home) || has_nothing(server, &home))
		return 0;
	return refuse(snapshot, server, &home, err);
}

/* A request that failed may succeed the next time; a missing permission stays missing. */
static bool may_be_told_later(const struct err *reason)
{
	return err_is_set(reason) && reason->kind != ERR_FORBIDDEN;
}

static bool is_claim_unseen(const struct snapshot *snapshot, const struct data_home *home)
{
	return home->claim && !snapshot->claims_known;
}

int data_guard_pod(const struct snapshot *snapshot, const struct server *server, struct err *err)
{
	struct data_home home = data_home_of(snapshot, server);

	if (has_nothing(server, &home))
		return 0;
	if (is_claim_unseen(snapshot, &home))
		return err_set(err, may_be_told_later(&snapshot->claims_err) ? ERR_UNAVAILABLE : ERR_REFUSED,
		               "cannot tell whether claim %s, which has the data of %s, is being deleted: claims "
		               "cannot be listed: %s",
		               home.claim, server->name,
		               snapshot->claims_err.message ? snapshot->claims_err.message : "unknown reason");
	return data_home_outlives_pod(&home) ? 0 : refuse(snapshot, server, &home, err);
}

/* --------------------------------------------------------------------------------------------- steps */

static bool share_an_id(const struct view *a, const struct view *b)
{
	for (size_t i = 0; i < a->peer_count; i++)
		for (size_t k = 0; k < b->peer_count; k++)
			if (a->peers[i].id && str_equal(a->peers[i].id, b->peers[k].id))
				return true;
	return false;
}

/* The server started after the other one: its data can only be a copy of the other's. */
static bool is_younger(const struct snapshot *snapshot, const struct server *server, const struct server *other)
{
	struct data_home home = data_home_of(snapshot, server);

	if (home.kind == DATA_HOME_CONTAINER && server->container && other->container)
		return other->container->started_at < server->container->started_at;
	return home.kind != DATA_HOME_VOLUME && other->pod.created_at < server->pod.created_at;
}

/* A server that has left has given its place in raft back to the others. */
static bool knows_it_left(const struct view *view, const struct server *server)
{
	const struct member *member = view_member_by_address(view, server->pod.ip);

	return member && member->status == MEMBER_LEFT;
}

/* Both servers belong to one cluster: servers that lost their data may have started a new one. */
static bool is_of_one_cluster(const struct snapshot *snapshot, const struct server *server, const struct server *other)
{
	if (server->view.peers_known && server->view.peer_count > 0)
		return share_an_id(&server->view, &other->view);
	return snapshot_is_peer(&other->view, server) || knows_it_left(&other->view, server) ||
	       is_younger(snapshot, server, other);
}

static bool others_have_it(const struct snapshot *snapshot, const struct step *step, const struct server *server)
{
	const struct quorum *after = &step->after;

	if (!after->known || after->live_voters <= 0 || after->live_voters < after->quorum)
		return false;
	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct server *other = &snapshot->servers[i];

		if (other != server && other->view.peers_known && other->view.peer_count > 0 &&
		    is_of_one_cluster(snapshot, server, other))
			return true;
	}
	return false;
}

/* The servers whose replicas the step takes away. */
static int check_replicas(const struct snapshot *snapshot, const struct step *step, struct err *err)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct server *server = &snapshot->servers[i];

		if (snapshot_wants_ordinal(snapshot, server->ordinal) &&
		    !snapshot_would_want(snapshot, server->ordinal, step->number) &&
		    !others_have_it(snapshot, step, server) && data_guard_pod(snapshot, server, err) < 0)
			return -1;
	}
	return 0;
}

/* A server that leaves keeps its pod, unless the pod is replaced next. */
static bool outlives_step(const struct snapshot *snapshot, const struct goal *goal, const struct step *step,
                          const struct server *server, const struct data_home *home)
{
	if (step->kind == STEP_LEAVE && !goal_replaces(goal, snapshot, server))
		return data_home_outlives_container(home);
	if (goal->old_claims)
		return false;
	return data_home_outlives_pod(home) &&
	       !(is_claim_unseen(snapshot, home) && may_be_told_later(&snapshot->claims_err));
}

/* Other servers have its data, so that it may restart without: but not if it would then bootstrap alone. */
static int check_return(const struct snapshot *snapshot, const struct goal *goal, const struct step *step,
                        const struct server *server, struct err *err)
{
	const struct expect_state *expect = &snapshot->expect;
	struct data_home home = data_home_of(snapshot, server);

	if (!server->has_pod || outlives_step(snapshot, goal, step, server, &home))
		return 0;
	if (!expect->known && may_be_told_later(&expect->err))
		return err_set(err, ERR_UNAVAILABLE, "cannot tell whether %s would start a separate cluster: %s",
		               server->name, expect->err.message);
	if (!expect->known || expect->expect != 1)
		return 0;
	if (is_claim_unseen(snapshot, &home))
		return err_set(err, ERR_UNAVAILABLE, "cannot tell whether %s would restart with its data: %s",
		               server->name, snapshot->claims_err.message);
	err_set(err, ERR_REFUSED,
	        "%s would restart without data and, with bootstrap_expect 1, start a separate cluster", server->name);
	return err_hint(err, "first set bootstrap_expect to 3%s%s; servers that have data ignore it",
	                expect->place ? " in " : "", expect->place ? expect->place : "");
}

/* One of two servers is to be replaced: it must not return empty. */
static int check_pair(const struct snapshot *snapshot, const struct goal *goal, const struct server *server,
                      struct err *err)
{
	struct data_home home = data_home_of(snapshot, server);

	if (snapshot_size(snapshot) != 2 || !goal_replaces(goal, snapshot, server) || server->pod.deleting ||
	    !view_answered(&server->view) || data_home_outlives_pod(&home) || has_nothing(server, &home))
		return 0;
	return refuse(snapshot, server, &home, err);
}

/* The server that the step restarts, or whose claim it deletes; NULL: none. */
static const struct server *subject_of(const struct snapshot *snapshot, const struct step *step)
{
	if (step->kind == STEP_DELETE_CLAIM)
		return snapshot_wants_name(snapshot, step->subject) ? snapshot_server_by_name(snapshot, step->subject)
		                                                    : NULL;
	if (step->kind != STEP_LEAVE && step->kind != STEP_RESTART)
		return NULL;
	return snapshot_server_by_name(snapshot, step->kind == STEP_LEAVE ? step->through : step->object);
}

/* The first step that leads to the loss of a server's data: all that its end will need must hold already. */
static int check_erasing(const struct snapshot *snapshot, const struct goal *goal, const struct step *step,
                         const struct server *server, struct err *err)
{
	/* Consul has forgotten a server that was away for days; the planner has checked that the others are one
	 * cluster. */
	bool is_forgotten = !view_answered(&server->view) && step->after.known && step->after.live_voters >= 2 &&
	                    step->after.live_voters >= step->after.quorum;

	if (!is_forgotten && !others_have_it(snapshot, step, server))
		return err_set(
		    err, ERR_UNAVAILABLE,
		    "%s may have the last copy of the data: the other servers are not a quorum of its cluster",
		    server->name);
	return check_return(snapshot, goal, step, server, err);
}

int data_guard_step(const struct snapshot *snapshot, const struct goal *goal, const struct step *step, struct err *err)
{
	const struct server *server = subject_of(snapshot, step);

	if (server && goal->old_claims && goal_replaces(goal, snapshot, server))
		return check_erasing(snapshot, goal, step, server, err);
	if (server && check_pair(snapshot, goal, server, err) < 0)
		return -1;
	if (server && others_have_it(snapshot, step, server))
		return check_return(snapshot, goal, step, server, err);
	if (step->kind == STEP_REPLICAS)
		return check_replicas(snapshot, step, err);
	if (server)
		return step->kind == STEP_LEAVE ? data_guard_crash(snapshot, server, err)
		                                : data_guard_pod(snapshot, server, err);
	if (step->kind != STEP_DELETE_CLAIM || (step->after.known && step->after.live_voters >= step->after.quorum))
		return 0;
	return err_set(err, ERR_REFUSED, "claim %s may have the last copy of the data: too few other voters are alive",
	               step->object);
}
