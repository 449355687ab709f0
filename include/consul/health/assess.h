/*
 * consul/health/assess.h - computes the verdict, the findings and the quorum figures for a cluster state. This module
 * uses no socket, clock or environment variable.
 */
#ifndef CONSUL_ASSESS_H
#define CONSUL_ASSESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/health/finding.h"
#include "consul/model/cluster_state.h"

/*
 * The verdict is DEGRADED or CRITICAL if the worst finding has that severity. Less severe findings leave it HEALTHY.
 *
 * HEALTHY: Every replica is a live voter, and there is an agreed leader. There may be warnings.
 * INCOMPLETE: No fault was found, but a request that could have revealed one has failed, or the state of a server
 *   is hidden by a missing permission. Its name is "UNKNOWN", and its exit code is the same as for DEGRADED.
 * DEGRADED: There is a leader and a quorum, but something is broken or missing.
 * CRITICAL: There is no quorum or no leader, or writes do not commit.
 * UNKNOWN: No server responded. The exit code is the same as for CRITICAL.
 *
 * The cluster has an "agreed leader" if three conditions hold. First, every server that reports a leader reports the
 * same address. Second, the server at that address reports itself as the leader or, if it does not respond, had contact
 * with a follower in the last ten seconds. Third, the voters still form a quorum without the voters that know of no
 * leader.
 */
enum verdict { VERDICT_HEALTHY, VERDICT_INCOMPLETE, VERDICT_DEGRADED, VERDICT_CRITICAL, VERDICT_UNKNOWN };

const char *verdict_name(enum verdict verdict); /* "HEALTHY" … */

/*
 * The quorum figures are computed from the reference peer set. That is the peer set of the agreed leader or, without
 * such a leader, the peer set of the server with the longest Raft log.
 */
struct quorum {
	bool known;
	int64_t voters;      /* The number of voters in the peer set. */
	/*
	 * The number of voters that have a running pod and responded to the plugin. When `health` computes its verdict,
	 * it also counts voters that could not be queried but that the leader reports as healthy.
	 */
	int64_t live_voters;
	int64_t quorum;      /* The number of voters required: voters / 2 + 1. */
	int64_t tolerance;   /* How many more failures the cluster survives: the live and healthy voters minus the quorum. */
};

/*
 * The combined Kubernetes, gossip and Raft status of one server, which is one row of the health table. The strings are
 * borrowed from the state.
 */
struct server_status {
	const struct server *server;
	enum member_status member;   /* The status in the reference member list (see members_of). */
	bool peer;                   /* Whether the server is a Raft peer according to assessment->peers_of. */
	bool voter;
	/* Why the server is a non-voter by design in Consul Enterprise, such as "a read replica". Otherwise NULL. */
	const char *reserve;
	bool leader;
	bool lag_known;
	uint64_t lag;                /* The number of log entries that the server is behind the leader. */
	int64_t seen_alive_by;       /* The number of member lists that show the server as alive. */
	int64_t asked;               /* The number of member lists that were read. */
	const char *version;         /* The Consul version, or NULL if it is unknown. */
	enum severity worst;         /* The highest severity of the server's findings, or SEVERITY_INFO if it has none. */
	const struct member *member_entry; /* The entry in the member list of assessment->members_of, or NULL. */
	const struct peer *peer_entry;     /* The entry in the peer set of assessment->peers_of, or NULL. */
};

struct assessment {
	enum verdict verdict;
	struct quorum quorum;
	const struct server *leader;   /* The leader, or NULL if there is none or it is not one of the state's servers. */
	/*
	 * The leader's pod name. If that is unknown, its node name, or else its address. NULL if the servers do not
	 * agree on a leader.
	 */
	char *leader_name;
	/* The source of the reference member list: the leader, or else the server with the longest log. May be NULL. */
	const struct server *members_of;
	const struct server *peers_of;   /* The source of the reference peer set, or NULL. */
	struct server_status *servers; /* The servers, in the same order as state->servers. */
	size_t server_count;
	struct findings findings;
	struct gaps gaps;      /* Everything that was not read. */
	enum gap_effect hidden; /* The worst problem that a failed request could hide. If any, the result is incomplete. */
	/* Whether all member lists that were read have the same servers, addresses and statuses. */
	bool views_agree;
	/* A status line, for example "3/3 voters · leader consul-0 · tolerates 1 failure". The separator is " · ". */
	char *summary;
	/*
	 * A summary of the clients, such as "agents 0/3 ready · injector 1/1". NULL if the installation has only
	 * servers.
	 */
	char *clients;
	struct strv changes; /* The current or recent changes to servers that are not healthy, and to unready clients. */
	struct strv recent;  /* Recent trouble that the plugin did not cause, with the most important first. */
};

#define ASSESSMENT_INIT { 0 }

/* Assesses the state and fills ret_assessment. The state must outlive the assessment. This function never fails. */
void assess(const struct cluster_state *state, struct assessment *ret_assessment);
void assessment_release(struct assessment *assessment);

/*
 * Adds the foreign IP addresses at which gossip has seen a server's name. A server's previous pod can also have had such
 * an address. With only_recurring, adds only the addresses for which the servers keep logging a conflict.
 */
void namesakes_list_addresses(const struct cluster_state *state, bool only_recurring, struct strv *addresses);

#endif
