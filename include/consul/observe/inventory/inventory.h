/*
 * consul/observe/inventory/inventory.h - reads the inventory (consul/model/inventory/inventory.h) in up to three steps.
 *
 * 1. With OBSERVE_INVENTORY, an observation finds the agents, the chart's workloads and the webhook while it
 *    queries the servers. The requests for this step are skipped if all of the following are true:
 *     - OBSERVE_CLIENTS is set, and OBSERVE_HOLDERS is not.
 *     - The cluster was created by `deploy`.
 *     - The cluster has no gRPC port, and there is no sign that it has clients.
 * 2. With OBSERVE_HOLDERS, inventory_read_holders adds everything else that holds a CA or a token.
 * 3. If there is a problem, inventory_investigate adds the events and logs that explain it.
 *
 * The functions block, and fail only when they are interrupted. Anything that cannot be read is recorded in
 * inventory.gaps.
 *
 * Optional RBAC in all namespaces: list on daemonsets, deployments, pods, events, secrets and
 * mutatingwebhookconfigurations; get on pods/log. Optional RBAC in the servers' namespace: get and list on configmaps.
 */
#ifndef CONSUL_OBSERVE_INVENTORY_H
#define CONSUL_OBSERVE_INVENTORY_H

#include "consul/model/cluster_state.h"
#include "consul/observe/store.h"

/*
 * Adds the remaining holders of a CA or a token to the inventory: the mesh pods, the Secrets that the `client` command
 * created, and the workloads that use those Secrets or the servers' CA. Also adds the pods of workloads outside the
 * servers' namespace. Pods are read page by page, so that thousands of pods need little memory.
 * Unless even_if_plain is true, the Secrets and their workloads are skipped if the servers have neither TLS nor ACLs.
 */
int inventory_read_holders(struct kube_client *client, struct cluster_state *state, bool even_if_plain,
			   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Adds only the agent pods that step 1 (see the top of this file) did not list, such as pods in other namespaces.
 * Unlike the other functions, this one fails if the pods cannot be listed.
 */
int inventory_read_agent_pods(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Reads the ConfigMap that records the machines (clients outside Kubernetes), unless the state already has it.
 * inventory_read_holders includes this step. If the ConfigMap cannot be read, a gap is recorded only if the cluster has
 * members that could be machines.
 */
int inventory_read_machines(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/*
 * `health` already lists the ConfigMap of the machines together with other ConfigMaps, so it calls these two functions
 * instead of inventory_read_machines. inventory_take_machines decodes the ConfigMap from that list. If the ConfigMap
 * could not be read, inventory_note_unread_machines records that in inventory.gaps. Call it after the agents have been
 * added to the inventory.
 */
void inventory_take_machines(struct cluster_state *state, const struct store_entry *list);
void inventory_note_unread_machines(struct cluster_state *state);

/*
 * Lists the Secrets that the `client` command created for this cluster, in all namespaces. The caller frees the array
 * *ret_secrets with json_free_secret.
 *
 * If the Secrets cannot be listed in all namespaces, the function does not fail, but stores the error in ret_gap. If
 * that error is not transient, the function lists only the Secrets in the servers' namespace. The array is empty if
 * either request has a transient error, which is then the one in ret_gap.
 */
int inventory_list_secrets(struct kube_client *client, const struct cluster_state *state, int64_t deadline_ms,
			   cJSON **ret_secrets, struct err *ret_gap, struct err *err) __attribute__((warn_unused_result));

/*
 * Adds the newest warning event for each workload that is not ready, and inspects one of its pods. Also finds the
 * workloads whose pods the webhook rejects, and checks whether the pods of agents that have left are being deleted.
 */
int inventory_investigate(struct store *store, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

/* Returns whether inventory_investigate has anything to read. Sends no requests. */
bool inventory_has_questions(const struct cluster_state *state);

/*
 * Searches all namespaces for the pods that have these IP addresses, and reads the logs of the agents in those pods.
 * Only the first few addresses are used. If an address belongs to a failed member, the function also inspects the pods
 * that have the member's name.
 */
int inventory_search(struct store *store, const struct strv *addresses, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

#endif
