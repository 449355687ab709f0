/*
 * kube/objects/scheduling.h - on which nodes the scheduler may put the pods of a template. Pure.
 *
 * Only rules that must be met count. What other pods use of a node does not: a node that takes a pod here may be full.
 * Nodes with the same value of a topology key are one place: a node, a zone.
 */
#ifndef KUBE_OBJECTS_SCHEDULING_H
#define KUBE_OBJECTS_SCHEDULING_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "util/str.h"

#define KUBE_HOSTNAME_KEY "kubernetes.io/hostname"
#define KUBE_RULE_HOST_PORTS "host ports"

/* Why the node takes no pod with this spec, to follow its name: "is cordoned". Static; NULL: it takes one. */
const char *kube_node_refuses(const cJSON *node, const cJSON *spec);

/* Whether pods on the node can mount the PersistentVolume. */
bool kube_node_reaches(const cJSON *node, const cJSON *volume);

/* Returns whether host ports or a required podAntiAffinity forbid a pod on node while another pod is on other. */
bool kube_nodes_exclude(const cJSON *node, const cJSON *other, const cJSON *template);

/* Whether the nodes are machines of a provider, to which an autoscaler can add more: it needs their spec.providerID. */
bool kube_nodes_may_grow(const cJSON *nodes);

/* How many pods of one template the nodes can run. The strings are static, or borrowed from the template. */
struct kube_capacity {
	int64_t nodes;     /* that can be used */
	bool apart;        /* host ports or a required podAntiAffinity separate the pods */
	int64_t pods;      /* by the strictest rule; INT64_MAX: no rule limits them */
	const char *rule;  /* that rule: "required podAntiAffinity" */
	const char *place; /* what it counts: "node", or the topology key */
	int64_t places;    /* how many can be used */
};

/* held: names of nodes that count whatever their state, since a pod runs there already; may be NULL. */
struct kube_capacity kube_capacity_for(const cJSON *nodes, const cJSON *template, const struct strv *held);

#endif
