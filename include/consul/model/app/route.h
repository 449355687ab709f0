/*
 * consul/model/app/route.h - to which pod an address leads when an application connects to it. Pure.
 *
 * A Service's endpoints are derived from its selector and the pods' readiness, as Kubernetes derives them.
 */
#ifndef CONSUL_MODEL_APP_ROUTE_H
#define CONSUL_MODEL_APP_ROUTE_H

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"

enum route_kind {
	ROUTE_NONE,       /* there is no address */
	ROUTE_OWN_POD,    /* the loopback address, or the pod's own address */
	ROUTE_NODE,       /* a port of the pod's node */
	ROUTE_SERVICE,
	ROUTE_NO_SERVICE, /* the name of a Service that does not exist */
	ROUTE_POD,        /* the IP address of a server or a client agent, or a name that Consul resolves to the servers */
	ROUTE_UNKNOWN,    /* any other address, such as a load balancer's */
};

struct app_route {
	char *host;
	int64_t port;
	const char *protocol; /* "TCP" or "UDP", static */

	/* Set by route_resolve. */
	enum route_kind kind;
	char *namespace_name; /* of the Service or the pod */
	char *service_name;
	char *pod_name;            /* if the address names one pod */
	const cJSON *service;      /* borrowed from the list of Services; so is service_port */
	const cJSON *service_port; /* NULL if the Service does not have the port */
	bool is_node_local;        /* only a pod on the application's node can respond */

	/* Set by the observer: an array that contains every pod to which the address might lead, or why it is unknown. */
	cJSON *pods;
	struct err err;

	/* Set by route_choose. */
	size_t selected, ready; /* the pods to which the address leads, and how many of them receive traffic */
	const cJSON *pod;       /* one of the selected pods, if possible a ready one; borrowed */
	int64_t target_port;    /* the port in that pod; 0 if the pod has no port with that name */
};

/* Returns the namespace that a DNS name would have as the name of a Service, or NULL. A new string. */
char *route_namespace_of(const char *host) __attribute__((warn_unused_result));

/* Returns the cluster's DNS domain without the final dot, usually "consul". A new string. */
char *route_consul_domain(const struct cluster_state *state) __attribute__((warn_unused_result));

/* Classifies the host and port of the route. from is the application's pod, and services is an array. */
void route_resolve(struct app_route *route, const cJSON *from, const cJSON *services, const struct cluster_state *state);

/* Chooses among route->pods. */
void route_choose(struct app_route *route, const cJSON *from, const struct cluster_state *state);

/* Returns whether a pod on this node would reach a ready pod through a node-local route. */
bool route_serves_node(const struct app_route *route, const char *node);

/* Returns the server that runs in the route's pod, or NULL. */
const struct server *route_server(const struct app_route *route, const struct cluster_state *state);

/* Returns whether the route's pod runs a server or an alive member of the cluster. */
bool route_leads_to_member(const struct app_route *route, const struct cluster_state *state);

void route_release(struct app_route *route);

#endif
