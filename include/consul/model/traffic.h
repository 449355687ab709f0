/*
 * consul/model/traffic.h - which of the connections that Consul's servers and client agents need are denied by
 * NetworkPolicies. The preflight, `health` and the check before a server stops all use this evaluation. Pure.
 *
 * A denial is no proof of a fault, because some network plugins do not enforce policies. An enforced denial, on the other
 * hand, can go unnoticed, because it affects only new connections.
 */
#ifndef CONSUL_MODEL_TRAFFIC_H
#define CONSUL_MODEL_TRAFFIC_H

#include "consul/model/cluster_state.h"

#define TRAFFIC_NOT_CHECKED "whether the network plugin (CNI) enforces NetworkPolicies was not checked"

/* The pods of one workload. Borrowed. */
struct traffic_party {
	const cJSON *template;
	const cJSON *policies; /* those of its namespace: an array, or NULL */
	const char *namespace_name;
	const cJSON *namespace_labels; /* NULL if only the namespace's name is known */
	int rpc_port;                  /* 0 for client agents */
	int gossip_port;
};

/* All zeros means that nothing is denied. */
struct denied_traffic {
	struct strv connections; /* "8300/TCP and 8301/TCP between the servers" */
	struct strv policies;    /* the names of the policies that isolate the pods */
	bool has_tcp;            /* one of the connections between agents or servers uses TCP */
};

void denied_traffic_release(struct denied_traffic *denied);

#define _cleanup_denied_traffic_ _cleanup_(denied_traffic_release)

/* Returns "NetworkPolicy closed denies 8300/TCP between the servers" as a new string. */
char *denied_traffic_text(const struct denied_traffic *denied) __attribute__((warn_unused_result));

/* Returns the servers of a cluster with this template, and with the ports that they advertise. */
struct traffic_party traffic_servers(const struct cluster_state *state, const cJSON *template, const cJSON *policies);

/* Returns whether one connection is denied, and then adds the policies to denied. */
bool traffic_is_denied(const struct traffic_party *from, const struct traffic_party *to, const char *protocol, int port,
		       struct denied_traffic *denied);

/* Adds the denied RPC and gossip connections in one direction, which is a text such as "between the servers". */
void traffic_check(const struct traffic_party *from, const struct traffic_party *to, const char *direction,
		   struct denied_traffic *denied);

/* Adds the servers' DNS lookups if they are denied. */
void traffic_check_dns(const struct traffic_party *servers, struct denied_traffic *denied);

/* Adds what running servers need in order to join each other after a restart: RPC, gossip, and DNS if they join by name. */
void traffic_check_servers(const struct cluster_state *state, const struct traffic_party *servers,
			   struct denied_traffic *denied);

/* Returns whether the values that deploy has stored on this StatefulSet ask for its NetworkPolicies. */
bool traffic_has_own_policies(const cJSON *set);

/* Returns whether the policy that deploy names SET-suffix is absent from policies. */
bool traffic_lacks_own_policy(const struct cluster_state *state, const cJSON *policies, const char *suffix);

/*
 * Returns a server that started after the last change of the denying policies and has joined the others all the same, or
 * NULL. Such a server suggests that the policies are not enforced, but a policy that allowed it may have been deleted since.
 */
const struct server *traffic_find_witness(const struct cluster_state *state, const cJSON *policies,
					  const struct denied_traffic *denied);

#endif
