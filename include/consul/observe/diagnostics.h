/*
 * consul/observe/diagnostics.h - reads the diagnostics (consul/model/diagnostics.h) that depend on the servers' first
 * answers. Commands get them through cluster_observe. Logs and certificates are read earlier: see
 * src/consul/observe/logs.h and certificates.h.
 *
 * A function sends nothing unless the state gives a reason. It blocks until deadline_ms at the latest, and fails only when
 * interrupted.
 */
#ifndef CONSUL_OBSERVE_DIAGNOSTICS_H
#define CONSUL_OBSERVE_DIAGNOSTICS_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

/* Logs and room are read of this many servers. */
#define DIAGNOSTICS_SERVERS_MAX ((size_t)15)
/* The recent log. */
#define DIAGNOSTICS_LOG_S 300
/* Writes do not commit if the commit index stands still for this long. A slow disk needs less. */
#define DIAGNOSTICS_STALL_MS ((int64_t)4000)

/* Its container runs, on a node that answers. */
bool diagnostics_can_read(const struct server *server);

/*
 * Asks the servers again that have refused a connection because of http_max_conns_per_client: by exec, through the pod's
 * own address, for which Consul counts separately. Sets view.at_connection_limit.
 */
int diagnostics_ask_connection_limit(struct kube_client *client, const struct access *access, struct cluster_state *state,
				     int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Fills view.status of the servers whose ACLs refuse to tell their state. Through tunnels, without a token. */
int diagnostics_ask_status(struct kube_client *client, const struct access *access, struct cluster_state *state,
			   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Watches the leader's commit index until it moves, if the answers do not show that writes commit. */
int diagnostics_watch_commits(struct kube_client *client, const struct access *access, struct cluster_state *state,
			      int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Watches the voters that are behind until their logs grow. Sets diagnostics.stores_nothing. */
int diagnostics_watch_stores(struct kube_client *client, const struct access *access, struct cluster_state *state,
			     int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Other datacenters and the replication of ACLs, in a secondary datacenter or if a member of the WAN pool has failed. */
int diagnostics_ask_federation(struct kube_client *client, const struct access *access, struct cluster_state *state,
			       int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* By one exec in each container: its room, its CPU limit, and the certificates that Kubernetes did not give. Needs a shell. */
int diagnostics_read_usage(struct kube_client *client, const struct access *access, struct cluster_state *state,
			   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- pure */

/* The leader has entries that are not committed, and no answer shows that they will be. */
bool diagnostics_may_stall(const struct cluster_state *state);

/* A voter that follows a leader, and lacks entries that a server reports as committed. */
bool diagnostics_is_behind(const struct cluster_state *state, const struct server *server);

/* The answers of /v1/agent/members?wan=1, /v1/acl/replication and /v1/connect/ca/roots. What is wrong goes into the errs. */
void diagnostics_take_wan(const struct agent_view *view, const char *text, size_t length, struct federation *federation);
void diagnostics_take_replication(const char *text, size_t length, struct federation *federation);
void diagnostics_take_mesh(const char *text, size_t length, int64_t now_s, struct certificates *certs);

/* diagnostics_take_mesh of the leader's view.mesh, if the service mesh is on. */
void diagnostics_take_leaders_mesh(struct cluster_state *state);

/* What the script of diagnostics_read_usage prints before the certificates. */
void diagnostics_take_usage(const char *text, struct server_diagnostics *diagnostics);
void diagnostics_take_connections(const char *text, int64_t port, struct server_diagnostics *diagnostics);

#endif
