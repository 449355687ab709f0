/*
 * consul/observe/start/network.h - checks whether NetworkPolicies would keep a restarted server from joining the
 * others. The functions send no requests.
 */
#ifndef CONSUL_OBSERVE_START_NETWORK_H
#define CONSUL_OBSERVE_START_NETWORK_H

#include "consul/model/cluster_state.h"
#include "kube/apply/apply.h"

/* This struct holds the input for startcheck_network. All pointers are borrowed. */
struct network_check {
	const cJSON *set;      /* The live StatefulSet. */
	const cJSON *template; /* The template of the next pods. */
	const cJSON *pods;     /* The live pods; NULL if they were not read. */
	const cJSON *policies; /* The NetworkPolicies that will exist when the next pod starts. */
};

/* Adds a BLOCKER_NETWORK to state->blockers if the policies deny a connection that a starting server needs. */
void startcheck_network(const struct network_check *check, struct cluster_state *state);

/* Returns the NetworkPolicies that will exist after a deploy, as a new array. `applied` and `removed` may be NULL. */
cJSON *startcheck_policies_after(const cJSON *live, const struct apply_list *applied, const struct apply_list *removed)
	__attribute__((warn_unused_result));

#endif
