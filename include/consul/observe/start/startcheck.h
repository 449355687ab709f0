/*
 * consul/observe/start/startcheck.h - finds problems that would prevent the next pod of a server from running
 * (consul/model/start_blocker.h). The checks cover missing Secrets, ConfigMaps and ServiceAccounts, the namespace's
 * admission rules, ResourceQuotas and NetworkPolicies, the nodes, and TLS files with which the server would not become
 * a voter.
 *
 * The checks change nothing, because the test pod is created only as a dry run. Anything that cannot be read is
 * recorded as not checked, and is not a blocker. The checks do not detect an image that cannot be pulled, or nodes that
 * are full because of other pods.
 *
 * All RBAC permissions are optional. The checks use get on the referenced objects and on persistentvolumes, create and
 * list on pods, and list on resourcequotas, networkpolicies and nodes. For servers that need host ports on additional
 * nodes, they also use list on the pods of all namespaces.
 */
#ifndef CONSUL_OBSERVE_START_STARTCHECK_H
#define CONSUL_OBSERVE_START_STARTCHECK_H

#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"
#include "consul/model/start_blocker.h"
#include "kube/apply/apply.h"
#include "kube/rest/batch.h"
#include "kube/rest/client.h"
#include "util/err.h"
#include "util/str.h"

/* This struct describes what a deploy is about to apply. All pointers are borrowed. */
struct startcheck_plan {
	const cJSON *template;      /* The pod template. */
	const struct strv *objects; /* The objects that the deploy creates or updates, such as "secret/consul-tls". */
	const struct apply_list *applied, *removed;
};

/*
 * Runs the checks, and replaces state->blockers with the result. If plan is NULL, checks the StatefulSet's current
 * template. Set adds_servers if the change may add servers. The function then also checks that enough nodes have the
 * host ports free for the new servers.
 *
 * The function waits for three rounds of requests to the API server, but not beyond deadline_ms. It fails if the API
 * server does not respond. state->blockers then contains the blockers found so far.
 */
int startcheck(struct kube_client *client, const struct startcheck_plan *plan, bool adds_servers, int64_t deadline_ms,
	       struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------------------ the lists
 * The start checks are based on the following lists of objects, which are read in one batch.
 *
 * A list may be unreadable or truncated, so it is always returned together with that status. The preflight reports the
 * status in each of its checks. For a plan, the status becomes part of the result (consul/model/start_blocker.h).
 */

/*
 * At most this many nodes are listed, because Node objects are large. A cluster with more nodes very likely has one
 * that can run a server.
 */
#define START_NODES_MAX 500

/* This limits the list of pods in all namespaces, which is read only to find host port conflicts. */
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

/*
 * This struct holds the list requests. The caller sets the first two members and zeroes the rest. The caller also waits
 * for the batch, and releases it.
 */
struct start_facts {
	struct kube_batch *batch;
	const char *namespace_name;
	const struct kube_call *calls[START_FACTS];
};

/* Adds the request for one list to the batch. limit is the maximum number of items, or 0 for no limit. */
void start_facts_request(struct start_facts *facts, enum start_fact fact, int limit);

/* This struct holds the result of one list request. The pointers are borrowed from the batch. */
struct start_list {
	const cJSON *items;    /* NULL if the list could not be read. */
	const struct err *err; /* Why the list could not be read. */
	bool is_cut;           /* The list was truncated. */
};

/* Returns the result for a list, which must have been requested. */
struct start_list start_facts_list(const struct start_facts *facts, enum start_fact fact);

/*
 * Returns all items of the list. If the list could not be read or was truncated, returns NULL and records the reason in
 * blockers as not checked.
 */
const cJSON *start_facts_require(const struct start_facts *facts, enum start_fact fact, struct start_blockers *blockers);

#endif
