/*
 * kube/objects/network_policy.h - determines whether the NetworkPolicies of a namespace deny a connection. Sends no
 * requests.
 *
 * A rule that cannot be evaluated is assumed to allow the connection. This applies to an ipBlock if the pod's IP
 * address is unknown, and to a namespaceSelector if the namespace's labels are unknown.
 *
 * Source: Kubernetes API reference, networking.k8s.io/v1 NetworkPolicy.
 */
#ifndef KUBE_OBJECTS_NETWORK_POLICY_H
#define KUBE_OBJECTS_NETWORK_POLICY_H

#include <cjson/cJSON.h>

#include "util/str.h"

/* This struct describes one endpoint of a connection that may cross namespaces. All pointers are borrowed. */
struct kube_flow_end {
	const char *namespace_name;
	const cJSON *namespace_labels; /* NULL if the labels are unknown. */
	const cJSON *pod;              /* A pod or pod template. Its IP address, if any, is matched against ipBlocks. */
};

struct kube_flow {
	struct kube_flow_end from, to;
	const char *protocol;
	int port;
};

enum kube_direction { KUBE_EGRESS, KUBE_INGRESS };

/*
 * Returns true if the array of NetworkPolicies denies the flow in one direction. In that case, adds the names of the
 * policies that isolate the pod to `names`. For egress, pass the policies of the source's namespace. For ingress, pass
 * the policies of the destination's namespace. The peer (the destination for egress, the source for ingress) may have a
 * NULL pod. The result is then true only if the policies deny the flow for every pod in the peer's namespace.
 */
bool kube_policies_deny_flow(const cJSON *policies, const struct kube_flow *flow, enum kube_direction direction,
			     struct strv *names);

#endif
