/*
 * consul/observe/diagnostics/diagnostics.h - reads the diagnostics (consul/model/diagnostics.h) that depend on the
 * servers' first responses. Commands get these diagnostics through cluster_observe. Logs and certificates are read
 * earlier, in src/consul/observe/diagnostics/logs.h and certificates.h.
 *
 * Each function sends requests only if the state shows that they are needed. Each function blocks until deadline_ms at
 * the latest, and fails only when interrupted.
 */
#ifndef CONSUL_OBSERVE_DIAGNOSTICS_H
#define CONSUL_OBSERVE_DIAGNOSTICS_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

/* Recent logs and resource usage are read from at most this many servers. */
#define DIAGNOSTICS_SERVERS_MAX ((size_t)15)
/* The diagnostics read this many seconds from the end of each log. */
#define DIAGNOSTICS_LOG_S 300
/*
 * Writes are considered stalled if the commit index does not advance for this long. Even with a slow disk, a commit
 * takes less time.
 */
#define DIAGNOSTICS_STALL_MS ((int64_t)4000)

/* Returns whether the server's container is running on a reachable node. */
bool diagnostics_can_read(const struct server *server);

/*
 * Retries the servers that refused a connection because of http_max_conns_per_client. The retry uses exec and the pod's
 * own IP address, which Consul counts as a separate client. Sets view.at_connection_limit.
 */
int diagnostics_ask_connection_limit(struct kube_client *client, const struct access *access, struct cluster_state *state,
				     int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Fills view.status for the servers whose ACLs deny access to their state. The requests use tunnels and send no token.
 */
int diagnostics_ask_status(struct kube_client *client, const struct access *access, struct cluster_state *state,
			   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Checks whether writes are stalled. If the leader has uncommitted entries and no response shows that they will be
 * committed, polls the leader's commit index until it advances or DIAGNOSTICS_STALL_MS has passed.
 */
int diagnostics_watch_commits(struct kube_client *client, const struct access *access, struct cluster_state *state,
			      int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Polls the voters that are behind until their Raft logs grow. Sets diagnostics.stores_nothing for a voter whose log
 * does not grow.
 */
int diagnostics_watch_stores(struct kube_client *client, const struct access *access, struct cluster_state *state,
			     int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Reads the state of ACL replication. This is done only in a secondary datacenter. */
int diagnostics_ask_replication(struct kube_client *client, const struct access *access, struct cluster_state *state,
			       int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Reads each container's disk and memory usage, its CPU throttling, and the certificates that could not be read from
 * Kubernetes objects. Uses one exec session for each container, and requires a shell.
 */
int diagnostics_read_usage(struct kube_client *client, const struct access *access, struct cluster_state *state,
			   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- pure */

/*
 * Returns whether writes may be stalled. This is the case if the leader has uncommitted entries, no voter reports a
 * higher commit index than the leader, and no majority of voters is known to have stored an uncommitted entry.
 */
bool diagnostics_may_stall(const struct cluster_state *state);

/*
 * Returns whether the server is a voter that follows a leader, but is missing entries that another server reports as
 * committed.
 */
bool diagnostics_is_behind(const struct cluster_state *state, const struct server *server);

/*
 * diagnostics_take_replication parses the response to /v1/acl/replication. diagnostics_take_mesh parses the response to
 * /v1/connect/ca/roots. Each function stores its errors in the err fields of its result.
 */
void diagnostics_take_replication(const char *text, size_t length, struct acl_replication *replication);
void diagnostics_take_mesh(const char *text, size_t length, int64_t now_s, struct certificates *certs);

/* Returns whether the server probably has the service mesh enabled, according to its pod spec. */
bool diagnostics_expects_mesh(const struct cluster_state *state, const struct server *server);

/* Passes the leader's view.mesh to diagnostics_take_mesh if the service mesh is enabled. */
void diagnostics_take_leaders_mesh(struct cluster_state *state);

/* These functions parse the output that the script of diagnostics_read_usage prints before the certificates. */
void diagnostics_take_usage(const char *text, struct server_diagnostics *diagnostics);
void diagnostics_take_connections(const char *text, int64_t port, struct server_diagnostics *diagnostics);

#endif
