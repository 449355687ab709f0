/*
 * consul/model/agent_view.h - defines the view, which is what one server reports: the gossip members, the Raft peers
 * and its own state. The view is plain data.
 *
 * consul/agent/decode.h fills in the view from the agent's HTTP responses or from the output of the CLI, so other code
 * does not need to know which was used. If one of the three parts (members, peers, self) is unknown, that part's err
 * field contains the reason.
 */
#ifndef CONSUL_MODEL_AGENT_VIEW_H
#define CONSUL_MODEL_AGENT_VIEW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/model/tls/certificate.h"
#include "util/err.h"
#include "util/str.h"

enum member_status { MEMBER_UNKNOWN, MEMBER_ALIVE, MEMBER_LEAVING, MEMBER_LEFT, MEMBER_FAILED };

struct member {
	char *name;
	char *address;      /* The IP address without the port, such as "10.244.0.7". */
	int64_t port;       /* The Serf port, or 0 if unknown. */
	enum member_status status;
	bool is_server;
	char *id;           /* The node ID, or NULL if the output does not contain it. */
	char *version;      /* "1.8.7" */
	char *datacenter;
	int64_t protocol;   /* 0 when unknown */
	int64_t expect;     /* bootstrap_expect; 0 when unknown */
	bool read_replica;  /* A Consul Enterprise server that replicates the data but never votes. */
};

struct peer {
	char *name;         /* The node name, or NULL if Consul reports "(unknown)". */
	char *id;
	char *address;      /* "10.244.0.7:8300" */
	bool leader;
	bool voter;
	int64_t protocol;   /* The Raft protocol version, or 0 if unknown. */
};

enum raft_role { RAFT_UNKNOWN, RAFT_LEADER, RAFT_FOLLOWER, RAFT_CANDIDATE, RAFT_SHUTDOWN };

/* The TLS ports are RPC, HTTPS and gRPC, in this order. Each port may have its own certificates. */
enum { TLS_PORTS = 3 };

/*
 * This struct holds the addresses on which the agent listens, and the addresses that it joins. Addresses have the form
 * "10.244.0.7:8300". An empty field is unknown.
 */
struct agent_network {
	char *rpc_address; /* This and gossip_address are the advertised addresses. */
	char *gossip_address;
	struct strv listens;    /* the TCP addresses of HTTP, HTTPS, gRPC and DNS */
	char *dns_address;      /* A DNS address that a tunnel can reach, or NULL. */
	char *dns_domain;       /* "consul." */
	struct strv retry_join;
};

/* This struct holds what the agent reports about itself in /v1/agent/self or `consul info`. */
struct self {
	char *name;            /* The node name, or NULL if unknown, as with `consul info`. */
	char *id;              /* NULL if unknown. */
	char *datacenter;      /* NULL if unknown. */
	char *version;         /* For example "1.8.7", or NULL if unknown. */
	bool is_server;
	enum raft_role role;
	char *leader_address;  /* For example "10.244.0.7:8300", or NULL if the agent knows no leader. */
	uint64_t term;         /* The Raft term. An isolated server increases it with each failed election. */
	uint64_t last_log_index; /* The index of the last entry in the server's log or snapshot. */
	uint64_t last_log_term;  /* The term of that entry, or 0 if it is unknown or there is no entry. */
	uint64_t commit_index;
	uint64_t applied_index;
	int64_t last_contact_ms; /* The time since contact with the leader. 0 on the leader, and -1 if never or unknown. */
	uint64_t queued_queries; /* Unsent gossip queries (consul/agent/gossip_backlog.h), or 0 if unknown. */
	bool gossip_encrypted;
	bool gossip_known;     /* True if gossip_encrypted is valid. */
	int64_t leave_on_terminate; /* This and the next five fields are 1 (yes), 0 (no) or -1 (unknown). */
	int64_t verifies_outgoing;  /* The agent connects to servers with TLS, and verifies them. */
	int64_t verifies_incoming;  /* The agent accepts RPC only over TLS, with a certificate signed by the CA. */
	int64_t verifies_hostname;  /* The agent also checks the host name in a server's certificate. */
	int64_t acls_enabled;
	int64_t acls_allow;         /* The default ACL policy is "allow", even for requests without a token. */
	char *data_dir;        /* For example "/consul/data", or NULL if unknown, as with `consul info`. */
	int64_t https_port;    /* 0 if HTTPS is disabled or the port is unknown. */
	char *cert_files[TLS_PORTS]; /* Paths in the container. NULL if unset or unknown. */
	char *ca_files[TLS_PORTS];   /* Like cert_files, but each path may be a file or a directory. */
	bool has_mesh;               /* The service mesh, which has its own CA, is enabled. */
	bool has_peering;            /* Cluster peering is enabled, which is the default since Consul 1.14. */
	/* Prometheus metrics are enabled, and their names start with "consul_" and omit the host name. */
	bool has_metrics;
	int64_t connections_max;     /* http_max_conns_per_client, or 0 if unlimited or unknown. */
	char *primary_datacenter;    /* NULL if unknown. */
	int64_t datacenters;         /* The number of known datacenters, including unreachable ones. */
	int64_t event_time;          /* Gossip's event clock. It starts at 1, and each new leader or user event adds 1. */
	struct agent_network network;
	bool started_without_ca;     /* The server's gossip tags show that it had no CA for RPC when it started. */
	/* DebugConfig, or NULL if it is unknown or the cluster is very large. A reload replaces it with the files' values. */
	cJSON *loaded;
};

