/*
 * consul/failover/drill_json.h - drills as JSON: what `failover -o json` and `-o yaml` print. Pure.
 *
 * The schema is versioned as that of consul/health/output/json.h. A field whose value is not known is absent, if not said
 * otherwise.
 *
 * apiVersion        "kubectl-consul/v1"
 * kind              "Failover"
 * metadata          .namespace, .name (of the StatefulSet)
 * verdict, summary  as in consul/health/output/json.h, after the last drill; absent if that observation failed
 * rounds[]          one for each crash
 *   .victim         the pod whose server was crashed
 *   .led            whether it was the leader
 *   .before         the verdict before
 *   .over           all expected events have happened
 *   .inDoubt        true: the answer to the crash order was lost, and no crash shows; else absent
 *   .marks          the expected events: "down", "leader-lost", "new-leader" (both only of a leader), "restarted", "alive",
 *                   "voter", "verdict" (see consul/failover/drill.h); each .seconds since the crash (null: it did not happen), .unseen
 *                   (it happened between two observations: at the latest then), .who (the new leader; the verdict)
 *   .looks          number of observations
 *   .resolutionSeconds  the longest time between two observations: each event was at most that much earlier than .seconds
 *   .probe          with --probe only: .writes and .reads, each .tried .served .failed, .longestGapSeconds (between two that
 *                   were served), .firstError; .checked (all acknowledged writes were looked up at the end), .lost (how many
 *                   were missing; absent unless checked), .checkError, .left (prefix of keys that could not be removed)
 */
#ifndef CONSUL_FAILOVER_DRILL_JSON_H
#define CONSUL_FAILOVER_DRILL_JSON_H

#include <stdbool.h>
#include <stddef.h>

#include <cjson/cJSON.h>

#include "consul/failover/drill.h"
#include "consul/failover/kv_probe.h"
#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"

/* One crash, and how clients noticed it. */
struct drill_round {
	struct drill drill;
	bool probed;
	struct kv_probe_result probe;
};

#define DRILL_ROUND_INIT { .drill = DRILL_INIT, .probe = KV_PROBE_RESULT_INIT }
void drill_round_release(struct drill_round *round);

/* assessment: after the last drill; NULL if that observation failed. The caller owns the result. */
cJSON *drill_json(const struct cluster_state *state, const struct assessment *assessment, const struct drill_round *rounds,
		  size_t count) __attribute__((warn_unused_result));

#endif
