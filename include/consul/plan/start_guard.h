/*
 * consul/plan/start_guard.h - rule 8: no server is stopped, and none is added, if it is known that it would not start. Pure.
 *
 * It judges by state->blockers, which only ops->check_start fills completely (consul/run/ops.h): the loops call that
 * before such a step. A pod in which nothing runs is replaced all the same: that is the way back from a bad template.
 */
#ifndef CONSUL_PLAN_START_GUARD_H
#define CONSUL_PLAN_START_GUARD_H

#include "consul/plan/plan.h"

/* Whether the goal may need new pods. */
bool start_guard_concerns_goal(const struct cluster_state *state, const struct goal *goal);

/* Whether the step stops a running server that is to come back, or prepares for a new server. */
bool start_guard_concerns_step(const struct cluster_state *state, const struct goal *goal, const struct step *step);

/* ERR_REFUSED, with the reason and a hint, if the rule forbids the step. */
int start_guard_guard_step(const struct cluster_state *state, const struct goal *goal, const struct step *step,
			   struct err *err) __attribute__((warn_unused_result));

/* The same for ending a server's process, after which its container restarts in the same pod. With the rule's name. */
int start_guard_guard_crash(const struct cluster_state *state, const struct server *server, struct err *err)
	__attribute__((warn_unused_result));

/* Adds what is in doubt for this goal, one line each: blockers that may pass, and what could not be checked. */
void start_guard_notes(const struct cluster_state *state, const struct goal *goal, struct strv *list);

/* The same before a crash: what keeps new pods from starting, since a crash needs none, and what could not be checked. */
void start_guard_crash_notes(const struct cluster_state *state, struct strv *list);

#endif
