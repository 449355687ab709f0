/*
 * consul/manifest/merge.h - preserves the fields that users and other tools have set when deploy applies an object.
 * Pure.
 *
 * Without this merge, an apply would remove the fields that `deploy -f` has set, because they have the same field
 * manager. The apply would also fail with a conflict if `kubectl edit` has changed a value. Each field is therefore
 * compared in three versions of the object:
 *   before   the object rendered from the cluster's current settings
 *   wanted   the object rendered from the requested settings
 *   live     the object in the cluster
 * If a field is equal in before and wanted, no change was requested, so the field keeps its live value. If a field is
 * in neither version, someone else added it, and it is also kept. All other fields get the value in wanted. Overwriting
 * a value that a user or another tool has set is called a loss, and the user must confirm it.
 *
 * As a result, if a later release changes a default, running clusters keep the old default and no server restarts. To
 * change running clusters, that release must render before with the old default, as is done for the names of settings
 * (enum manifest_names).
 *
 * metadata.managedFields records who has set each field (Kubernetes' documentation, "Server-Side Apply"). A live object
 * without managedFields is replaced by wanted.
 */
#ifndef CONSUL_MANIFEST_MERGE_H
#define CONSUL_MANIFEST_MERGE_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "util/str.h"

struct merge {
	const cJSON *before;
	/*
	 * This is the object `wanted` as it would be rendered without the values that the user passed to the current
	 * command. A field that differs between `plain` and `wanted` was set by those values, so it overrides the live
	 * field. NULL if no values were passed.
	 */
	const cJSON *plain;
	bool overwrites;    /* if true, wanted overrides every live value; fields that others added are still kept */

	/* The remaining members are results, which accumulate over several objects. */
	/* The overwritten values, as in "statefulset.apps/consul: spec.template.spec.nodeSelector.disktype \"nvme\"" */
	struct strv *losses;
	struct strv *kept;   /* the kept fields that differ from wanted, in the same format; may be NULL */
	bool takes_over;     /* true if a changed field has another field manager, so the apply must be forced */
};

/*
 * Merges the fields that users and other tools have set in `live` into `wanted`. Returns the object to apply, which the
 * caller frees. resource is the object's name in the entries of merge->losses.
 */
cJSON *merge_user_fields(struct merge *merge, const char *resource, const cJSON *wanted, const cJSON *live)
	__attribute__((warn_unused_result));

/*
 * Predicts the result of applying the object `wanted` over the object `live`, for users who have no permission for a
 * server-side dry run. `live` is NULL if the object does not exist. The caller frees the result. The prediction does
 * not include new defaults or changes by admission controllers, and never removes a field from an item of a list that
 * has no merge keys.
 */
cJSON *merge_predict(const cJSON *wanted, const cJSON *live) __attribute__((warn_unused_result));

/*
 * Returns a new object with the fields of the object `live` that other field managers have set, or NULL if there are no
 * such fields.
 */
cJSON *merge_part_of_others(const cJSON *live) __attribute__((warn_unused_result));

/* Returns true if applying the StatefulSet `set` over the StatefulSet `live` would make Kubernetes replace its pods. */
bool merge_replaces_pods(const cJSON *set, const cJSON *live);

#endif
