/* consul/run/stabilization.h - carries out consul/plan/promotion.h during one run. The functions block. */
#ifndef CONSUL_RUN_STABILIZATION_H
#define CONSUL_RUN_STABILIZATION_H

#include "consul/run/ops.h"

/* Initialize `ops`, and leave the other members 0. */
struct stabilization {
	const struct cluster_ops *ops;
	bool may_be_short; /* The time was shortened, and is not known to be restored. */
	bool is_refused;   /* Consul does not let this run change the time. */
	bool watches;      /* See struct promotion_plan. */
};

/*
 * Shortens or restores the time, as the observed state requires. A failed request is ignored, because the next call
 * repeats it. Fails only if the Lease is lost, or after an interrupt.
 */
int stabilization_adjust(struct stabilization *stabilization, const struct cluster_state *seen, const struct goal *goal,
			 struct err *err) __attribute__((warn_unused_result));

/* Restores the time if it may still be short. Call it at the end of every run, whatever the run's result is. */
int stabilization_restore(struct stabilization *stabilization, const struct cluster_state *seen, struct err *err)
	__attribute__((warn_unused_result));

#endif
