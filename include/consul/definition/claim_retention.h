/*
 * consul/definition/claim_retention.h - keeps the PVCs of a StatefulSet that is about to be deleted.
 *
 * If persistentVolumeClaimRetentionPolicy.whenDeleted is Delete, the StatefulSet controller makes the StatefulSet the
 * owner of each PVC. Deleting the StatefulSet with orphan propagation removes that owner, but this is not sufficient. A
 * controller that has not seen the deletion yet adds the owner again, and the garbage collector then deletes the PVC.
 * The policy must therefore be Retain, and the controller must have seen it, before the StatefulSet is deleted.
 */
#ifndef CONSUL_DEFINITION_CLAIM_RETENTION_H
#define CONSUL_DEFINITION_CLAIM_RETENTION_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/run/progress.h"
#include "util/err.h"

/* Returns whether the StatefulSet's policy tells Kubernetes to delete the PVCs together with the StatefulSet. */
bool claim_retention_deletes(const cJSON *set);

/*
 * Returns whether claim_retention_retain must run before the StatefulSet is deleted. This is also true if an
 * interrupted run has already changed the policy, because the controller may not have seen that change.
 */
bool claim_retention_is_at_risk(const cJSON *set);

/*
 * Changes the policy of `set`, the cluster's StatefulSet, to Retain if necessary, and waits until the controller has
 * seen the change. Fails if the user's role, which needs get and patch on statefulsets, or an admission policy forbids
 * the change. This function blocks.
 */
int claim_retention_retain(const struct progress *progress, struct consul_cluster *cluster, const cJSON *set,
			   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Returns a copy of the StatefulSet as it was before claim_retention_retain changed it. If someone else has changed the
 * spec since then, the copy keeps the current policy. The caller owns the result.
 */
cJSON *claim_retention_original(const cJSON *set) __attribute__((warn_unused_result));

#endif
