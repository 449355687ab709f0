/*
 * consul/observe/diagnostics.h - reads the signals (consul/model/diagnostics.h) that depend on the servers' first answers. Commands
 * get them through the handle. Logs and certificates are read earlier: see src/consul/observe/logs_and_certs.h.
 *
 * A function sends nothing unless the snapshot gives a reason. It blocks until deadline_ms at the latest, and fails only when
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
#define SIGNALS_SERVERS_MAX ((size_t)15)
/* The recent log. */
#define SIGNALS_LOG_S 300
/* Writes do not commit if the commit index stands still for this long. A slow disk needs less. */
#define SIGNALS_STALL_MS ((int64_t)4000)

/* Its container runs, on a node that answers. */
bool signals_can_read(const struct server *server);

/* The server that reports itself as leader, whether the others agree or not; NULL: none does. */
const struct server *signals_leader(const struct snapshot *snapshot);

/*
 * Asks the servers again that have refused a connection because of http_max_conns_per_client: by exec, through the pod's
 * own address, for which Consul counts separately. Sets view.is_crowded.
 */
int signals_ask_crowded(struct kube_client *client, const struct access *access, struct snapshot *snapshot,
                        int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Fills view.status of the servers whose ACLs refuse to tell their state. Through tunnels, without a token. */
int signals_ask_status(struct kube_client *client, const struct access *access, struct snapshot *snapshot,
                       int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Watches the leader's commit index until it moves, if the answers do not show that writes commit. */
int signals_watch_commits(struct kube_client *client, const struct access *access, struct snapshot *snapshot,
                          int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Other datacenters and the replication of ACLs, in a secondary datacenter or if a member of the WAN pool has failed. */
int signals_ask_federation(struct kube_client *client, const struct access *access, struct snapshot *snapshot,
                           int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* The authority of the service mesh, if that is on. */
int signals_ask_mesh(struct kube_client *client, const struct access *access, struct snapshot *snapshot,
                     int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* By one exec in each container: its room, and the certificates that Kubernetes did not give. Needs a shell. */
int signals_look_inside(struct kube_client *client, const struct access *access, struct snapshot *snapshot,
                        int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- pure */

/* The leader has entries that are not committed, and no answer shows that they will be. */
bool signals_may_stall(const struct snapshot *snapshot);

/* The answers of /v1/agent/members?wan=1, /v1/acl/replication and /v1/connect/ca/roots. What is wrong goes into the errs. */
void signals_take_wan(const struct self *self, const char *text, size_t length, struct federation *federation);
void signals_take_replication(const char *text, size_t length, struct federation *federation);
void signals_take_mesh(const char *text, size_t length, int64_t now_s, struct trust *trust);

/* What the script of signals_look_inside prints before the certificates. */
void signals_take_room(const char *text, struct server_signals *signals);

#endif
