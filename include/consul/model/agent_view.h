/*
 * consul/model/agent_view.h - what ONE server reports: gossip members, raft peers, and its own state. Plain data.
 *
 * consul/agent/decode.h fills it from the agent's HTTP answers or the CLI's output; the code that reads it need not know which.
 * A plane that is not known has an err that says why.
 */
#ifndef CONSUL_MODEL_AGENT_VIEW_H
#define CONSUL_MODEL_AGENT_VIEW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/model/tls/certificate.h"
#include "util/err.h"
#include "util/str.h"

enum member_status { MEMBER_UNKNOWN, MEMBER_ALIVE, MEMBER_LEAVING, MEMBER_LEFT, MEMBER_FAILED };

struct member {
	char *name;
	char *address;      /* "10.244.0.7", without the port */
	int64_t port;       /* serf's; 0 when unknown */
	enum member_status status;
	bool is_server;
	char *id;           /* node id; NULL: not in the output */
	char *version;      /* "1.8.7" */
	char *datacenter;
	int64_t protocol;   /* 0 when unknown */
	int64_t expect;     /* bootstrap_expect; 0 when unknown */
	bool read_replica;  /* Consul Enterprise: it has the data and never votes */
};

struct peer {
	char *name;         /* node name; NULL for "(unknown)" */
	char *id;
	char *address;      /* "10.244.0.7:8300" */
	bool leader;
	bool voter;
	int64_t protocol;   /* raft protocol; 0 when unknown */
};

enum raft_role { RAFT_UNKNOWN, RAFT_LEADER, RAFT_FOLLOWER, RAFT_CANDIDATE, RAFT_SHUTDOWN };

/* RPC, HTTPS and gRPC, in this order: each may have its own certificates. */
enum { TLS_PORTS = 3 };

/* Where the agent listens, and whom it joins. Addresses are "10.244.0.7:8300". Empty: not known. */
struct agent_network {
	char *rpc_address; /* as it advertises them */
	char *gossip_address;
	struct strv listens;    /* the TCP addresses of HTTP, HTTPS, gRPC and DNS */
	char *dns_address;      /* one of them that a tunnel reaches; NULL: none */
	char *dns_domain;       /* "consul." */
	struct strv retry_join;
};

/* The agent on itself: /v1/agent/self, or `consul info`. */
struct self {
	char *name;            /* node name; NULL: not known (`consul info`) */
	char *id;              /* NULL: not known */
	char *datacenter;      /* NULL: not known */
	char *version;         /* "1.8.7"; NULL: not known */
	bool is_server;
	enum raft_role role;
	char *leader_address;  /* "10.244.0.7:8300"; NULL: it knows no leader */
	uint64_t term;         /* a server that is cut off raises it with each failed election */
	uint64_t last_log_index; /* of its last entry, in its log or in its snapshot */
	uint64_t last_log_term;  /* of that entry; 0: not known, or it has none */
	uint64_t commit_index;
	uint64_t applied_index;
	int64_t last_contact_ms; /* since its last contact with the leader; 0 on the leader; -1: never, or not known */
	bool gossip_encrypted;
	bool gossip_known;     /* gossip_encrypted is known */
	int64_t leave_on_terminate; /* 1, 0, or -1: not known; the same for those below */
	int64_t verifies_outgoing;  /* it uses TLS to other servers, and verifies them */
	int64_t verifies_incoming;  /* it accepts RPC only by TLS, with a certificate from the authority */
	int64_t verifies_hostname;  /* and only with a server's certificate */
	int64_t acls_enabled;
	int64_t acls_allow;         /* their default policy: requests that no rule covers are allowed, also without a token */
	char *data_dir;        /* "/consul/data"; NULL: not known (`consul info`) */
	int64_t https_port;    /* 0: none, or not known */
	char *cert_files[TLS_PORTS]; /* paths in the container; NULL: none, or not known */
	char *ca_files[TLS_PORTS];   /* the same; a file or a directory */
	bool has_mesh;               /* the service mesh is on; it has its own authority */
	bool has_metrics;            /* for Prometheus, named "consul_…" without the name of the host */
	int64_t connections_max;     /* http_max_conns_per_client; 0: none, or not known */
	char *primary_datacenter;    /* NULL: not known */
	int64_t datacenters;         /* that it knows, also lost ones */
	int64_t wan_failed;          /* failed servers of all of them */
	struct agent_network network;
};

#define SELF_INIT                                                                                                      \
	{ .last_contact_ms = -1, .leave_on_terminate = -1, .verifies_outgoing = -1, .verifies_incoming = -1,           \
	  .verifies_hostname = -1, .acls_enabled = -1, .acls_allow = -1 }

/* Autopilot's opinion of one server. Owns its strings. */
struct autopilot_server {
	char *id;
	char *type;           /* "voter"; Enterprise: "read-replica", "zone-voter", "zone-standby", "zone-extra-voter" */
	bool healthy;         /* alive, in contact with the leader, and without lag */
	int64_t stable_since; /* since when healthy has this value: wall clock, seconds; 0: not known */
};

