/*
 * consul/run/partition_override.h - temporarily takes over StatefulSet fields from their field manager, and returns
 * them afterward.
 *
 * updateStrategy: Kubernetes recreates a pod whose ordinal is below the partition with its old template. `restart`
 * therefore switches to OnDelete, and saves the original strategy in the annotation OWNER_ANNOTATION_HELD, so that any
 * later run can restore it.
 *
 * replicas: Scaling makes the plugin the manager of this field, and Helm 4 then fails with a conflict if it sets a
 * different number. This conflict protects the quorum, because it keeps Helm from undoing the scaling. Once the two
 * numbers agree, the tool that manages the StatefulSet becomes the field's manager again.
 *
 * Required RBAC permission: patch on statefulsets. Source: "Server-Side Apply" in the Kubernetes documentation.
 */
#ifndef CONSUL_RUN_PARTITION_OVERRIDE_H
#define CONSUL_RUN_PARTITION_OVERRIDE_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "consul/observe/cluster.h"
#include "util/err.h"

/*
 * Switches the StatefulSet to OnDelete, unless it already has that strategy. Fails with ERR_CONFLICT if `revision` is
 * no longer the latest revision. This function blocks.
 */
int partition_override(const struct consul_cluster *cluster, const char *revision, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Gives ownership of spec.replicas back to the tool that manages the StatefulSet, such as Helm. This happens only if
 * the tool's replica count equals the current count. If `with_strategy` is true, the function also restores the
 * updateStrategy. `known` describes the tool, and must come from a state observed with OBSERVE_RELEASE. This function
 * blocks. It does not change any pods.
 */
int partition_restore(const struct consul_cluster *cluster, const struct owner *known, bool with_strategy,
		      struct err *err) __attribute__((warn_unused_result));

/*
 * These functions return the merge patch that partition_override or partition_restore must send next for the
 * StatefulSet `set`, or NULL if no further patch is needed. They send no requests. The caller frees the patch.
 */
cJSON *partition_override_patch(const cJSON *set) __attribute__((warn_unused_result));
cJSON *partition_restore_patch(const cJSON *set, const struct owner *known, bool with_strategy)
	__attribute__((warn_unused_result));

#endif
