/*
 * tasks/clients/peer_run.h - reads both clusters of `client peer`, and carries out the plan
 * (tasks/clients/peer_plan.h).
 *
 * The functions block until the deadlines of the handles. The peering token exists only in wiped memory, between two
 * requests through tunnels.
 */
#ifndef TASKS_CLIENTS_PEER_RUN_H
#define TASKS_CLIENTS_PEER_RUN_H

#include "tasks/clients/peer_plan.h"
#include "consul/run/progress.h"

struct peer_run {
	/* The caller sets the members of this group. The clients of both handles must share one event loop. */
	struct consul_cluster *clusters[PEER_SIDES];
	const char *contexts[PEER_SIDES];
	bool shares_api_server; /* Both handles use the same URL. A proxy can still lead to two Kubernetes clusters. */
	struct peer_request request;
	struct progress progress;

	struct peer_sites sites;
	struct peer_plan plan;
};

void peer_run_release(struct peer_run *run);

/* Reads both clusters, checks the rights of both ACL tokens, and replaces run->plan. Changes nothing. */
int peer_run_plan(struct peer_run *run, struct err *err) __attribute__((warn_unused_result));

/*
 * Performs the steps, and checks both Leases before each write. Unless the peering is removed, waits until it works on
 * both sides.
 */
int peer_run_steps(struct peer_run *run, struct err *err) __attribute__((warn_unused_result));

struct peer_lookup {
	char *service; /* NULL if no exported service has an instance. The caller frees the string. */
	int instances; /* The number that the other side finds. */
};

/* Waits until the other side finds an instance of a service that `side` exports. *ret_lookup must be zeroed. */
int peer_run_look_up(struct peer_run *run, size_t side, struct peer_lookup *ret_lookup, struct err *err)
	__attribute__((warn_unused_result));

#endif
