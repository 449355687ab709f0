/*
 * consul/model/traffic.h - determines whether NetworkPolicies deny connections that Consul's servers and client agents
 * need. The preflight checks, `health` and the check before a server is stopped all use this evaluation. Pure.
 *
 * A denial does not prove a fault, because some network plugins do not enforce policies. On the other hand, an enforced
 * denial can go unnoticed, because it affects only new connections.
 */
#ifndef CONSUL_MODEL_TRAFFIC_H
#define CONSUL_MODEL_TRAFFIC_H

#include "consul/model/cluster_state.h"

#define TRAFFIC_NOT_CHECKED "whether the network plugin (CNI) enforces NetworkPolicies was not checked"

/* A party is one end of a connection, and stands for the pods of one workload. All pointers are borrowed. */
struct traffic_party {
	const cJSON *template;
	const cJSON *policies; /* An array of the policies in the workload's namespace, or NULL. */
	const char *namespace_name;
	const cJSON *namespace_labels; /* NULL if only the namespace's name is known */
	int rpc_port;                  /* 0 for client agents */
	int gossip_port;
};

/* This struct lists the denied connections. If it is all zeros, nothing is denied. */
struct denied_traffic {
	struct strv connections; /* "8300/TCP and 8301/TCP between the servers" */
	struct strv policies;    /* the names of the policies that isolate the pods */
	bool has_tcp;            /* At least one denied connection between agents or servers uses TCP. */
};

void denied_traffic_release(struct denied_traffic *denied);

#define _cleanup_denied_traffic_ _cleanup_(denied_traffic_release)

/* Returns a new string such as "NetworkPolicy deny-all denies 8300/TCP between the servers". */
char *denied_traffic_text(const struct denied_traffic *denied) __attribute__((warn_unused_result));

/*
 * Returns a traffic_party that describes the cluster's servers. It has the given pod template and policies, and the
 * ports that the servers advertise.
 */
struct traffic_party traffic_servers(const struct cluster_state *state, const cJSON *template, const cJSON *policies);

/* Returns whether one connection is denied. If so, adds the responsible policies to denied. */
bool traffic_is_denied(const struct traffic_party *from, const struct traffic_party *to, const char *protocol, int port,
		       struct denied_traffic *denied);

/*
 * Checks the RPC and gossip connections from `from` to `to`, and adds those that are denied to `denied`. `direction`
 * describes the connections in messages, for example "between the servers".
 */
void traffic_check(const struct traffic_party *from, const struct traffic_party *to, const char *direction,
		   struct denied_traffic *denied);

/* Adds an entry to `denied` if NetworkPolicies block the servers' DNS lookups. */
void traffic_check_dns(const struct traffic_party *servers, struct denied_traffic *denied);

/*
 * Checks the connections that a server needs in order to rejoin after a restart, and adds those that are denied to
 * `denied`. These connections are RPC, gossip and, if the servers join by name, DNS.
 */
void traffic_check_servers(const struct cluster_state *state, const struct traffic_party *servers,
			   struct denied_traffic *denied);

/* Returns whether the values that deploy has stored on this StatefulSet enable the plugin's own NetworkPolicies. */
bool traffic_has_own_policies(const cJSON *set);

/*
 * Returns whether `policies` lacks the NetworkPolicy that deploy creates under the name SET-SUFFIX, where SET is the
 * StatefulSet's name.
 */
bool traffic_lacks_own_policy(const struct cluster_state *state, const cJSON *policies, const char *suffix);

/*
 * Looks for evidence that the denying NetworkPolicies are not enforced. Returns a server that started after these
 * policies were last changed and still joined the other servers, or NULL if there is none. Such a server is not proof,
 * because another policy may have allowed its traffic and been deleted since.
 */
const struct server *traffic_find_witness(const struct cluster_state *state, const cJSON *policies,
					  const struct denied_traffic *denied);

#endif
