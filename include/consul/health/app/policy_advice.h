/*
 * consul/health/app/policy_advice.h - explains how to allow a connection to Consul that NetworkPolicies deny. This
 * module sends no requests.
 */
#ifndef CONSUL_HEALTH_APP_POLICY_ADVICE_H
#define CONSUL_HEALTH_APP_POLICY_ADVICE_H

#include "consul/model/cluster_state.h"
#include "kube/objects/network_policy.h"

struct policy_denial {
	const struct kube_flow *flow;
	enum kube_direction direction;
	const struct strv *policies; /* The names of the policies that isolate the pod. */
	const cJSON *selector;       /* The labels of the isolated pods, or NULL for all pods in their namespace. */
};

/*
 * Returns a sentence that describes what to change, and appends the commands for that change to commands. The caller
 * frees the string.
 */
char *policy_advice(const struct policy_denial *denial, const struct cluster_state *state, struct strv *commands)
	__attribute__((warn_unused_result));

#endif
