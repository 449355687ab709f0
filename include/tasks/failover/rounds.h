/*
 * tasks/failover/rounds.h - runs the approved rounds of `failover`. Each round is one drill (tasks/failover/drill.h),
 * optionally with a probe that writes and reads keys meanwhile (tasks/failover/kv_probe.h).
 */
#ifndef TASKS_FAILOVER_ROUNDS_H
#define TASKS_FAILOVER_ROUNDS_H

#include "consul/observe/cluster.h"
#include "tasks/failover/drill_json.h"

/* The caller sets the members of the first group, which are borrowed, and initializes the others to zero. */
struct drill_rounds {
	struct consul_cluster *cluster;
	const struct cluster_ops *ops;
	const char *pod;         /* The server to crash, or NULL for each round's leader. */
	const char *planned_pod; /* The first round fails rather than crash another server. */
	size_t wanted;
	int64_t round_ms; /* The time limit of each round. */
	bool probes;
	drill_notify *notify; /* See struct drill_options for this callback and the next. */
	void (*wait)(void *context, const char *text);
	void (*end)(void *context); /* Runs after each drill, even a failed one. */
	void *context;

	struct drill_round *items;
	size_t count;           /* The number of rounds that have crashed a server. */
	struct kv_probe *probe; /* The probe of the current round, or NULL. */
};

/* Blocks, and needs the Lease. The results of completed rounds are kept even if a later round fails. */
int drill_rounds_run(struct drill_rounds *rounds, struct err *err) __attribute__((warn_unused_result));

/* Fails if a probe has lost an acknowledged write, or could not check that. Sends no requests. */
int drill_rounds_check_writes(const struct drill_rounds *rounds, struct err *err) __attribute__((warn_unused_result));

void drill_rounds_release(struct drill_rounds *rounds);

#endif
