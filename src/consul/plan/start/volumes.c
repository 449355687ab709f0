/*
 * This file judges whether new PVCs would get volumes, and whether existing PVCs can be replaced with them.
 *
 * Source: the Kubernetes documentation of persistent volumes and of storage classes.
 */
#include <inttypes.h>

#include "kube/objects/quota.h"
#include "kube/objects/storage.h"
#include "kube/objects/version.h"
#include "topics.h"
#include "util/json.h"

/*
 * Starting with this minor version (1.26), Kubernetes uses the newest StorageClass if several are marked as the
 * default. Older versions use none of them.
 */
enum { MINOR_NEWEST_DEFAULT = 26 };

/* -------------------------------------------------------------------------------------------- supply */

static enum volume_supply_kind classify_supply(const struct start_case *judged, const struct volume_supply *supply)
{
	const struct start_claims *claims = &judged->question->claims;
	const bool lacks_class = !supply->class && !str_equal(claims->spec.class, "");

	if (lacks_class && judged->facts->classes.state != START_FACT_READ)
		return SUPPLY_UNKNOWN_CLASS;
	if (supply->class && !kube_class_is_manual(supply->class))
		return SUPPLY_CREATED;
	/* A manually created volume needs no StorageClass object. */
	if (supply->free_count >= claims->count)
		return SUPPLY_FREE;
	if (lacks_class)
		return SUPPLY_NO_CLASS;
	return judged->facts->volumes.state == START_FACT_READ ? SUPPLY_TOO_FEW : SUPPLY_UNKNOWN_VOLUMES;
}

static struct volume_supply find_supply(const struct start_case *judged)
{
	const cJSON *classes = judged->facts->classes.json;
	struct volume_supply supply = { .name = judged->question->claims.spec.class };

	if (supply.name)
		supply.class = kube_find_named(classes, supply.name);
	else
		supply.class = kube_default_class(classes, &supply.defaults);
	if (supply.class)
		supply.name = json_string_at(supply.class, "metadata.name");
	supply.free_count = kube_free_volumes(judged->facts->volumes.json, supply.name ? supply.name : "");
	supply.kind = classify_supply(judged, &supply);
	return supply;
}

static char *hint_to_list_classes(const struct start_case *judged)
{
	return printed_text(judged->question->target, "to list the classes: kubectl get storageclass {context}");
}

static void add_missing_class(const struct start_case *judged, const char *name)
{
	_cleanup_free_ char *text =
	    name ? xasprintf("StorageClass \"%s\" does not exist", name) : xstrdup("there is no default StorageClass");
	struct start_blocker *blocker =
	    start_blockers_add(judged->blockers, BLOCKER_VOLUME, BLOCKED_BY_MISSING_CLASS, "%s", text);

	blocker->hint = hint_to_list_classes(judged);
}

/* A pod can wait until an administrator creates its volume, unless a server's data is deleted for that pod. */
static void add_too_few_volumes(const struct start_case *judged, const struct volume_supply *supply)
{
	const struct start_claims *claims = &judged->question->claims;
	struct start_blocker *blocker =
	    start_blockers_add(judged->blockers, BLOCKER_VOLUME, BLOCKED_BY_TOO_FEW_VOLUMES,
	                       "volumes of class \"%s\" are created manually, and there are too few (%" PRId64
	                       " available, %" PRId64 " required)",
	                       supply->name, supply->free_count, claims->count);

	blocker->is_transient = !claims->replaced;
	blocker->hint = hint_to_list_classes(judged);
}

static void judge_several_defaults(const struct start_case *judged)
{
	const int64_t minor = kube_minor_version(judged->facts->version.json);
	struct start_blocker *blocker;

	start_case_depend_on(judged, &judged->facts->version);
	if (minor == 0 || minor >= MINOR_NEWEST_DEFAULT)
		return;
	blocker = start_blockers_add(judged->blockers, BLOCKER_VOLUME, BLOCKED_BY_SEVERAL_DEFAULTS,
	                             "several StorageClasses are marked as the default, and this version of "
	                             "Kubernetes uses none of them");
	blocker->hint = hint_to_list_classes(judged);
}

