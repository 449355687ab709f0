/*
 * consul/health/assess.h - state -> verdict, findings, quorum arithmetic. Pure: no socket, clock or environment.
 */
#ifndef CONSUL_ASSESS_H
#define CONSUL_ASSESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/health/finding.h"
#include "consul/model/cluster_state.h"

/*
 * "The leader that all agree on": every server that names a leader names the same address; that server reports itself as
 * leader (or, if it does not answer, had contact in the last ten seconds); and the voters that know no leader leave the
 * others a quorum.
 *
 * The verdict follows the worst finding: degraded or critical; below that it is HEALTHY.
 *
 * HEALTHY: every replica is a live voter with a leader all agree on (warnings may be there).
 * DEGRADED: there is a leader and a quorum, but something is broken or missing.
 * CRITICAL: no quorum, no leader, or no write commits. UNKNOWN: no server answered; the exit code is that of CRITICAL.
 */
enum verdict { VERDICT_HEALTHY, VERDICT_DEGRADED, VERDICT_CRITICAL, VERDICT_UNKNOWN };

const char *verdict_name(enum verdict verdict); /* "HEALTHY" … */

/* The peer set that counts: that of the leader that all agree on, else of the server with the longest log. */
struct quorum {
	bool known;
	int64_t voters;      /* in the peer set */
	int64_t live_voters; /* whose pod runs, and which answered; in a verdict also those that the leader vouches for */
	int64_t quorum;      /* voters / 2 + 1 */
	int64_t tolerance;   /* further failures that the cluster survives: live and healthy voters - quorum */
};

/* One server with its planes joined: a row of the table. Strings are borrowed from the state. */
struct server_status {
	const struct server *server;
	enum member_status member;   /* in the member list that counts */
	bool peer;                   /* in the peer set that counts */
	bool voter;
	const char *reserve;         /* Consul Enterprise: why it does not vote on purpose: "a read replica"; else NULL */
	bool leader;
	bool lag_known;
	uint64_t lag;                /* log entries behind the leader */
	int64_t seen_alive_by;       /* how many member lists have it as alive */
	int64_t asked;               /* how many member lists there are */
	const char *version;         /* NULL: unknown */
	enum severity worst;         /* of its findings; SEVERITY_INFO when none */
	const struct member *member_entry; /* in the list of assessment->members_of; NULL: not there */
	const struct peer *peer_entry;     /* in the list of assessment->peers_of; NULL: not there */
};

struct assessment {
	enum verdict verdict;
	struct quorum quorum;
	const struct server *leader;   /* NULL: none, or not one of the state's servers */
	char *leader_name;             /* pod, else node name, else address; NULL: no leader all agree on */
	const struct server *members_of; /* whose member list counts: the leader, else the longest log; NULL: none */
	const struct server *peers_of;   /* whose peer set counts; NULL: none */
	struct server_status *servers; /* same order as state->servers */
	size_t server_count;
	struct findings findings;
	bool views_agree;              /* every answered member list has the same members and statuses */
	char *summary;                 /* "3/3 voters · leader consul-0 · tolerates 1 failure" with " · " as separator */
	char *clients;                 /* "agents 0/3 ready · injector 1/1"; NULL if the installation has only servers */
};

#define ASSESSMENT_INIT { 0 }

/* state must outlive the assessment. Never fails. */
void assess(const struct cluster_state *state, struct assessment *ret_assessment);
void assessment_release(struct assessment *assessment);

#endif
