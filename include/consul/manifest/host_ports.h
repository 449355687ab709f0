/*
 * consul/manifest/host_ports.h - implements the keys nodeAddresses and hostPorts of the values file. Pure.
 *
 * With nodeAddresses, servers and client agents advertise the address of their node, and open their RPC and gossip
 * ports on that node. A client agent can share a node with a server, so the agents use a separate gossip port.
 *
 * The WAN gossip port is also opened, although agents outside Kubernetes do not use it. The servers need it, because
 * they join each other's WAN pool at their advertised LAN addresses, which are now node addresses. A server that could
 * not join the WAN pool would miss a rotation of that pool's gossip key.
 */
#ifndef CONSUL_MANIFEST_HOST_PORTS_H
#define CONSUL_MANIFEST_HOST_PORTS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "consul/manifest/values_fields.h"
#include "util/str.h"

#define VALUES_NODE_ADDRESSES "nodeAddresses"
#define VALUES_HOST_PORTS     "hostPorts"

/* In pods with host ports, this environment variable contains the node's address. */
#define HOST_PORTS_ADDRESS_VARIABLE "ADVERTISE_IP"

struct host_ports {
	bool enabled; /* if false, the ports are Consul's defaults, and are open only at the pod's address */
	int rpc, gossip, wan_gossip;
	int agent_gossip;
};

extern const struct values_field values_host_ports[];

/* Returns the ports that are configured in values, which may be NULL. */
struct host_ports host_ports_of(const cJSON *values);

/*
 * Adds the host ports of servers and agents to the list, in the form "8301/UDP". Adds nothing if host ports are
 * disabled.
 */
void host_ports_list(const struct host_ports *ports, struct strv *list);

/* Adds a message for each port in the values that is invalid or is used twice. */
void host_ports_check(const cJSON *values, struct strv *problems);

/*
 * Returns a new entry for a container's `ports` list. If host ports are enabled, the entry also sets hostPort to the
 * same number.
 */
cJSON *host_ports_container_port(const struct host_ports *ports, const char *name, int port, const char *protocol)
    __attribute__((warn_unused_result));

/* Returns Consul's -advertise flag as a new JSON string. */
cJSON *host_ports_advertise_flag(const struct host_ports *ports) __attribute__((warn_unused_result));

/* These functions adapt a client agent's configuration and pod template. They do nothing without nodeAddresses. */
void host_ports_configure_agent(const cJSON *values, cJSON *config);
void host_ports_add_to_agent(const cJSON *values, cJSON *pod_template);

/* ------------------------------------------------------------------------------------------- former ports
 * Former ports are ports that running pods still use, although the values no longer specify them. They affect the
 * ConfigMap and the NetworkPolicies, but not the pod template, so removing them restarts no server. The StatefulSet
 * stores them in an annotation, so that the next deploy does not mistake the additional rules for edits by a user.
 */

#define HOST_PORTS_ANNOTATION_FORMER "kubectl-consul/former-ports"

/* The ports that running pods still use, although the values no longer specify them. Initialize it with zeros. */
struct former_ports {
	struct strv join; /* former gossip ports that a new server must also try when it joins: "8301" */
	struct strv open; /* host ports that the NetworkPolicies must still allow: "8301/UDP" */
};

/* Returns the ports as a new JSON object with sorted lists, or NULL if there are none. */
cJSON *former_ports_json(struct former_ports *former) __attribute__((warn_unused_result));

/*
 * Adds the ports in json, an object from former_ports_json, to former. json may be NULL. Skips entries that are not
 * valid ports.
 */
void former_ports_read(const cJSON *json, struct former_ports *former);

void former_ports_release(struct former_ports *former);

#endif
