/* consul/health/app/policy_advice.h - how to allow a connection to Consul that NetworkPolicies deny. Pure. */
#ifndef CONSUL_HEALTH_APP_POLICY_ADVICE_H
#define CONSUL_HEALTH_APP_POLICY_ADVICE_H

#include "consul/model/cluster_state.h"
#include "kube/objects/network_policy.h"

struct policy_denial {
	const struct kube_flow *flow;
	enum kube_direction direction;
	const struct strv *policies; /* the names of the policies that isolate the pod */
	const cJSON *selector;       /* the labels of the isolated pods; NULL for all pods of their namespace */
};

/* Returns a sentence that says what to change, as a new string, and adds the commands for that change. */
char *policy_advice(const struct policy_denial *denial, const struct cluster_state *state, struct strv *commands)
	__attribute__((warn_unused_result));

#endif
