/*
 * tasks/failover/drill_json.h - converts drills to the document that `failover -o json` and `-o yaml` print. Pure.
 *
 * The schema is versioned in the same way as the schema in consul/health/output/json.h. Unless stated otherwise, a
 * field is omitted if its value is unknown.
 *
 * apiVersion        "kubectl-consul/v1"
 * kind              "Failover"
 * metadata          .namespace and .name of the StatefulSet
 * verdict, summary  the health after the last drill (consul/health/output/json.h); omitted if that observation failed
 * rounds[]          one entry for each crash
 *   .victim         the pod whose server was crashed
 *   .led            whether that server was the leader
 *   .before         the verdict before the crash
 *   .over           whether all expected events have happened
 *   .inDoubt        true if the response to the crash request was lost and no crash was observed; otherwise omitted
 *   .marks          the expected events (tasks/failover/drill.h): "down", "restarted", "alive", "voter", "verdict",
 *                   and, if the leader was crashed, "leader-lost" and "new-leader". Each event has these fields:
 *     .seconds      the time since the crash, or null if the event did not happen
 *     .unseen       true if the event was inferred from a later observation, so .seconds is an upper bound
 *     .who          the new leader for "new-leader", and the verdict for "verdict"
 *   .looks          the number of observations
 *   .resolutionSeconds  the longest time between two observations; an event happened at most that long before .seconds
 *   .probe          present only with --probe
 *     .writes, .reads  each has .tried, .served, .failed, .firstError and .longestGapSeconds, which is the longest
 *                   time between two successful requests
 *     .checked      whether all acknowledged writes were looked up at the end
 *     .lost         the number of acknowledged writes that were missing; omitted unless .checked is true
 *     .checkError   why the writes could not be looked up
 *     .left         the prefix of the keys that could not be removed
 */
#ifndef TASKS_FAILOVER_DRILL_JSON_H
#define TASKS_FAILOVER_DRILL_JSON_H

#include <stdbool.h>
#include <stddef.h>

#include <cjson/cJSON.h>

#include "tasks/failover/drill.h"
#include "tasks/failover/kv_probe.h"
#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"

/* A round consists of one crash and its effect on client requests. */
struct drill_round {
	struct drill drill;
	bool probed;
	struct kv_probe_result probe;
};

#define DRILL_ROUND_INIT { .drill = DRILL_INIT, .probe = KV_PROBE_RESULT_INIT }
void drill_round_release(struct drill_round *round);

/*
 * Returns the JSON document, which the caller owns. assessment is the health after the last drill, or NULL if that
 * observation failed.
 */
cJSON *drill_json(const struct cluster_state *state, const struct assessment *assessment, const struct drill_round *rounds,
		  size_t count) __attribute__((warn_unused_result));

#endif
