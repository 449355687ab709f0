/*
 * consul/plan/agents.h - plans a restart of the client agents that run in DaemonSets, one node at a time. Pure.
 *
 * The state needs its inventory. Broken agents restart first, because they serve no application and show whether a new pod
 * works. Agents that hold locks restart last, so that a lock tends to move only once, to an agent that has already restarted.
 */
#ifndef CONSUL_PLAN_AGENTS_H
#define CONSUL_PLAN_AGENTS_H

#include "consul/model/cluster_state.h"

/* What happens to an agent's registered services and checks when its pod is deleted. */
enum agent_storage { STORAGE_UNKNOWN, STORAGE_KEPT, STORAGE_ERASED };

/* The restart of one agent. Owns its strings. */
struct agent_step {
	char *namespace_name;
	char *workload; /* "daemonset/consul-agent" */
	char *pod;
	char *uid;
	char *node;        /* NULL if the pod is not scheduled */
	char *member;      /* its Consul node name */
	const char *fault; /* "not ready" or "not a member"; NULL if the agent works. Static */
	bool is_foreign;   /* its DaemonSet is in agents_plan.foreign, and the user named the pod */
	enum agent_storage storage;
	struct registrations registrations; /* filled by the caller */
};

struct agents_plan {
	int64_t created_before; /* only older pods restart */
	struct strv nodes;      /* the nodes and foreign pods that the user chose; empty for all nodes */
	struct strv foreign;    /* the DaemonSets that appear to serve another cluster, as "namespace/daemonset/name" */
	struct agent_step *steps;
	size_t count;
	struct strv notes; /* about agents that do not restart */
};

/* Returns whether the workload is a DaemonSet of client agents. */
bool agents_are_in(const struct inventory_workload *workload);

/*
 * Fills a plan of zeros. names are nodes or agent pods, and an empty list chooses all. Fails with ERR_NOT_FOUND if there are
 * no agents or a name is unknown, and with ERR_REFUSED if the servers have no leader.
 */
int agents_plan_make(const struct cluster_state *state, const struct strv *names, int64_t created_before,
		     struct agents_plan *ret_plan, struct err *err) __attribute__((warn_unused_result));

/* Returns whether the workload is a DaemonSet of this cluster's agents, or has a pod that the plan restarts. */
bool agents_plan_covers(const struct agents_plan *plan, const struct inventory_workload *workload);

/* Orders the steps, and adds what applications will lose to notes. Call this after the registrations have been read. */
void agents_plan_finish(struct agents_plan *plan, struct strv *notes);

void agents_plan_release(struct agents_plan *plan);

/* Returns where an agent with this pod template stores its registrations. */
enum agent_storage agents_storage_of(const struct kube_statefulset *daemon_set);

/*
 * Returns the step to take next, or NULL if no pod of the plan remains. Sets ret_is_broken if that agent does not work now, and
 * either did not work when the plan was made or has been unready for minutes. Such a step waits for no other agent or service.
 */
struct agent_step *agents_next(const struct cluster_state *state, const struct agents_plan *plan, bool *ret_is_broken);

/* Returns why no working agent may be stopped now, or NULL. A new string. */
char *agents_obstacle(const struct cluster_state *state, const struct agents_plan *plan) __attribute__((warn_unused_result));

/* Returns whether the step's node has no pod of the DaemonSet and will get none, for example because the node was removed. */
bool agents_step_is_obsolete(const struct cluster_state *state, const struct agent_step *step);

/* Returns why the agent of a step whose pod was deleted is not back yet, or NULL. A new string. */
char *agents_step_wait(const struct cluster_state *state, const struct agent_step *step) __attribute__((warn_unused_result));

#endif
