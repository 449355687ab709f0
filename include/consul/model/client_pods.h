/*
 * consul/model/client_pods.h - pods that are no servers: those of client agents, and those with an address that a log or the
 * member list names. Plain data, part of the state; consul/observe/client_pods.h fills it.
 */
#ifndef CONSUL_MODEL_CLIENT_PODS_H
#define CONSUL_MODEL_CLIENT_PODS_H

#include <cjson/cJSON.h>

#include "consul/model/agent_view.h"
#include "consul/model/logs/container_log.h"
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

/* Adds the pod, unless it is there already, has ended or is being deleted. True: it was added. */
bool client_pods_add(struct client_pods *pods, const cJSON *json);

/* The pod with this address, one with an agent first; NULL: none is known. */
const struct client_pod *client_pods_at(const struct client_pods *pods, const char *address);

/* Whether its agent can be that member: the member has the pod's address, or its node's. */
bool client_pod_is_member(const struct client_pod *pod, const struct member *member);

void client_pods_release(struct client_pods *pods);

#endif
