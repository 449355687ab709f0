/*
 * consul/run/partition_override.h - fields of the StatefulSet that a run takes from their manager, and gives back.
 *
 * updateStrategy: below a partition Kubernetes recreates a pod with its old template. So `restart` changes to OnDelete, and
 * keeps what it found in the annotation OWNER_ANNOTATION_HELD, with which any later run can finish.
 *
 * replicas: a scale makes this program their manager, and Helm 4 then fails with a conflict when it sets another number. That
 * protects the quorum while the numbers differ. When they agree, the owner gets the field back.
 *
 * RBAC: patch on statefulsets. Source: Kubernetes' documentation, "Server-Side Apply".
 */
#ifndef CONSUL_RUN_PARTITION_OVERRIDE_H
#define CONSUL_RUN_PARTITION_OVERRIDE_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "consul/observe/cluster.h"
#include "util/err.h"

/* Lifts the partition, unless that is done. ERR_CONFLICT: the newest revision is not this one any more. Blocks. */
int partition_override(const struct consul_cluster *cluster, const char *revision, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Gives back the replicas if the numbers agree, and with_strategy the updateStrategy. known: of a state with
 * OBSERVE_RELEASE. Changes no pod. Blocks.
 */
int partition_restore(const struct consul_cluster *cluster, const struct owner *known, bool with_strategy,
		      struct err *err) __attribute__((warn_unused_result));

/* ------------------------------------------------------------- pure: the next merge patch for set; NULL: none is needed */

cJSON *partition_override_patch(const cJSON *set) __attribute__((warn_unused_result));
cJSON *partition_restore_patch(const cJSON *set, const struct owner *known, bool with_strategy)
	__attribute__((warn_unused_result));

#endif
