/*
 * consul/run/agents_restart.h - reads and performs a restart of the client agents (consul/plan/agents.h). Blocks.
 *
 * The services that an agent had cannot be observed once the agent has stopped. A run therefore records them in an annotation
 * on the agents' DaemonSet until they are back, so that the next run waits for them after an interruption.
 *
 * RBAC: list and delete on the agents' pods. Optional: get, list and patch on daemonsets, and kube/objects/dry_run_pod.h.
 */
#ifndef CONSUL_RUN_AGENTS_RESTART_H
#define CONSUL_RUN_AGENTS_RESTART_H

#include "consul/plan/agents.h"
#include "consul/run/progress.h"

/* The caller sets cluster, and zeros. */
struct agents_restart {
	struct consul_cluster *cluster;
	struct cluster_state state; /* the latest observation */
	struct agents_plan plan;
	struct strv notes; /* what applications will lose, and what was not checked */
	size_t restarted;  /* the agents whose pods this run has deleted */

	/* internal */
	unsigned wants;
	char *record_path; /* of the DaemonSet that has the annotation */
	cJSON *awaited;    /* an object: for each Consul node, the names of the services that are not back yet */
};

/* Fills state. The function keeps the previous state if it fails. */
int agents_restart_observe(struct agents_restart *restart, struct err *err) __attribute__((warn_unused_result));

/*
 * Fills plan and notes from state. Fails as agents_plan_make does. With checks_new_pods, it also fails with ERR_REFUSED if
 * Kubernetes would reject an agent's new pod, or if that pod would run no agent.
 */
int agents_restart_plan(struct agents_restart *restart, const struct strv *names, int64_t created_before,
			bool checks_new_pods, struct err *err) __attribute__((warn_unused_result));

/* Returns whether the plan has a step, or an earlier run has left something to wait for. */
bool agents_restart_has_work(const struct agents_restart *restart);

struct agents_restart_options {
	struct progress progress; /* gets a line when a step begins and when it ends */
	void (*wait)(void *context, const char *text, bool again); /* gets progress.context */
	int64_t timeout_ms;
	bool is_per_agent; /* the timeout begins again with each agent */
};

/* Performs the plan. The caller holds the Lease. Fails with ERR_TIMEOUT if an agent or a service does not come back. */
int agents_restart_run(struct agents_restart *restart, const struct agents_restart_options *options, struct err *err)
	__attribute__((warn_unused_result));

void agents_restart_release(struct agents_restart *restart);

#endif
