/*
 * consul/run/agents_restart.h - plans and performs a restart of the client agents (consul/plan/agents.h). The functions
 * block.
 *
 * An agent's services cannot be observed after the agent has stopped. A run therefore records the services in an
 * annotation on the agents' DaemonSet until they are registered again, so that the next run waits for them after an
 * interruption.
 *
 * Required RBAC permissions: list and delete on the agents' pods. Optional: get, list and patch on daemonsets, and the
 * permissions in kube/objects/dry_run_pod.h.
 */
#ifndef CONSUL_RUN_AGENTS_RESTART_H
#define CONSUL_RUN_AGENTS_RESTART_H

#include "consul/plan/agents.h"
#include "consul/run/progress.h"

/* The caller sets `cluster`, and initializes all other fields to zero. */
struct agents_restart {
	struct consul_cluster *cluster;
	struct cluster_state state; /* the latest observation */
	struct agents_plan plan;
	struct strv notes; /* what applications will lose, and what was not checked */
	size_t restarted;  /* The number of agent pods that this run has deleted. */

	/* The remaining fields are private. */
	unsigned wants;
	char *record_path; /* The API path of the DaemonSet whose annotation stores `awaited`. */
	cJSON *awaited;    /* Maps each Consul node to its services that must register again after the agent's restart. */
};

/* Observes the cluster into restart->state. After a failure, the previous state is kept. */
int agents_restart_observe(struct agents_restart *restart, struct err *err) __attribute__((warn_unused_result));

/*
 * Fills restart->plan and restart->notes from restart->state. Fails with the errors of agents_plan_make. With
 * checks_new_pods, also fails with ERR_REFUSED if Kubernetes would reject an agent's new pod, or if that pod would run
 * no agent.
 */
int agents_restart_plan(struct agents_restart *restart, const struct strv *names, int64_t created_before,
			bool checks_new_pods, struct err *err) __attribute__((warn_unused_result));

/*
 * Returns whether the restart has anything left to do: an agent to restart, or a condition to wait for. For example,
 * after an interrupted run, the services of a restarted agent might not have registered again yet.
 */
bool agents_restart_has_work(const struct agents_restart *restart);

struct agents_restart_options {
	struct progress progress; /* Receives a line when each step starts and ends. */
	void (*wait)(void *context, const char *text, bool again); /* Called with progress.context. */
	int64_t timeout_ms;
	bool is_per_agent; /* The timeout restarts for each agent. */
};

/*
 * Executes the plan. The caller must hold the Lease. Fails with ERR_TIMEOUT if an agent or a service does not come
 * back.
 */
int agents_restart_run(struct agents_restart *restart, const struct agents_restart_options *options, struct err *err)
	__attribute__((warn_unused_result));

void agents_restart_release(struct agents_restart *restart);

#endif