/* Of the leader: from Consul 1.10 on, and only through a tunnel. */
struct autopilot_view {
	bool known;
	struct autopilot_server *servers;
	size_t server_count;
	struct err err; /* why not known, if it was asked */
};

/* The leader's answer on the authorities of the service mesh; only through a tunnel, and if it is wanted. */
struct mesh_view {
	bool known;
	char *roots; /* JSON */
	struct err err;
};

/* What every agent tells without a token: /v1/status/leader and /v1/status/peers. */
struct status_view {
	bool known;           /* asked only if ACLs refuse self */
	char *leader_address; /* NULL: it knows no leader */
	struct strv peers;    /* "10.244.0.7:8300", also those that do not vote yet; none: the server has no data */
};

/* How the server was asked. */
enum agent_via { VIA_NONE, VIA_TUNNEL, VIA_EXEC };

/* Where the peers come from: the raft endpoint, or latest_configuration in `info`/`self` (no leader needed). */
enum peers_source { PEERS_NONE, PEERS_RAFT, PEERS_SELF };

struct agent_view {
	enum agent_via via;

	bool is_other_agent;      /* a client agent answered in the server's place; its answers are not kept */
	bool at_connection_limit; /* it refuses connections from its loopback address: http_max_conns_per_client */

	bool members_known;
	struct member *members;
	size_t member_count;
	size_t *members_shared; /* how many views use this list (agent_view_share); NULL: only this one */
	struct err members_err;

	bool peers_known;
	enum peers_source peers_source;
	struct peer *peers;
	size_t peer_count;
	size_t *peers_shared;   /* the same */
	struct err peers_err; /* of the raft endpoint; may be set although peers_known (from self) */

	bool self_known;
	struct self self;
	struct err self_err;

	struct autopilot_view autopilot; /* of the leader; else not known */
	struct mesh_view mesh;
	struct status_view status;       /* is no plane: agent_view_answered ignores it */

	struct certificate certificate; /* that its HTTPS port presented, if it has one */
	bool certificate_beside;        /* another port was asked, without TLS */
};

#define AGENT_VIEW_INIT { .self = SELF_INIT, .certificate = CERTIFICATE_INIT }

void member_release(struct member *member);
void peer_release(struct peer *peer);
void self_release(struct self *self);
void autopilot_view_release(struct autopilot_view *autopilot);

/*
 * Sets the last entry, if it is later than the present one. A server has its last entry in its log or, if that was compacted,
 * in its snapshot. Consul reports both, and 0 for the one that it does not have.
 */
void self_take_last(struct self *self, uint64_t index, uint64_t term);
void agent_view_release(struct agent_view *view);

/* Empties one plane, which is then not known; its err stays. */
void agent_view_clear_members(struct agent_view *view);
void agent_view_clear_peers(struct agent_view *view);

/*
 * Sorts the members of both views by name and address. If their members, or their peers, are equal, both views then use the
 * same list, so that all equal lists of a large cluster take the memory of one.
 */
void agent_view_share(struct agent_view *view, struct agent_view *with);

/* Replaces a list of view with the known one of another view; both then share it. Members are sorted. */
void agent_view_use_members(struct agent_view *view, struct agent_view *of);
void agent_view_use_peers(struct agent_view *view, struct agent_view *of);

/* Moves the peers of from to view, and replaces those of view. */
void agent_view_move_peers(struct agent_view *view, struct agent_view *from, enum peers_source source);

/* True if at least one plane is known. */
bool agent_view_answered(const struct agent_view *view);

/* The first err of self, members, peers, in this order; NULL when there is none. */
const struct err *agent_view_first_err(const struct agent_view *view);

/* Words as Consul prints them: "alive", "leader", … */
const char *member_status_name(enum member_status status);
const char *raft_role_name(enum raft_role role);
const char *agent_via_name(enum agent_via via);           /* "tunnel", "exec", "none" */
const char *peers_source_name(enum peers_source source); /* "raft", "self", "none" */

/* The member / peer with this address ("ip" / "ip:port") or NULL. */
const struct member *agent_view_member_by_address(const struct agent_view *view, const char *ip);
const struct member *agent_view_member_by_name(const struct agent_view *view, const char *name);
const struct peer *agent_view_peer_by_ip(const struct agent_view *view, const char *ip);

/* Returns the server at this address, preferring one that is alive, or NULL. A client agent may share its node's address. */
const struct member *agent_view_server_by_address(const struct agent_view *view, const char *ip);

/* It lists a client agent as alive. */
bool agent_view_has_client(const struct agent_view *view);

/* True when the peers of both have a server in common, by address or id. */
bool agent_view_shares_peer(const struct agent_view *a, const struct agent_view *b);

/* The cause of an error for this status of Consul's HTTP API. */
enum err_cause agent_status_cause(long http_status);

enum { PART_TUNNEL, PART_EXEC };

/* Both ways to an agent have failed. err, one of the two, gets both messages and these parts, unless they say the same. */
int agent_errors_join(struct err *err, const struct err *by_tunnel, const struct err *by_exec);

/* The same in by_exec, which then has the tunnel's kind, and its hint if it has none. */
int agent_errors_join_after_tunnel(struct err *by_exec, const struct err *by_tunnel);

#endif
