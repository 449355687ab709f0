/* tasks/recover/accept_loss.h - plans `recover --accept-data-loss`. The change itself is cluster_accept_data. */
#ifndef TASKS_RECOVER_ACCEPT_LOSS_H
#define TASKS_RECOVER_ACCEPT_LOSS_H

#include "consul/plan/promise.h"
#include "consul/run/progress.h"

/* Returns whether the servers have lost their data, or a restore has not finished. Pure. */
bool loss_needs_acceptance(const struct cluster_state *state);

/* Replaces *state with a new observation, and blocks. Fails with ERR_UNAVAILABLE if a loss cannot be ruled out. */
int loss_plan_acceptance(struct consul_cluster *cluster, const struct progress *progress, struct cluster_state *state,
			 struct promises *ret, struct err *err) __attribute__((warn_unused_result));

#endif
