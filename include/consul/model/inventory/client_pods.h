/*
 * consul/model/inventory/client_pods.h - the few pods of the inventory that are inspected in detail: a sample of the agents,
 * controllers, pods that are not ready, and pods whose address appears in a log or in the member list. Plain data.
 */
#ifndef CONSUL_MODEL_CLIENT_PODS_H
#define CONSUL_MODEL_CLIENT_PODS_H

#include <cjson/cJSON.h>

#include "consul/model/agent_view.h"
#include "consul/model/logs/container_log.h"
#include "consul/model/logs/controller_log.h"
#include "consul/model/logs/log_groups.h"
#include "kube/objects/objects.h"

struct client_pod {
	struct kube_pod pod;
	char *workload;        /* "deployment/shop"; "pod/shop" if it has no controller */
	bool has_node_address; /* hostNetwork: every process of its node sends from that address */
	bool has_host_port;    /* its agent may advertise the node's address */
	const struct kube_container *agent; /* in pod; NULL: none is known to run `consul agent` */
	struct recent_log log;              /* of that container, if it runs */
	struct container_quote quote;       /* else of the container that holds it up */
	bool wants_log;                     /* its log is read although it runs no agent */
	struct controller_log controller;   /* that log, if the pod is ready; otherwise the log is in quote */
};

struct client_pods {
	struct client_pod *items;
	size_t count;
	struct strv searched; /* the addresses whose pods are here, from all namespaces */
	struct err err;       /* why a search has failed */
	size_t unread_agents; /* pods with an agent in the servers' namespace that are not here */
};

/* The container of a pod's object that runs `consul agent`, as a client or a server; NULL: none is known to. */
const cJSON *pod_agent_container(const cJSON *pod);

/* It has such a container, and is neither a server by its arguments nor alone in a StatefulSet's pod, as servers are. */
bool pod_runs_client_agent(const cJSON *pod);

/* Returns whether the pod's agent has a host port, and so may advertise the node's address. */
bool pod_agent_has_host_port(const cJSON *pod);

/* Returns the pod's workload as kubectl takes it, such as "deployment/shop" or "pod/shop". A new string. */
char *pod_workload_name(const cJSON *json, const struct kube_pod *pod) __attribute__((warn_unused_result));

/* Adds the pod, unless it is there already, has ended or is being deleted. True: it was added. */
bool client_pods_add(struct client_pods *pods, const cJSON *json);

/* Returns the pod of this name, or NULL. */
const struct client_pod *client_pods_named(const struct client_pods *pods, const char *namespace_name, const char *name);

/* The pod with this address, one with an agent first; NULL: none is known. */
const struct client_pod *client_pods_at(const struct client_pods *pods, const char *address);

/* Whether its agent can be that member: the member has the pod's address, or its node's. */
bool client_pod_is_member(const struct client_pod *pod, const struct member *member);

void client_pods_release(struct client_pods *pods);

#endif
