/*
 * inventory_run.h - finds the client agents, the chart's workloads and the webhook (step 1 in
 * consul/observe/inventory/inventory.h). The requests run while the servers are being queried, so they normally add no
 * round trip. They add one only if the servers' responses are the first sign of a client.
 */
#ifndef CONSUL_OBSERVE_INVENTORY_RUN_H
#define CONSUL_OBSERVE_INVENTORY_RUN_H

#include "consul/model/cluster_state.h"
#include "consul/observe/store.h"

/* The caller sets the members from `store` to `is_thorough`, and must not move the struct afterward. */
struct inventory_run {
	struct store *store;
	struct cluster_state *state;
	const cJSON *set; /* The servers' workload. */
	bool wants_policies; /* Whether to also read the NetworkPolicies of agents in other namespaces. */
	/*
	 * Whether to search for clients even if nothing suggests that any exist. If set, the inventory also records
	 * when the user has no permission to search other namespaces.
	 */
	bool is_thorough;

	struct store_entry *daemon_sets, *deployments, *webhooks, *home; /* NULL until requested. */
	struct store_entry *policies;
	const cJSON *services; /* The Services of the servers' namespace (borrowed), or NULL. */
	bool has_signs;
	const struct store_entry *narrowed; /* The denied request, if only the servers' namespace was searched. */
};

/*
 * Starts the requests that search for clients, if at least one of these conditions holds:
 *  - The namespace's pods or Services, or the member list, suggest that there is a client.
 *  - is_thorough is set.
 *  - The servers were not created by `deploy`, or may have a gRPC port.
 * Repeated calls do not start the requests again. services may be NULL.
 */
void inventory_run_request(struct inventory_run *run, const cJSON *pods, const cJSON *services);

/* Fills the inventory. Call it after the requests, which are optional (store_optional), have ended. */
void inventory_run_take(struct inventory_run *run, const cJSON *pods);

#endif
