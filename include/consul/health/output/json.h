/*
 * consul/health/output/json.h - a state and its assessment as JSON: what `health -o json` and `-o yaml` print. Pure.
 *
 * The schema is versioned by apiVersion. Within v1 fields are added, never renamed, removed or given another meaning.
 * A field whose value is not known is absent, unless stated otherwise. Times are RFC 3339 in UTC.
 *
 * apiVersion        "kubectl-consul/v1"
 * kind              "Health"
 * metadata          .namespace, .name (of the StatefulSet, Deployment or DaemonSet), .takenAt
 * verdict           "HEALTHY", "DEGRADED", "CRITICAL" or "UNKNOWN" (no server answered)
 * summary           one line for people, UTF-8
 * replicas          servers that the StatefulSet wants
 * workloads[]       the workloads of the servers' pods: that of metadata.name first, then the others of the same
 *                   cluster: .kind ("StatefulSet", "Deployment" or "DaemonSet") .name .replicas
 * quorum            .known; if so .voters (in the peer set that counts), .liveVoters (a server that did not answer is
 *                   dead), .quorum (voters needed), .tolerance (further failures that the cluster survives)
 * leader            name of the leader that all agree on; null when there is none
 * viewsAgree        all known member lists have the same servers, addresses and statuses
 * encryption        .gossip, .rpc, .https: "fully", "partly" (on some servers, or in one direction) or "none"; rpc is fully
 *                   encrypted if every server verifies both ends; https is that of the port on which servers are asked.
 *                   .certificateDaysLeft: of the certificate that expires first; negative after that
 * snapshots         of the schedule for snapshots: .schedule (cron's format), .suspended, .lastSavedAt; absent without one
 * servers[]         one for each pod, and for each ordinal below the replicas that has none
 *   .name .ordinal  (in the StatefulSet of metadata.name; absent for other pods)
 *   .workload       name of the workload of its pod
 *   .version        of Consul
 *   .worst          severity of the worst finding about it: "info" (also when there is none), "warning", "degraded",
 *                   "critical"
 *   .via            how it was asked: "tunnel", "exec" or "none"
 *   .kubernetes     .exists; if so .uid .phase .ready .deleting .node .ip .createdAt; of the container .restarts,
 *                   .startedAt; .reason (why the container waits or the pod ended)
 *   .gossip         .known: its member list is known; .error; .status of this server in the list that counts ("alive",
 *                   "leaving", "left", "failed", "unknown"); .seenAliveBy and .asked: in how many of how many lists
 *                   it is alive
 *   .raft           .known: its peer set is known; .source "raft" (the endpoint) or "self" (its own log); .error;
 *                   .peer and .voter: in the peer set that counts; .leader
 *   .self           .known; .error; .role ("leader", "follower", "candidate", "shutdown", "unknown"), .leaderAddress
 *                   (of the leader it follows), .term .lastLogIndex .commitIndex .appliedIndex .lastContactMs,
 *                   .lag (entries behind the leader), .gossipEncrypted .leaveOnTerminate .verifiesOutgoing
 *                   .verifiesIncoming .verifiesHostname (of RPC) .aclsEnabled
 *   .certificate    what its HTTPS port presented: .subject, .fingerprint (SHA-256, hexadecimal), .notAfter, .daysLeft
 *                   (whole days; negative when it has expired); absent if it presented none
 * members[]         the member list that counts, clients included: .name .address .port .status, .server (false for
 *                   a client), .id .version .datacenter, .pod (the server it is)
 * membersFrom       name of the server with that list
 * peers[]           the peer set that counts: .name .id .address .voter .leader .protocol .pod
 * peersFrom         name of the server with that set
 * findings[]        worst first: .code .name .severity .title .message; .server (absent: the whole cluster), .cause,
 *                   .causeIsGuess, .evidence[] (.source .text), .consequenceOf (the index of the finding that it follows from),
 *                   .command
 */
#ifndef CONSUL_HEALTH_OUTPUT_JSON_H
#define CONSUL_HEALTH_OUTPUT_JSON_H

#include <cjson/cJSON.h>

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"

#define OUTPUT_API_VERSION "kubectl-consul/v1"

/* assessment is of this state. The result is owned by the caller. */
cJSON *health_json(const struct cluster_state *state, const struct assessment *assessment)
	__attribute__((warn_unused_result));

#endif
