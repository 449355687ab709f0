/*
 * consul/observe/inventory.h - reads the inventory (consul/model/inventory/inventory.h), in up to three steps.
 *
 * 1. With OBSERVE_INVENTORY, an observation finds the agents, the chart's workloads and the webhook while it queries the
 *    servers. It sends no additional request for a cluster of `deploy` that shows no sign of a client.
 * 2. With OBSERVE_HOLDERS, inventory_read_holders adds everything else that holds a CA or a token.
 * 3. If something is wrong, inventory_investigate adds the events and logs that explain it.
 *
 * The functions block, and fail only when they are interrupted. What cannot be read is recorded in inventory.gaps.
 * RBAC, all optional and in all namespaces: list on daemonsets, deployments, pods, events, secrets and
 * mutatingwebhookconfigurations; get on pods/log. In the servers' namespace: get and list on configmaps.
 */
#ifndef CONSUL_OBSERVE_INVENTORY_H
#define CONSUL_OBSERVE_INVENTORY_H

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

/*
 * Adds the mesh pods, the Secrets of `client`, the workloads that use those Secrets or the servers' CA, and the pods of the
 * workloads in other namespaces. Reads pods page by page, so that thousands of pods need little memory.
 */
int inventory_read_holders(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* Adds only the agent pods that the first step has not listed, such as those in other namespaces. Fails if it cannot. */
int inventory_read_agent_pods(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Reads the record of the machines, unless the state has it. inventory_read_holders includes this step. If the record cannot be
 * read, that is a gap only if the cluster has members that could be machines.
 */
int inventory_read_machines(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/*
 * The same in two parts, for `health`, which needs no request because it already lists the ConfigMap. Call the second function
 * when the inventory has its agents.
 */
void inventory_take_machines(struct cluster_state *state, const struct kube_call *list);
void inventory_note_unread_machines(struct cluster_state *state);

/*
 * Returns the current Secrets of `client` as a new array, which json_free_secret frees. If they cannot be listed in all
 * namespaces, sets ret_gap, and returns those in the servers' namespace.
 */
int inventory_list_secrets(struct kube_client *client, const struct cluster_state *state, int64_t deadline_ms,
			   cJSON **ret_secrets, struct err *ret_gap, struct err *err) __attribute__((warn_unused_result));

/*
 * For the workloads that are not ready: adds the newest warning event, and inspects one of the pods.
 * Also finds the workloads whose pods the webhook rejects.
 */
int inventory_investigate(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* Returns whether inventory_investigate has anything to read. Pure. */
bool inventory_has_questions(const struct cluster_state *state);

/*
 * Inspects the pods that have the first of these addresses, or the name of a failed member with such an address. Searches all
 * namespaces, and reads the logs of the pods' agents.
 */
int inventory_search(struct kube_client *client, const struct strv *addresses, struct cluster_state *state,
		     int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
