/*
 * consul/health/output/json.h - converts a state and its assessment to the JSON that `health -o json` and `-o yaml`
 * print. This module sends no requests.
 *
 * apiVersion identifies the version of the schema. Within v1, fields may be added, but are never renamed, removed or
 * given a different meaning. A field whose value is unknown is omitted, unless stated otherwise. Times are in RFC 3339
 * format, in UTC. The reference member list and peer set are described in consul/health/assess.h.
 *
 * The following list has only the main fields. src/consul/health/health.schema.json has the schema.
 *
 * apiVersion        "kubectl-consul/v1"
 * kind              "Health"
 * metadata          .namespace, .name (of the StatefulSet, Deployment or DaemonSet), .takenAt
 * verdict           "HEALTHY", "DEGRADED", "CRITICAL" or "UNKNOWN" (no server responded, or incomplete)
 * incomplete        Whether a request that could have changed the verdict has failed. notRead[] lists the requests.
 * summary           One human-readable line, in UTF-8.
 * changes[] recent[] Human-readable lines about recent changes and trouble (see struct assessment), if there are any.
 * replicas          The desired number of servers in the StatefulSet.
 * workloads[]       The workloads that own the cluster's server pods, starting with metadata.name. Each has
 *                   .kind ("StatefulSet", "Deployment" or "DaemonSet"), .name and .replicas.
 * quorum            .known. If it is true, also .voters (in the reference peer set), .liveVoters (see struct quorum
 *                   in consul/health/assess.h), .quorum (the voters required) and .tolerance (how many more
 *                   failures the cluster survives).
 * leader            The name of the agreed leader, or null if there is none.
 * viewsAgree        Whether all known member lists have the same servers, addresses and statuses.
 * encryption        .gossip, .rpc and .https are "fully", "partly" (on some servers, or in one direction) or "none".
 *                   rpc is "fully" if every server verifies both ends. https describes the port on which the
 *                   servers are queried. .certificateDaysLeft is for the certificate that expires first, and is
 *                   negative after it has expired.
 * snapshots         The snapshot schedule, if there is one: .schedule (in cron format), .suspended, .lastSavedAt
 * servers[]         One entry for each pod, and for each desired ordinal that has no pod.
 *   .name .ordinal  The ordinal is omitted for pods outside the StatefulSet metadata.name.
 *   .workload       The name of the workload that owns the pod.
 *   .version        The Consul version.
 *   .worst          The highest severity of the server's findings: "info" (also if there are none), "warning",
 *                   "degraded" or "critical".
 *   .via            How the server was queried: "tunnel", "exec" or "none".
 *   .kubernetes     .exists. If it is true, also .uid .phase .ready .deleting .node .ip .createdAt, the container's
 *                   .restarts and .startedAt, and .reason (why the container is waiting or the pod terminated).
 *   .gossip         .known (the server's member list was read), .error, and .status (in the reference member list:
 *                   "alive", "leaving", "left", "failed" or "unknown"). .asked is the number of member lists that
 *                   were read, and .seenAliveBy is the number of lists that show the server as alive.
 *   .raft           .known (the server's peer set was read), .source ("raft" for the endpoint, or "self" for its own
 *                   log), .error, .peer and .voter (in the reference peer set), .leader
 *   .self           .known, .error, .role ("leader", "follower", "candidate", "shutdown" or "unknown"),
 *                   .leaderAddress (the leader that it follows), .term .lastLogIndex .commitIndex .appliedIndex
 *                   .lastContactMs, .lag (entries behind the leader), .gossipEncrypted .leaveOnTerminate
 *                   .verifiesOutgoing .verifiesIncoming .verifiesHostname (for RPC) .aclsEnabled
 *   .certificate    The certificate that the HTTPS port presented, if any: .subject, .fingerprint (SHA-256, in
 *                   hexadecimal), .notAfter, .daysLeft (whole days, negative if it has expired)
 * members[]         The reference member list, including clients: .name .address .port .status, .server (false for a
 *                   client), .id .version .datacenter, .pod (the matching server pod)
 * membersFrom       The name of the server that provided the reference member list.
 * peers[]           The reference peer set: .name .id .address .voter .leader .protocol .pod
 * peersFrom         The name of the server that provided the reference peer set.
 * findings[]        The findings, most severe first: .code .name .severity .title .message, .server (omitted for the
 *                   whole cluster), .cause, .causeIsGuess, .evidence[] (.source .text), .consequenceOf (the index of
 *                   the finding that is the root cause), .command
 */
#ifndef CONSUL_HEALTH_OUTPUT_JSON_H
#define CONSUL_HEALTH_OUTPUT_JSON_H

#include <cjson/cJSON.h>

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"

#define OUTPUT_API_VERSION "kubectl-consul/v1"

/* Returns the JSON for a state and its assessment. The caller owns the result. */
cJSON *health_json(const struct cluster_state *state, const struct assessment *assessment)
	__attribute__((warn_unused_result));

#endif