#define SELF_INIT                                                                                                      \
	{ .last_contact_ms = -1, .leave_on_terminate = -1, .verifies_outgoing = -1, .verifies_incoming = -1,           \
	  .verifies_hostname = -1, .acls_enabled = -1, .acls_allow = -1 }

/* This struct holds the state of one server as autopilot reports it. The struct owns its strings. */
struct autopilot_server {
	char *id;
	/* "voter", or in Consul Enterprise "read-replica", "zone-voter", "zone-standby" or "zone-extra-voter". */
	char *type;
	bool healthy;         /* The server is alive, in contact with the leader, and not lagging. */
	int64_t stable_since; /* When healthy last changed, in wall-clock seconds, or 0 if unknown. */
};

/*
 * This struct holds the leader's autopilot state. It is available only from Consul 1.10 on, and only through a tunnel.
 */
struct autopilot_view {
	bool known;
	struct autopilot_server *servers;
	size_t server_count;
	struct err err; /* Why the query failed, if it was sent. */
};

/* This struct holds a response that is read only through a tunnel, and that another module decodes. */
struct kept_response {
	bool known;
	char *json;
	struct err err; /* Why the query failed, if it was sent. */
};

/*
 * This struct holds the responses to /v1/status/leader and /v1/status/peers, which every agent serves without a token.
 */
struct status_view {
	bool known;           /* The responses were read. They are requested only if ACLs deny /v1/agent/self. */
	char *leader_address; /* NULL if the agent knows no leader. */
	struct strv peers;    /* Addresses such as "10.244.0.7:8300", including non-voters. Empty if the server has no data. */
};

/* This is the transport that was used to query the server. */
enum agent_via { VIA_NONE, VIA_TUNNEL, VIA_EXEC };

/*
 * The peers come either from the Raft endpoint, or from latest_configuration in the agent's own state, which is
 * available without a leader.
 */
enum peers_source { PEERS_NONE, PEERS_RAFT, PEERS_SELF };

struct agent_view {
	enum agent_via via;

	bool is_other_agent;      /* A client agent responded instead of the server, and its responses were discarded. */
	bool at_connection_limit; /* The agent rejects loopback connections because of http_max_conns_per_client. */

	bool members_known;
	struct member *members;
	size_t member_count;
	size_t *members_shared; /* The list's reference count (agent_view_share), or NULL if it is not shared. */
	struct err members_err;

	bool peers_known;
	enum peers_source peers_source;
	struct peer *peers;
	size_t peer_count;
	size_t *peers_shared;   /* The reference count of peers, like members_shared. */
	struct err peers_err; /* The Raft endpoint's error. It may be set even if the peers are known from self. */

	bool self_known;
	struct self self;
	struct err self_err;

	struct autopilot_view autopilot; /* Known only for the leader. */
	struct kept_response mesh;       /* The root CAs of the service mesh. Used only for the leader. */
	struct kept_response peerings;   /* Used only for the leader. */
	struct kept_response wan;        /* The members of the WAN gossip pool. */
	struct status_view status;       /* Ignored by agent_view_answered. */

