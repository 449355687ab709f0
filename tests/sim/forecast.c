/* See world.h: whether the steps are those that a dry run has shown. */
#include "util/mem.h"
#include "util/str.h"
#include "view.h"
#include "world.h"

/* Consul may remove a leftover before the tool does. */
static bool is_cleaning(const struct step *step)
{
	return step->kind == STEP_FORCE_LEAVE || step->kind == STEP_PRUNE || step->kind == STEP_REMOVE_PEER;
}

/* What happens by itself before the first step may change the plan. */
static bool is_at_rest(const struct cluster_state *snapshot, const struct goal *goal)
{
	struct decision first = DECISION_INIT;
	bool waits;

	plan_next(snapshot, goal, &first);
	waits = first.kind == DECISION_WAIT;
	decision_release(&first);
	return !waits;
}

bool forecast_make(struct sim_world *sim, const struct cluster_ops *world, const struct goal *goal,
                   struct forecast *ret)
{
	struct cluster_state snapshot = CLUSTER_STATE_INIT;
	struct decision last = DECISION_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	bool foreseen = false;

	*ret = (struct forecast){ .steps = STEPS_INIT };
	if (world->observe(world->context, &snapshot, &err) == 0 && is_at_rest(&snapshot, goal)) {
		plan_forward(&snapshot, goal, &ret->steps, &last);
		for (int i = 0; i < ORDINALS; i++)
			ret->down[i] =
			    sim->rules->seen.servers[i].pod_exists && !sim->rules->seen.servers[i].pod_running;
		ret->peers = sim->model->committed.count;
		ret->min_quorum_open = !snapshot.autopilot.known;
		foreseen = last.kind == DECISION_DONE;
		trace(sim->model, "a dry run shows %zu steps, then: %s", ret->steps.count,
		      foreseen ? "done" : last.text);
	}
	decision_release(&last);
	cluster_state_release(&snapshot);
	if (!foreseen)
		steps_release(&ret->steps);
	return foreseen;
}

static const struct step *next_step(struct forecast *forecast)
{
	while (forecast->next < forecast->steps.count && is_cleaning(&forecast->steps.items[forecast->next]))
		forecast->next++;
	return forecast->next < forecast->steps.count ? &forecast->steps.items[forecast->next++] : NULL;
}

/* The order in which claims are deleted does not matter, nor who becomes the leader. */
static bool is_same(const struct step *a, const struct step *b)
{
	return step_equal(a, b) ||
	       (a->kind == b->kind && (a->kind == STEP_DELETE_CLAIM || a->kind == STEP_TRANSFER_LEADER));
}

/* The leader has taken it out. */
static bool is_out_of_raft(const struct sim_world *sim, int ordinal)
{
	const struct seen *seen = &sim->rules->seen;

	for (int i = 0; i < ORDINALS; i++)
		if (seen->servers[i].asked && seen->servers[i].is_leader)
			return !raft_find(&seen->servers[i].config, seen->ids[ordinal]);
	return false;
}

/*
 * A leader with a former address is removed from raft as soon as it has transferred leadership, and is added again with
 * its new address: if the tool observes it in between, it need not leave. Nor can a server leave that has just crashed
 * because of its template.
 */
static bool need_not_leave(const struct sim_world *sim, const struct step *expected, const struct step *step)
{
	const char *pod = step->kind == STEP_RESTART    ? step->object
	                  : step->kind == STEP_REPLICAS ? step->subject
	                                                : NULL;
	int ordinal = pod ? view_ordinal(pod) : -1;

	return ordinal >= 0 && expected && expected->kind == STEP_LEAVE && str_equal(expected->through, pod) &&
	       (is_out_of_raft(sim, ordinal) || !sim->rules->seen.servers[ordinal].pod_running);
}

/* A server that did not run when the dry run was made has started: now it has to leave, or to give up leadership,
 * first. */
static bool has_started(const struct sim_world *sim, const struct step *expected, const struct step *step)
{
	int ordinal = step->kind == STEP_LEAVE || step->kind == STEP_TRANSFER_LEADER ? view_ordinal(step->through) : -1;

	return ordinal >= 0 && sim->forecast->down[ordinal] && sim->rules->seen.servers[ordinal].pod_running &&
	       expected && (expected->kind == STEP_RESTART || expected->kind == STEP_REPLICAS) &&
	       str_equal(expected->subject, step->subject);
}

static bool adds_servers(const struct sim_world *sim, const struct step *step)
{
	return step->kind == STEP_EXPECT || (step->kind == STEP_REPLICAS && step->number > sim->model->set.replicas);
}

void forecast_check(struct sim_world *sim, const struct step *step)
{
	const struct step *expected;

	if (is_cleaning(step) || (step->kind == STEP_MIN_QUORUM && sim->forecast->min_quorum_open))
		return;
	/* Autopilot has removed a dead peer before the first step, so more servers may join together. */
	if (sim->forecast->next == 0 && adds_servers(sim, step) && sim->model->committed.count < sim->forecast->peers) {
		sim->forecast = NULL;
		return;
	}
	expected = next_step(sim->forecast);
	if (has_started(sim, expected, step)) {
		sim->forecast->next--;
		return;
	}
	if (need_not_leave(sim, expected, step))
		expected = next_step(sim->forecast);
	if (!expected || !is_same(expected, step))
		rules_violation(sim->rules, "dry run", "did: %s; had shown: %s", step->text,
		                expected ? expected->text : "nothing more");
}

void forecast_end(struct sim_world *sim)
{
	const struct step *left;

	if (!sim->forecast)
		return;
	left = next_step(sim->forecast);
	if (left)
		rules_violation(sim->rules, "dry run", "is done, but had shown: %s", left->text);
}
