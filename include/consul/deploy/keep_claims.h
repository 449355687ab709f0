/* consul/deploy/keep_claims.h - prepares the deletion of a StatefulSet whose PVCs must survive it. */
#ifndef CONSUL_DEPLOY_KEEP_CLAIMS_H
#define CONSUL_DEPLOY_KEEP_CLAIMS_H

#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/run/progress.h"
#include "util/err.h"

/*
 * Makes the PVC retention policy of `set`, the cluster's StatefulSet, safe for a deletion with orphan propagation
 * (consul/deploy/read/claim_retention.h). Fails if the user's role or an admission policy forbids the change. This
 * function blocks.
 */
int keep_claims(const struct progress *progress, struct consul_cluster *cluster, const cJSON *set,
		int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
