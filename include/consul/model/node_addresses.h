/*
 * consul/model/node_addresses.h - determines whether servers advertise their node's address, and on which ports. Pure.
 *
 * Such a server is reachable through host ports, even from networks that cannot route to pod IPs. Consul advertises the
 * port that it listens on, so a host port always has the same number as its container port.
 *
 * The functions read the pod spec, so they also work for a server that does not respond. They recognize the setting
 * nodeAddresses in the values file of deploy, and server.exposeGossipAndRPCPorts in HashiCorp's chart.
 */
#ifndef CONSUL_MODEL_NODE_ADDRESSES_H
#define CONSUL_MODEL_NODE_ADDRESSES_H

#include <stdbool.h>

#include "consul/model/cluster_state.h"

struct server_ports {
	int rpc;    /* TCP */
	int gossip; /* LAN gossip, TCP and UDP */
};

/* Returns whether the agent in this container, which may be NULL, advertises the address of its node. */
bool node_addresses_advertised_by(const struct kube_container *container);

/* Returns whether the agent in this container, which may be NULL, is known to advertise the address of its pod. */
bool node_addresses_not_used_by(const struct kube_container *container);

/* Returns the IP that the pod is expected to advertise, or NULL if it has none yet. container may be NULL. */
const char *node_addresses_expected(const struct kube_pod *pod, const struct kube_container *container);

/*
 * Returns the argument of `consul join` for an IP and a gossip port, as a new string. The port is omitted if it is the joining
 * server's own gossip port, which Consul uses by default.
 */
char *node_addresses_join_argument(const struct server *joining, const char *ip, int port)
    __attribute__((warn_unused_result));

/*
 * Returns the argument of `consul join` with which the server `joining` reaches the server `target`, as a new string.
 * The pod of `target` must have an IP address.
 */
char *node_addresses_join_server(const struct server *joining, const struct server *target)
    __attribute__((warn_unused_result));

/* Returns the ports that the container, which may be NULL, declares. Undeclared ports have Consul's defaults. */
struct server_ports node_addresses_ports_of(const struct kube_container *container);

#endif
