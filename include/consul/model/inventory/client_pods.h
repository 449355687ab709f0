/*
 * consul/model/inventory/client_pods.h - the few pods of the inventory that are inspected in detail. Plain data.
 *
 * These pods are a sample of the agents, the controllers, pods that are not ready, and pods whose address appears in a
 * log or in the member list.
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
	char *workload;        /* For example "deployment/shop", or "pod/shop" if the pod has no controller. */
	bool has_node_address; /* The pod uses hostNetwork, so it shares its address with every process on its node. */
	bool has_host_port;    /* The agent has a host port, so it may advertise the node's address. */
	const struct kube_container *agent; /* The container in pod that runs a client agent, or NULL if none is known. */
	struct recent_log log;              /* The log of the agent's container, if that container is running. */
	struct container_quote quote;       /* An excerpt from the log of the container that keeps the pod from being ready. */
	bool wants_log;                     /* Read the pod's log even though it runs no agent. */
	/*
	 * The lines that repeat in the pod's log. They are read if `wants_log` is set and the pod is ready. For a pod
	 * that is not ready, see `quote`.
	 */
	struct controller_log controller;
};

struct client_pods {
	struct client_pod *items;
	size_t count;
	struct strv searched; /* The addresses whose pods were searched for in all namespaces. */
	size_t unread_agents; /* The number of agent pods in the servers' namespace that are not in items. */
};

/*
 * Returns the pod's container that runs `consul agent` as a client or a server, or NULL if no container is known to do
 * so.
 */
const cJSON *pod_agent_container(const cJSON *pod);

/*
 * Returns true if the pod runs a Consul agent that is not a server. An agent counts as a server if it has the argument
 * -server or -dev, or if it is the only container in a StatefulSet's pod.
 */
bool pod_runs_client_agent(const cJSON *pod);

/* Returns whether the pod's agent has a host port, and so may advertise the node's address. */
bool pod_agent_has_host_port(const cJSON *pod);

/* Returns the pod's workload in kubectl's notation, such as "deployment/shop" or "pod/shop", as a new string. */
char *pod_workload_name(const cJSON *json, const struct kube_pod *pod) __attribute__((warn_unused_result));

/*
 * Adds the pod unless it is already in the list, is not scheduled, has terminated or is being deleted. Returns true if
 * the pod was added.
 */
bool client_pods_add(struct client_pods *pods, const cJSON *json);

/* Returns the pod with this name, or NULL. */
const struct client_pod *client_pods_named(const struct client_pods *pods, const char *namespace_name, const char *name);

/* Returns the pod with this address, preferring a pod that runs an agent. Returns NULL if there is none. */
const struct client_pod *client_pods_at(const struct client_pods *pods, const char *address);

/*
 * Returns true if the pod's agent could be this member. The member must have the pod's address or, if the agent has a
 * host port, the node's address.
 */
bool client_pod_is_member(const struct client_pod *pod, const struct member *member);

void client_pods_release(struct client_pods *pods);

#endif
