/*
 * kube/objects/network_policy.h - whether the NetworkPolicies of a namespace deny a connection. Pure.
 *
 * What cannot be known counts as allowed: an ipBlock, and a namespaceSelector without the namespace's labels.
 * Source: Kubernetes API reference, networking.k8s.io/v1 NetworkPolicy.
 */
#ifndef KUBE_OBJECTS_NETWORK_POLICY_H
#define KUBE_OBJECTS_NETWORK_POLICY_H

#include <cjson/cJSON.h>

#include "util/str.h"

/* Between two pods of the namespace. Borrowed. */
struct kube_connection {
	const cJSON *namespace_labels; /* NULL: not known */
	const cJSON *from, *to;        /* pod templates; to NULL: any peer outside the namespace */
	const char *protocol;
	int port;
};

/* policies: an array. If they deny it, adds the names of those that isolate the pod. */
bool kube_policies_deny(const cJSON *policies, const struct kube_connection *connection, struct strv *names);

/* One end of a connection between any two namespaces. Borrowed. */
struct kube_flow_end {
	const char *namespace_name;
	const cJSON *namespace_labels; /* NULL if they are unknown */
	const cJSON *pod;              /* a pod or a template; if it has an IP address, ipBlocks are compared with it */
};

struct kube_flow {
	struct kube_flow_end from, to;
	const char *protocol;
	int port;
};

enum kube_direction { KUBE_EGRESS, KUBE_INGRESS };

/*
 * Like kube_policies_deny, for one direction. policies are those of the source's namespace for egress, and those of the
 * destination's namespace for ingress. If the pod at the other end is NULL, the function returns whether they deny the flow
 * for every pod of that namespace.
 */
bool kube_policies_deny_flow(const cJSON *policies, const struct kube_flow *flow, enum kube_direction direction,
			     struct strv *names);

#endif
