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

#endif
