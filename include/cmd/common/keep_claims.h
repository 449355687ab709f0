/* cmd/common/keep_claims.h - prepares the deletion of a StatefulSet whose PVCs must survive it. */
#ifndef CMD_COMMON_KEEP_CLAIMS_H
#define CMD_COMMON_KEEP_CLAIMS_H

#include <stdint.h>

#include <cjson/cJSON.h>

#include "cmd/cmd.h"
#include "util/err.h"

struct consul_cluster;

/*
 * Makes the PVC retention policy of `set`, the cluster's StatefulSet, safe for a deletion with orphan propagation
 * (consul/deploy/read/claim_retention.h). Fails if the user's role or an admission policy forbids the change. This
 * function blocks.
 */
int keep_claims(const struct cmd_context *context, struct consul_cluster *cluster, const cJSON *set,
		int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
