/*
 * consul/manifest/host_ports.h - the values nodeAddresses and hostPorts. Pure.
 *
 * With nodeAddresses, servers and client agents advertise the address of their node, and open their RPC and gossip ports
 * there. A client agent can share a node with a server, so the agents have a gossip port of their own.
 *
 * The WAN gossip port is opened too, although machines do not use it. Servers join each other's WAN pool at their LAN
 * addresses, and a server outside that pool would miss the rotation of its gossip key.
 */
#ifndef CONSUL_MANIFEST_HOST_PORTS_H
#define CONSUL_MANIFEST_HOST_PORTS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "consul/manifest/values_fields.h"
#include "util/str.h"

#define VALUES_NODE_ADDRESSES "nodeAddresses"
#define VALUES_HOST_PORTS     "hostPorts"

/* The environment variable that contains the node's address in pods with host ports. */
#define HOST_PORTS_ADDRESS_VARIABLE "ADVERTISE_IP"

struct host_ports {
	bool enabled; /* if false, the ports are Consul's defaults, and are open only at the pod's address */
	int rpc, gossip, wan_gossip;
	int agent_gossip;
};

extern const struct values_field values_host_ports[];

/* Returns the ports that the values, which may be NULL, select. */
struct host_ports host_ports_of(const cJSON *values);

/* Adds a message for each port in the values that is invalid or is used twice. */
void host_ports_check(const cJSON *values, struct strv *problems);

/* Returns a new container port, which is also a host port if host ports are enabled. */
cJSON *host_ports_container_port(const struct host_ports *ports, const char *name, int port, const char *protocol)
    __attribute__((warn_unused_result));

/* Returns Consul's -advertise flag as a new JSON string. */
cJSON *host_ports_advertise_flag(const struct host_ports *ports) __attribute__((warn_unused_result));

/* These functions adapt a client agent's configuration and pod template. They do nothing without nodeAddresses. */
void host_ports_configure_agent(const cJSON *values, cJSON *config);
void host_ports_add_to_agent(const cJSON *values, cJSON *pod_template);

#endif
