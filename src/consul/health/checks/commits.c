/*
 * These checks determine whether a cluster that has a leader works correctly: whether writes commit, and whether the
 * leader is stable.
 */
#include "consul/health/diagnosis.h"

#include <inttypes.h>

#include "consul/health/remedies/remedy.h"
#include "consul/health/conditions.h"
#include "consul/model/logs/log_patterns.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"

/*
 * This many elections in the recent log indicate an unstable leader. One or two may be caused by a brief problem on a
 * node.
 */
#define ELECTIONS_MIN 3
/*
 * A server that returns after a network partition causes several elections within seconds, and then no more. A series
 * of elections is therefore considered over when the leader has been stable for longer than the series lasted, and for
 * longer than this minimum.
 */
#define CALM_MIN_S 60

/* -------------------------------------------------------------------------------------------- commits */

static bool has_failing_storage(const struct cluster_state *state, const struct server *server)
{
	(void)state;
	return server->diagnostics.log.of[LOG_ERROR_STORAGE].count > 0;
}

static void explain_stall(const struct diagnosis *diagnosis, struct finding *finding)
{
	_cleanup_group_ struct group full = GROUP_INIT, failing = GROUP_INIT;

	condition_group(diagnosis, condition_is_full, &full);
	condition_group(diagnosis, has_failing_storage, &failing);
	remedy_errors(finding);
	if (full.count > 0) {
		finding_explain(finding, CURE_VOLUME_FULL, "the data volume%s of %s %s full", PLURAL(full.count),
		                group_names(&full), full.count == 1 ? "is" : "are");
		remedy_volumes(diagnosis, &full, finding);
	} else if (failing.count > 0) {
		finding_explain(finding, CURE_DISK_FAILS, "%s: %s", group_names(&failing),
		                failing.infos[0]->server->diagnostics.log.of[LOG_ERROR_STORAGE].sign->cause);
	} else {
		finding_suspect(
		    finding, CURE_DISKS_STUCK,
		    "too few voters can store the leader's log entries, because their disks are full, broken or stuck");
	}
}

static void check_stalled(struct diagnosis *diagnosis)
{
	const struct server *leader = diagnosis->assessment->leader;
	uint64_t waiting;

	if (!diagnosis_is_stalled(diagnosis))
		return;
	waiting = leader->view.self.last_log_index - leader->view.self.commit_index;
	explain_stall(diagnosis, diagnosis_add(diagnosis, FINDING_WRITES_STALLED, NULL,
	                                       "writes do not commit: %" PRIu64
	                                       " log entr%s on %s, and none was committed in %" PRId64 " s",
	                                       waiting, waiting == 1 ? "y waits" : "ies wait", leader->name,
	                                       diagnosis->state->diagnostics.stall.watched_ms / 1000));
}

/* ------------------------------------------------------------------------------------------ stability */

/*
 * Returns whether this server stepped down as leader because a non-voter had a newer Raft term. A newer term on a voter
 * is ignored, because it can be a result of the leadership change instead of its cause. For example, if a leader
 * stalls, the voters start a new election, and the old leader later sees their newer term.
 */
static bool has_met_newer_term(const struct cluster_state *state, const struct server *server)
{
	const struct recent_log *log = &server->diagnostics.log;

	ARRAY_FOR_EACH (group, log->groups, log->group_count)
		if (group->settled.count > 0 && group->settled.last_at >= condition_elections(state)->first_at &&
		    log_pattern_find(LOG_ROLE_DEPOSED_BY_NONVOTER, group->words))
			return true;
	return false;
}

static void explain_elections(const struct diagnosis *diagnosis, struct finding *finding)
{
	_cleanup_group_ struct group full = GROUP_INIT, deposed = GROUP_INIT;

	condition_group(diagnosis, condition_is_full, &full);
	condition_group(diagnosis, has_met_newer_term, &deposed);
	remedy_errors(finding);
	if (full.count > 0) {
		finding_explain(
		    finding, CURE_VOLUME_FULL,
		    "a server's data volume is full, and a leader that cannot write to its volume steps down");
	} else if (deposed.count > 0) {
		finding_guess(finding,
		              "a server rejoined as a non-voter with a newer Raft term, which made %s step down; the "
		              "elections will stop when the rejoined server becomes a voter again",
		              group_names(&deposed));
		remedy_health("--wait", finding);
	} else {
		finding_suspect(finding, CURE_SLOW_LEADER,
		                "the leader is short of CPU, or its disk or network is slow; no server restart "
		                "explains these elections");
	}
}

static void check_elections(struct diagnosis *diagnosis)
{
	const struct log_error_count *elections = condition_elections(diagnosis->state);
	_cleanup_free_ char *span = NULL, *last = NULL;
	struct finding *finding;
	int64_t now_s, calm_s;

	if (!elections || elections->count < ELECTIONS_MIN)
		return;
	now_s = diagnosis->state->taken_at > elections->last_at ? diagnosis->state->taken_at : elections->last_at;
	calm_s = now_s - elections->last_at;
	if (calm_s > CALM_MIN_S && calm_s > elections->last_at - elections->first_at)
		return;
	span = clock_format_age(now_s - elections->first_at);
	last = clock_format_age(calm_s);
	finding = diagnosis_add(diagnosis, FINDING_LEADER_UNSTABLE, NULL,
	                        "%" PRId64 " elections in %s, the last one %s ago", elections->count, span, last);
	explain_elections(diagnosis, finding);
}

static void check_repeated_errors(struct diagnosis *diagnosis)
{
	condition_report(diagnosis, LOG_ERROR_GOSSIP, FINDING_GOSSIP_ERRORS, "gossip has repeated errors on");
	condition_report(diagnosis, LOG_ERROR_TLS, FINDING_TLS_ERRORS, "TLS connections fail on");
}

const struct diagnosis_check commit_checks[] = {
	{ .cluster = check_stalled },
	{ .cluster = check_elections },
	{ .cluster = check_repeated_errors },
	{ 0 },
};
