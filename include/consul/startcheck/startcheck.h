/*
 * consul/startcheck/startcheck.h - finds what would keep the next pod of a server from running
 * (consul/model/start_blocker.h): a Secret, ConfigMap or ServiceAccount that is gone, the namespace's admission rules, its
 * ResourceQuotas and NetworkPolicies, the nodes, and files for TLS with which the server would get no vote.
 *
 * Changes nothing: the pod that it creates is a dry run. What cannot be read is noted as not checked, and is no blocker.
 * It does not see an image that cannot be pulled, and nodes that other pods have filled.
 *
 * RBAC, all optional: get on those objects and on persistentvolumes; create and list on pods; list on resourcequotas,
 * networkpolicies and nodes.
 * For servers that need host ports on further nodes, also list on the pods of all namespaces.
 */
#ifndef CONSUL_STARTCHECK_STARTCHECK_H
#define CONSUL_STARTCHECK_STARTCHECK_H

#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"
#include "consul/model/start_blocker.h"
#include "kube/apply/apply.h"
#include "kube/rest/batch.h"
#include "kube/rest/client.h"
#include "util/err.h"
#include "util/str.h"

/* What a deploy is about to apply. Borrowed. */
struct startcheck_plan {
	const cJSON *template;      /* the pod template */
	const struct strv *objects; /* that it creates or completes: "secret/consul-tls" */
	const struct apply_list *applied, *removed;
};

/*
 * Replaces state->blockers. plan: NULL for the template that the StatefulSet has. adds_servers: host ports must also be free
 * on further nodes. Blocks for three round trips, until deadline_ms at most; fails if the API server does not answer, and the
 * blockers are then those that were found.
 */
int startcheck(struct kube_client *client, const struct startcheck_plan *plan, bool adds_servers, int64_t deadline_ms,
	       struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------------------ the lists
 * The lists from which it is judged whether a pod can start, read in one batch.
 *
 * A list may be unread or cut, so it is only given out together with that: the preflight words it for each of its checks,
 * and for a plan it becomes a part of the result (consul/model/start_blocker.h).
 */

/* Nodes are large objects. With more of them, one will hardly be missing. */
#define START_NODES_MAX 500

/* The pods of all namespaces are listed only to find conflicts of host ports. */
#define START_ALL_PODS_MAX 2000

enum start_fact {
	START_PODS,
	START_CLAIMS,
	START_QUOTAS,
	START_NODES,
	START_CLASSES,
	START_VOLUMES,
	START_ALL_PODS,
	START_FACTS,
};

/* The caller sets the first two members, and zeros; it waits for the batch, and releases it. */
struct start_facts {
	struct kube_batch *batch;
	const char *namespace_name;
	const struct kube_call *calls[START_FACTS];
};

/* Starts the request. limit: the most items; 0: all. */
void start_facts_request(struct start_facts *facts, enum start_fact fact, int limit);

/* Borrowed from the batch. */
struct start_list {
	const cJSON *items;    /* NULL: not read */
	const struct err *err; /* why not */
	bool is_cut;           /* there are more items */
};

/* Of a list that was requested. */
struct start_list start_facts_list(const struct start_facts *facts, enum start_fact fact);

/* All items of the list; else NULL, and blockers gets the reason as something that was not checked. */
const cJSON *start_facts_require(const struct start_facts *facts, enum start_fact fact, struct start_blockers *blockers);

#endif
