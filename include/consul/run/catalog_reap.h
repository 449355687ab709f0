/*
 * consul/run/catalog_reap.h - removes the services, agents and tokens that dead pods have left.
 * consul/plan/reap_catalog.h decides, and these functions read and change the cluster. They block.
 */
#ifndef CONSUL_RUN_CATALOG_REAP_H
#define CONSUL_RUN_CATALOG_REAP_H

#include "consul/model/catalog/judge.h"
#include "consul/plan/reap_catalog.h"
#include "consul/run/progress.h"

struct catalog_reap {
	/* The caller sets the members of this group and plan.kinds. All pointers are borrowed. */
	struct consul_cluster *cluster;
	const struct progress *progress;
	const struct user_word *word;
	int64_t round_ms; /* Each new read restarts the cluster's deadline with this limit. 0 keeps the deadline. */
	void (*show_reading)(void *context, bool is_reading);
	void (*show_progress)(void *context, size_t done, size_t planned);
	void *context;

	struct catalog_plan plan;
	struct err refusal; /* The error for the first entry that could not be removed. */
};

/* Reads the entries and the pods, and makes the plan. Call this function only once. */
int catalog_reap_plan(struct catalog_reap *reap, struct promises *ret, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Removes the planned entries that a recent read still shows as dead. Needs the Lease. An entry that Consul refuses to
 * remove only sets reap->refusal.
 */
int catalog_reap_execute(struct catalog_reap *reap, struct err *err) __attribute__((warn_unused_result));
void catalog_reap_release(struct catalog_reap *reap);

#endif
