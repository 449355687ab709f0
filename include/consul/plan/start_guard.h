/*
 * consul/plan/start_guard.h - refuses to stop or add a server if it is known that its new pod would not start (safety
 * rule 8). Pure.
 *
 * The decision is based on state->blockers. Only ops->check_start (consul/run/ops.h) fills that list completely, so the
 * reconcile loops call it before such a step. A pod in which Consul is not running is replaced regardless of the
 * blockers, because that is how a broken template is rolled back.
 */
#ifndef CONSUL_PLAN_START_GUARD_H
#define CONSUL_PLAN_START_GUARD_H

#include "consul/plan/plan.h"

/*
 * Returns true if the goal needs the check that new pods can start. This applies to rollouts and to scaling up, unless
 * goal->unchecked is set.
 */
bool start_guard_concerns_goal(const struct cluster_state *state, const struct goal *goal);

/*
 * Returns true if the plugin must check that new pods can start before it performs this step. The check is needed for
 * steps that add a server or prepare to add one, and for steps that lead to replacing a running server's pod.
 */
bool start_guard_concerns_step(const struct cluster_state *state, const struct goal *goal, const struct step *step);

/* Fails with ERR_REFUSED, with the reason and a hint, if the new pod for this step would not start. */
int start_guard_guard_step(const struct cluster_state *state, const struct goal *goal, const struct step *step,
			   struct err *err) __attribute__((warn_unused_result));

/*
 * Like start_guard_guard_step, but for killing a server's process, after which its container restarts in the same pod.
 * The error message names the safety rule that would be violated (RULE_COMES_BACK).
 */
int start_guard_guard_crash(const struct cluster_state *state, const struct server *server, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Adds one-line notes about the risks for this goal: blockers that might be temporary, and checks that could not be
 * performed.
 */
void start_guard_notes(const struct cluster_state *state, const struct goal *goal, struct strv *list);

/*
 * Like start_guard_notes, but for a command that kills a server's process. A killed process restarts in its existing
 * pod. A problem that prevents new pods from starting therefore adds a note, but does not cause a refusal.
 */
void start_guard_crash_notes(const struct cluster_state *state, struct strv *list);

#endif
