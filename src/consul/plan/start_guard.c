/* See include/consul/plan/start_guard.h. */
#include "consul/plan/start_guard.h"

#include <inttypes.h>

#include "util/mem.h"

#define FOR_EACH_OBSTACLE(obstacle_, snapshot_)                                                                        \
	for (const struct obstacle *obstacle_ = (snapshot_)->obstacles.items;                                          \
	     obstacle_ && obstacle_ < (snapshot_)->obstacles.items + (snapshot_)->obstacles.count; obstacle_++)

static bool grows(const struct snapshot *snapshot, const struct goal *goal)
{
	return goal->kind == GOAL_SCALE && goal->replicas > snapshot->set.replicas;
}

bool comeback_concerns_goal(const struct snapshot *snapshot, const struct goal *goal)
{
	return !goal->unchecked && (goal->kind == GOAL_ROLLOUT || grows(snapshot, goal));
}

bool comeback_concerns_step(const struct snapshot *snapshot, const struct goal *goal, const struct step *step)
{
	const struct server *server = snapshot_server_by_name(snapshot, step->subject);

	if (!comeback_concerns_goal(snapshot, goal))
		return false;
	if (goal->kind == GOAL_SCALE)
		return step->kind == STEP_REPLICAS || step->kind == STEP_EXPECT || step->kind == STEP_DELETE_CLAIM;
	return (step->kind == STEP_RESTART || step->kind == STEP_LEAVE || step->kind == STEP_TRANSFER_LEADER ||
	        step->kind == STEP_DELETE_CLAIM) &&
	       server && server->container && server->container->running && !server->pod.deleting;
}

/* server: the one that is replaced; NULL: servers are added. */
static bool stands_in_way(const struct obstacle *obstacle, const struct goal *goal, const char *server)
{
	if (obstacle->kind == OBSTACLE_GROWTH)
		return !server && goal->replicas > obstacle->room;
	if (obstacle->is_of_volume && goal->old_claims)
		return false;
	return obstacle->kind != OBSTACLE_SERVER || str_equal(obstacle->server, server);
}

int comeback_guard_step(const struct snapshot *snapshot, const struct goal *goal, const struct step *step,
                        struct err *err)
{
	const char *server = goal->kind == GOAL_ROLLOUT ? step->subject : NULL;

	if (!comeback_concerns_step(snapshot, goal, step))
		return 0;
	FOR_EACH_OBSTACLE(obstacle, snapshot)
	{
		if (obstacle->may_pass || !stands_in_way(obstacle, goal, server))
			continue;
		if (server)
			err_set(err, ERR_REFUSED, "%s would not come back: %s", server, obstacle->text);
		else
			err_set(err, ERR_REFUSED, "not all of %" PRId64 " servers would start: %s", goal->replicas,
			        obstacle->text);
		return err_hint(err, "%s\nif you are sure that the pods will start, add --skip-preflight",
		                obstacle->hint);
	}
	return 0;
}

int comeback_guard_crash(const struct snapshot *snapshot, const struct server *server, struct err *err)
{
	/* The obstacles are those of the set's newest template. */
	if (server->other || snapshot_has_old_pod(snapshot, server))
		return 0;
	FOR_EACH_OBSTACLE(obstacle, snapshot)
	{
		if (obstacle->kind != OBSTACLE_CONTAINER)
			continue;
		err_set(err, ERR_REFUSED, "%s would not come back: %s, and its container needs it to start (rule: %s)",
		        server->name, obstacle->text, rule_name(RULE_COMES_BACK));
		err_hint(err, "%s", obstacle->hint);
		return err_label(err, "refused");
	}
	return 0;
}

static void note_unchecked(const struct obstacles *obstacles, struct strv *list)
{
	_cleanup_free_ char *rights = strv_join(&obstacles->not_allowed, ", ", " and ");

	if (obstacles->not_allowed.count > 0)
		strv_addf(list, "not fully checked whether new pods can start: no permission to %s", rights);
	if (obstacles->failed.count > 0)
		strv_addf(list, "not fully checked whether new pods can start: %s", obstacles->failed.items[0]);
}

void comeback_notes(const struct snapshot *snapshot, const struct goal *goal, struct strv *list)
{
	if (!comeback_concerns_goal(snapshot, goal))
		return;
	FOR_EACH_OBSTACLE(obstacle, snapshot)
	{
		const struct server *server = snapshot_server_by_name(snapshot, obstacle->server);
		bool matters = goal->kind == GOAL_ROLLOUT ? server && goal_replaces(goal, snapshot, server)
		                                          : stands_in_way(obstacle, goal, NULL);

		if (obstacle->may_pass && matters)
			strv_addf(list, "%s; a pod stays Pending unless an autoscaler adds a node", obstacle->text);
	}
	note_unchecked(&snapshot->obstacles, list);
}

void comeback_crash_notes(const struct snapshot *snapshot, struct strv *list)
{
	FOR_EACH_OBSTACLE(obstacle, snapshot)
	{
		if (obstacle->kind != OBSTACLE_POD)
			continue;
		strv_addf(list, "servers restart in their pods, but no pod that is deleted would come back: %s",
		          obstacle->text);
		return;
	}
}
