/*
 * consul/plan/promotion.h - shortens the wait for a new server's vote, on servers that `deploy` created. Pure.
 *
 * Autopilot promotes a server that has been stable for server_stabilization_time, which is 10 s. A shorter time is not
 * safe as a lasting setting, because autopilot misses a crash if the container restarts before gossip notices it, and
 * because drains and rolling updates continue as soon as a server votes. A run therefore shortens the time only while
 * it sees that every joining server is sound, and waits for the 10 s itself before it relies on such a server.
 *
 * The shortened time has a value that no user would choose, so the next run can restore it after a run was killed.
 */
#ifndef CONSUL_PLAN_PROMOTION_H
#define CONSUL_PLAN_PROMOTION_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/plan/plan.h"

struct promotion_plan {
	bool shortens; /* The time should be STABILIZATION_SHORT_MS now. Otherwise, a shortened time must be restored. */
	bool watches;  /* `shortens` is true or may soon be, so the servers must be observed even if no pod changes. */
};

struct promotion_plan promotion_plan(const struct cluster_state *state, const struct goal *goal);

/* Returns whether a run of the plugin has shortened the time. */
bool promotion_is_shortened(const struct cluster_state *state);

/*
 * Replaces the decision with a wait if it relies on a server that has run for less than autopilot's usual time. That
 * is the case for a step that stops a running server or adds servers, and for the end of most runs. `restarted` is the
 * number of servers that the run has restarted.
 */
void promotion_guard(const struct cluster_state *state, const struct goal *goal, int64_t restarted,
		     struct decision *decision);

/* Adds a note if a run with this goal will shorten the time. */
void promotion_note(const struct cluster_state *state, const struct goal *goal, struct strv *list);

#endif
