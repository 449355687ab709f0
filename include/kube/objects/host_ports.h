/*
 * kube/objects/host_ports.h - lists the host ports of pods, and finds nodes on which other pods already use those
 * ports. Sends no requests.
 *
 * The scheduler never places two pods with the same host port on one node. Neither the scheduler nor these functions
 * know about ports that the node's own processes use. A port is written as "8301/UDP".
 */
#ifndef KUBE_OBJECTS_HOST_PORTS_H
#define KUBE_OBJECTS_HOST_PORTS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "util/str.h"

/* Returns the host port of a container's port as a new string, or NULL if it has none. */
char *kube_host_port_name(const cJSON *port) __attribute__((warn_unused_result));

/* Adds the host ports of a pod or a pod template to the list, without duplicates. */
void kube_host_ports_of(const cJSON *pod, struct strv *ports);

bool kube_has_host_ports(const cJSON *pod);

/*
 * Finds the nodes on which one of `pods` already uses one of `ports`. Returns a new JSON object that maps the name of
 * each such node to a description, for example "pod kube-system/proxy-x7 uses host port 8301/TCP". Terminated pods are
 * ignored. Pods in namespace_name that match the selector are also ignored.
 */
cJSON *kube_host_port_conflicts(const cJSON *pods, const struct strv *ports, const char *namespace_name,
				const cJSON *selector) __attribute__((warn_unused_result));

/*
 * Returns the description of the node's host port conflict, or NULL if the node has none. `conflicts` is the result of
 * kube_host_port_conflicts, or NULL.
 */
const char *kube_host_port_conflict_on(const cJSON *conflicts, const cJSON *node);

/* Returns a new array of references to the nodes without a conflict. */
cJSON *kube_nodes_without_conflicts(const cJSON *nodes, const cJSON *conflicts) __attribute__((warn_unused_result));

#endif
