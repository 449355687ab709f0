/*
 * inventory_run.h - the first step of consul/observe/inventory.h. Its requests run while the servers are queried, so they
 * add no round trip unless only the servers' responses reveal a client.
 */
#ifndef CONSUL_OBSERVE_INVENTORY_RUN_H
#define CONSUL_OBSERVE_INVENTORY_RUN_H

#include "consul/model/cluster_state.h"
#include "kube/rest/batch.h"

/* The caller sets the first five members, and must not move the struct afterwards. */
struct inventory_run {
	struct kube_batch batch;
	struct cluster_state *state;
	const cJSON *set; /* the servers' workload */
	bool wants_policies; /* also read the NetworkPolicies of the agents in other namespaces */
	bool is_thorough; /* search even without a sign of a client, and report what a role hides in other namespaces */

	struct kube_call *daemon_sets, *deployments, *webhooks, *home; /* NULL until they are requested */
	struct kube_call *policies;
	const cJSON *services; /* the list of the namespace, borrowed; or NULL */
	bool has_signs;
	struct err narrowed; /* why only the servers' namespace was searched */
};

/* Starts the requests, once, if the lists of the namespace or the members suggest a client. services may be NULL. */
void inventory_run_request(struct inventory_run *run, const cJSON *pods, const cJSON *services);

/* Waits for the requests until until_ms, and fills the inventory. Fails only when interrupted. */
int inventory_run_finish(struct inventory_run *run, const cJSON *pods, int64_t until_ms, struct err *err)
	__attribute__((warn_unused_result));

void inventory_run_release(struct inventory_run *run);

#endif