	struct certificate certificate; /* The certificate that the server's HTTPS port presented, if any. */
	bool certificate_beside;        /* The certificate came from a separate handshake, because the queries did not use TLS. */
};

#define AGENT_VIEW_INIT { .self = SELF_INIT, .certificate = CERTIFICATE_INIT }

void member_release(struct member *member);
void peer_release(struct peer *peer);
void self_release(struct self *self);
void autopilot_view_release(struct autopilot_view *autopilot);

/*
 * Stores `index` and `term` as the server's last Raft entry, if `index` is higher than the stored index. Consul reports
 * one index for the log and one for the latest Raft snapshot, each 0 if there is none. The higher one is the last
 * entry, because log compaction removes entries that a snapshot contains.
 */
void self_take_last(struct self *self, uint64_t index, uint64_t term);
void agent_view_release(struct agent_view *view);

/* These functions clear the members or the peers and mark them as unknown. The corresponding err field is kept. */
void agent_view_clear_members(struct agent_view *view);
void agent_view_clear_peers(struct agent_view *view);

/*
 * Sorts the members of both views by name and address. If the two member lists or the two peer lists are equal, the
 * views then share a single copy of that list. This saves memory in large clusters.
 */
void agent_view_share(struct agent_view *view, struct agent_view *with);

/*
 * These functions replace the members or the peers of `view` with the corresponding list of the view `of`. That list
 * must be known. Both views then share the list. A member list is sorted before it is shared.
 */
void agent_view_use_members(struct agent_view *view, struct agent_view *of);
void agent_view_use_peers(struct agent_view *view, struct agent_view *of);

/* Replaces the peers of view with the peers of the view `from`, which is left without peers. */
void agent_view_move_peers(struct agent_view *view, struct agent_view *from, enum peers_source source);

/* Returns true if the server responded, that is, if at least one of self, members and peers is known. */
bool agent_view_answered(const struct agent_view *view);

/* Returns true if the agent belongs to a secondary datacenter of a WAN federation. */
bool self_is_secondary(const struct self *self);

/* Returns true if the server reports that it has no Raft data. */
bool agent_view_is_empty(const struct agent_view *view);

/* Returns the first error that is set among self_err, members_err and peers_err, or NULL. */
const struct err *agent_view_first_err(const struct agent_view *view);

/*
 * These functions return static names. Statuses and roles are spelled as Consul prints them, such as "alive" and
 * "leader".
 */
const char *member_status_name(enum member_status status);
const char *raft_role_name(enum raft_role role);
const char *agent_via_name(enum agent_via via);           /* "tunnel", "exec", "none" */
const char *peers_source_name(enum peers_source source); /* "raft", "self", "none" */

/* These functions return the member or peer with the given IP address or name, or NULL if there is none. */
const struct member *agent_view_member_by_address(const struct agent_view *view, const char *ip);
const struct member *agent_view_member_by_name(const struct agent_view *view, const char *name);
const struct peer *agent_view_peer_by_ip(const struct agent_view *view, const char *ip);

/*
 * Returns the server with this address, preferring a server that is alive, or NULL. Client agents are skipped, because
 * a client agent and a server on one node can have the same address.
 */
const struct member *agent_view_server_by_address(const struct agent_view *view, const char *ip);

/* Returns true if the member list contains a client agent that is alive. */
bool agent_view_has_client(const struct agent_view *view);

/* Returns true if the two peer lists have a server in common, compared by address or ID. */
bool agent_view_shares_peer(const struct agent_view *a, const struct agent_view *b);

/* Returns the error cause that corresponds to a status code of Consul's HTTP API. */
enum err_cause agent_status_cause(long http_status);

enum { PART_TUNNEL, PART_EXEC };

/*
 * Combines the two errors after both the tunnel and exec have failed. err must point to the same struct as by_tunnel or
 * by_exec. The function stores both messages in err, and keeps the two errors as its parts (PART_TUNNEL, PART_EXEC). If
 * the messages are equal, err is left unchanged. Returns -1.
 */
int agent_errors_join(struct err *err, const struct err *by_tunnel, const struct err *by_exec);

/*
 * Calls agent_errors_join, and stores the combined error in by_exec. The combined error has the kind of the tunnel's
 * error. It also gets the tunnel's hint if exec provided no hint.
 */
int agent_errors_join_after_tunnel(struct err *by_exec, const struct err *by_tunnel);

#endif
