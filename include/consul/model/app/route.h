/*
 * consul/model/app/route.h - determines which pod an application reaches when it connects to an address. Pure.
 *
 * The endpoints of a Service are computed in the same way as in Kubernetes, from the Service's selector and the
 * readiness of the pods.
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

	/* route_resolve sets the following fields. */
	enum route_kind kind;
	char *namespace_name; /* The namespace of the Service or the pod. */
	char *service_name;
	char *pod_name;            /* Set if the address refers to a single pod. */
	const cJSON *service;      /* This and service_port are borrowed from the list of Services. */
	const cJSON *service_port; /* NULL if the Service does not have the port */
	bool is_node_local;        /* only a pod on the application's node can respond */

	/*
	 * The code in consul/observe sets the following fields. `pods` is an array of every pod to which the address
	 * might lead. `err` is set if the pods are unknown.
	 */
	cJSON *pods;
	struct err err;

	/* route_choose sets the following fields. */
	size_t ready;           /* The number of pods behind the address that receive traffic. */
	const cJSON *pod;       /* one of the selected pods, if possible a ready one; borrowed */
	int64_t target_port;    /* The port in that pod that receives the connection, or 0 if there is none. */
};

/* Interprets host as the DNS name of a Service, and returns its namespace as a new string, or NULL. */
char *route_namespace_of(const char *host) __attribute__((warn_unused_result));

/* Returns whether the pod uses the resolver of its node instead of the cluster DNS. */
bool route_uses_node_resolver(const cJSON *pod);

/* Returns Consul's DNS domain without the final dot, usually "consul", as a new string. */
char *route_consul_domain(const struct cluster_state *state) __attribute__((warn_unused_result));

/*
 * Determines the kind and the target of the route from its host and port. `from` is the application's pod, and
 * `services` is an array of Services.
 */
void route_resolve(struct app_route *route, const cJSON *from, const cJSON *services, const struct cluster_state *state);

/* Counts the pods in route->pods that the route's address can reach, and stores the most suitable one in route->pod. */
void route_choose(struct app_route *route, const cJSON *from, const struct cluster_state *state);

/*
 * Returns whether an application on this node would reach a ready pod through the route. The node matters for a route
 * that leads only to pods on the application's own node (is_node_local).
 */
bool route_serves_node(const struct app_route *route, const char *node);

/* Returns the port in the route's pod to which another port of the route's host leads, or that port itself. */
int64_t route_target_of(const struct app_route *route, int64_t port);

/* Returns the server that runs in the route's pod, or NULL. */
const struct server *route_server(const struct app_route *route, const struct cluster_state *state);

/* Returns whether the route's pod runs a server or an alive member of the cluster. */
bool route_leads_to_member(const struct app_route *route, const struct cluster_state *state);

void route_release(struct app_route *route);

#endif
