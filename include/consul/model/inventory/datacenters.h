/*
 * consul/model/inventory/datacenters.h - the other datacenters that are connected to a cluster, by cluster peering or by
 * WAN federation, whichever tool has connected them. Plain data, and a part of the inventory.
 *
 * Every observation reads them in the same round trip as the leader's autopilot state. They can be read only through a
 * tunnel. The peering API is documented at https://developer.hashicorp.com/consul/api-docs/peering.
 */
#ifndef CONSUL_MODEL_DATACENTERS_H
#define CONSUL_MODEL_DATACENTERS_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/model/agent_view.h"
#include "kube/config/printed_command.h"
#include "util/err.h"
#include "util/str.h"

/*
 * `client peer` writes these keys into the Meta of both sides. Consul's API does not return the addresses that a token was
 * generated with, so the first key is the only evidence of a lasting address. The others locate the other side.
 */
#define PEERING_META_ADDRESS   "kubectl-consul-address"
#define PEERING_META_CONTEXT   "kubectl-consul-peer-context"
#define PEERING_META_NAMESPACE "kubectl-consul-peer-namespace"

/*
 * Only the leader knows whether the connection works. A new leader reports the stored state, PENDING or ESTABLISHING,
 * until the connection is opened or has failed.
 */
enum peering_state {
	PEERING_UNDEFINED, /* Also a state that the plugin does not know. */
	PEERING_PENDING,
	PEERING_ESTABLISHING,
	PEERING_ACTIVE,
	PEERING_FAILING,
	PEERING_DELETING,
	PEERING_TERMINATED, /* The other side has deleted the peering. */
};

/* One side of a peering accepts the connection, and has generated the token. The other side dials. */
struct peering {
	char *id;
	char *name;        /* The name of the other side in this cluster. Safe to print, like the other strings. */
	char *acceptor_id; /* The `id` on the accepting side, or NULL if this side accepts. */
	char *datacenter;  /* The other side's datacenter, or NULL. The accepting side learns it on the first connection. */
	enum peering_state state;
	/* When the current leader last received any message or error, and a heartbeat. Each is 0 if it never has. */
	int64_t received_at, heartbeat_at;
	struct strv server_addresses; /* On the dialing side, the other side's servers or mesh gateways. */
	struct strv imported, exported; /* The names of services. Known only while the peering is active. */

	/* These three are the values of the keys above, or NULL. */
	char *address;
	char *peer_context, *peer_namespace;
};

struct peerings {
	struct peering *items; /* Sorted by name. */
	size_t count;
};

struct datacenters {
	struct peerings peerings;
	struct err peerings_err; /* Why the peerings are unknown. Empty if they were read, or the servers cannot have any. */

	struct strv federated; /* The other datacenters in the WAN gossip pool, sorted. Includes those in `lost`. */
	/*
	 * The datacenters that have no live server. A datacenter whose servers have all left is omitted, because they may
	 * have left on purpose. The primary datacenter is listed even then, because it is required.
	 */
	struct strv lost;
	struct err federated_err; /* Why the list is unknown, although the servers report other datacenters. */
};

/* Decodes the response to /v1/peerings. The caller releases *ret_peerings, also after a failure. */
int peerings_decode(const char *text, size_t length, struct peerings *ret_peerings, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the peering with this name, or NULL. */
const struct peering *peerings_find(const struct peerings *peerings, const char *name);

/* Returns Consul's name for the state in lowercase, such as "active". */
const char *peering_state_name(enum peering_state state);

/* Returns whether the two sides have been connected at some time, and neither has deleted the peering. */
bool peering_is_established(const struct peering *peering);

/* Returns whether the connection is open, and the other side's heartbeats still arrive at the time `now`. */
bool peering_works(const struct peering *peering, int64_t now);

/*
 * Returns the `client peer` command that connects the two sides again with a new token, as a new string. The command has
 * the placeholders CONTEXT and NAMESPACE if another tool has created the peering. It omits --to-context if only the
 * namespace was recorded.
 */
char *peering_repair_command(const struct peering *peering, struct command_target target) __attribute__((warn_unused_result));

/* Fills in `federated` and `lost`. `lan` is a server's own view, and `wan` has the members of its WAN pool. */
void datacenters_take_wan(struct datacenters *datacenters, const struct agent_view *lan, const struct agent_view *wan);

void peerings_release(struct peerings *peerings);
void datacenters_release(struct datacenters *datacenters);

#endif