static void judge_supply(const struct start_case *judged, const struct volume_supply *supply)
{
	switch (supply->kind) {
	case SUPPLY_CREATED:
	case SUPPLY_FREE:
		break;
	case SUPPLY_UNKNOWN_CLASS:
		start_case_depend_on(judged, &judged->facts->classes);
		break;
	case SUPPLY_UNKNOWN_VOLUMES:
		start_case_depend_on(judged, &judged->facts->volumes);
		break;
	case SUPPLY_NO_CLASS:
		add_missing_class(judged, supply->name);
		break;
	case SUPPLY_TOO_FEW:
		add_too_few_volumes(judged, supply);
		break;
	}
	if (supply->defaults > 1)
		judge_several_defaults(judged);
}

/* ------------------------------------------------------------------------------------- replaced PVCs */

/*
 * Replacing a volume requires deleting both the PVC and its pod. If only the PVC were deleted, the server would keep
 * running, and would lose its data when its pod is next deleted.
 */
static void judge_permission(const struct start_case *judged)
{
	const struct start_fact *review = &judged->facts->delete_review;
	struct start_blocker *blocker;

	start_case_depend_on(judged, review);
	if (json_bool_at(review->json, "status.allowed", true))
		return;
	blocker =
	    start_blockers_add(judged->blockers, BLOCKER_VOLUME, BLOCKED_BY_PERMISSION,
	                       "you do not have permission to delete the servers' pods, and a PVC is removed only "
	                       "after its pod is deleted");
	blocker->hint = printed_text(judged->question->target, "check: kubectl auth can-i delete pods {namespace}");
}

/*
 * Returns whether the quota allows the PVCs to be replaced. Only the difference between the old and new PVCs counts,
 * because each old PVC is deleted before its replacement is created.
 */
static bool has_room(const struct start_question *question, const struct kube_limit *limit, const cJSON *next)
{
	const struct strv *names = question->claims.replaced;
	const double each = kube_claim_takes(next, limit->resource);
	double growth = 0;

	if (each <= 0)
		return true;
	for (size_t i = 0; i < names->count; i++) {
		const struct kube_claim *claim = cluster_state_claim_by_name(question->state, names->items[i]);
		_cleanup_json_ cJSON *old =
		    volume_spec_claim((struct volume_spec){ claim->requested, claim->storage_class });

		growth += each - kube_claim_takes(old, limit->resource);
	}
	return growth < 0 || limit->used + growth <= limit->hard;
}

static void judge_quotas(const struct start_case *judged, const struct volume_supply *supply)
{
	const struct volume_spec spec = { judged->question->claims.spec.size, supply->name };
	_cleanup_json_ cJSON *next = volume_spec_claim(spec);
	size_t count;
	_cleanup_free_ struct kube_limit *limits = kube_limits_of(judged->facts->quotas.json, &count);

	start_case_depend_on(judged, &judged->facts->quotas);
	ARRAY_FOR_EACH (limit, limits, count) {
		struct start_blocker *blocker;

		if (has_room(judged->question, limit, next))
			continue;
		blocker = start_blockers_add(judged->blockers, BLOCKER_VOLUME, BLOCKED_BY_QUOTA,
		                             "resourcequota/%s has no capacity for the new PVCs (%s)", limit->quota,
		                             limit->resource);
		blocker->hint = start_case_quota_hint(judged, limit->quota);
	}
}

/* A PVC is larger than its replacement if it was expanded manually. */
static void judge_sizes(const struct start_case *judged)
{
	const struct start_claims *claims = &judged->question->claims;
	const double size = kube_quantity(claims->spec.size);

	if (size < 0)
		return;
	for (size_t i = 0; i < claims->replaced->count; i++) {
		const struct kube_claim *claim =
		    cluster_state_claim_by_name(judged->question->state, claims->replaced->items[i]);
		struct start_blocker *blocker;

		if (kube_quantity(claim->requested) <= size)
			continue;
		blocker = start_blockers_add(
		    judged->blockers, BLOCKER_VOLUME, BLOCKED_BY_SMALLER_VOLUME,
		    "PVC %s requests %s, but the PVC template requests only %s: the data may not fit", claim->name,
		    claim->requested, claims->spec.size);
		blocker->hint =
		    xstrdup("increase the size in the PVC template first; see: kubectl consul explain volumes");
	}
}

void start_judge_volumes(const struct start_case *judged)
{
	const struct volume_supply *supply = &judged->verdict->supply;

	judged->verdict->supply = find_supply(judged);
	if (!judged->question->claims.replaced) {
		judge_supply(judged, supply);
		return;
	}
	judge_permission(judged);
	judge_supply(judged, supply);
	judge_quotas(judged, supply);
	judge_sizes(judged);
}
