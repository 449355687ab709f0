#include "consul/observe/start/storage.h"

#include <inttypes.h>
#include <string.h>

#include "consul/observe/template/pod_references.h"
#include "kube/objects/quota.h"
#include "kube/objects/storage.h"
#include "kube/rest/patch.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

struct volume_spec volume_spec_of(const cJSON *claim)
{
	return (struct volume_spec){ json_string_at(claim, "spec.resources.requests.storage"),
		                     json_string_at(claim, "spec.storageClassName") };
}

static cJSON *claim_of(const char *size, const char *class)
{
	cJSON *resources = json_object("requests", json_object("storage", json_string(size), NULL), NULL);

	return json_object("spec", json_object("resources", resources, "storageClassName", json_string(class), NULL),
	                   NULL);
}

int volumes_expand(const struct consul_cluster *cluster, const char *claim, const char *size, bool as_test,
                   bool *ret_can, struct err *err)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_CLAIMS, cluster->namespace_name, claim);
	struct kube_patch patch = { .path = path,
		                    .dry_run = as_test,
		                    .deadline_ms = cluster_deadline(cluster, REQUEST_REQUIRED) };

	*ret_can = kube_patch(cluster->client, &patch, claim_of(size, NULL), NULL, err) == 0;
	if (*ret_can)
		return 0;
	if (!as_test || !strstr(err->message, "must support resize"))
		return err_wrap(err, "cannot expand persistentvolumeclaim/%s to %s", claim, size);
	err_release(err);
	return 0;
}

/* --------------------------------------------------------------------------------------- new volumes */

struct volume_supply startcheck_supply(const struct start_facts *facts, const char *class, int64_t count)
{
	struct start_list classes = start_facts_list(facts, START_CLASSES),
	                  volumes = start_facts_list(facts, START_VOLUMES);
	struct volume_supply supply = { .name = class };
	bool lacks_class;

	supply.class =
	    class ? kube_find_named(classes.items, class) : kube_default_class(classes.items, &supply.defaults);
	if (supply.class)
		supply.name = json_string_at(supply.class, "metadata.name");
	supply.free_count = kube_free_volumes(volumes.items, supply.name ? supply.name : "");
	lacks_class = !supply.class && !str_equal(class, "");
	if (lacks_class && (classes.err || classes.is_cut))
		supply.kind = SUPPLY_UNKNOWN_CLASS;
	else if (supply.class && !kube_class_is_manual(supply.class))
		supply.kind = SUPPLY_CREATED;
	else if (supply.free_count >= count) /* A manually created PV needs no StorageClass object. */
		supply.kind = SUPPLY_FREE;
	else if (lacks_class)
		supply.kind = SUPPLY_NO_CLASS;
	else
		supply.kind = volumes.err || volumes.is_cut ? SUPPLY_UNKNOWN_VOLUMES : SUPPLY_TOO_FEW;
	return supply;
}

char *startcheck_quota_hint(const struct cluster_state *state, const char *quota)
{
	_cleanup_free_ char *word = shell_quote(quota);

	return printed_text(cluster_state_target(state),
	                    "raise the quota first; details: kubectl describe resourcequota %s {namespace}", word);
}

/*
 * Adds a blocker if the user has no permission to delete pods. Replacing a volume requires deleting both the PVC and
 * its pod. If only the PVC were deleted, the server would keep running, and would lose its data when its pod is next
 * deleted.
 */
static void check_right(const struct kube_call *review, struct cluster_state *state)
{
	if (err_is_set(&review->err))
		pod_references_note_unchecked(&state->blockers, "create selfsubjectaccessreviews", &review->err);
	if (!json_bool_at(review->json, "status.allowed", true))
		start_blockers_add(&state->blockers, BLOCKER_VOLUME,
		                   "you do not have permission to delete the servers' pods, and a PVC is removed only "
		                   "after its pod is deleted")
		    ->hint =
		    printed_text(cluster_state_target(state), "check: kubectl auth can-i delete pods {namespace}");
}

static void check_supply(const struct start_facts *facts, const struct volume_supply *supply, size_t count,
                         struct cluster_state *state)
{
	struct start_blockers *blockers = &state->blockers;
	struct start_blocker *blocker = NULL;

	if (!start_facts_require(facts, START_CLASSES, blockers))
		return;
	if (supply->kind == SUPPLY_UNKNOWN_VOLUMES)
		start_facts_require(facts, START_VOLUMES, blockers);
	else if (supply->kind == SUPPLY_TOO_FEW)
		blocker = start_blockers_add(blockers, BLOCKER_VOLUME,
		                             "volumes of class \"%s\" are created manually, and there are too few "
		                             "(%" PRId64 " available, %zu required)",
		                             supply->name, supply->free_count, count);
	else if (supply->kind == SUPPLY_NO_CLASS && supply->name)
		blocker =
		    start_blockers_add(blockers, BLOCKER_VOLUME, "StorageClass \"%s\" does not exist", supply->name);
	else if (supply->kind == SUPPLY_NO_CLASS)
		blocker = start_blockers_add(blockers, BLOCKER_VOLUME, "there is no default StorageClass");
	if (blocker)
		blocker->hint = printed_text(cluster_state_target(state),
		                             "to list the classes: kubectl get storageclass {context}");
}

/*
 * Returns whether the quota allows the PVCs to be replaced. Only the difference between the old and new PVCs counts,
 * because each old PVC is deleted before its replacement is created.
 */
static bool has_room(const struct kube_limit *limit, const struct strv *claims, const cJSON *next,
                     const struct cluster_state *state)
{
	double each = kube_claim_takes(next, limit->resource), growth = 0;

	for (size_t i = 0; i < claims->count; i++) {
		const struct kube_claim *claim = cluster_state_claim_by_name(state, claims->items[i]);
		_cleanup_json_ cJSON *old = claim_of(claim->requested, claim->storage_class);

		growth += each - kube_claim_takes(old, limit->resource);
	}
	return each <= 0 || growth < 0 || limit->used + growth <= limit->hard;
}

static void check_quotas(const struct start_facts *facts, const struct strv *claims, const struct volume_spec *spec,
                         struct cluster_state *state)
{
	_cleanup_json_ cJSON *next = claim_of(spec->size, spec->class);
	size_t count;
	_cleanup_free_ struct kube_limit *limits =
	    kube_limits_of(start_facts_require(facts, START_QUOTAS, &state->blockers), &count);

	for (size_t i = 0; i < count; i++)
		if (!has_room(&limits[i], claims, next, state))
			start_blockers_add(&state->blockers, BLOCKER_VOLUME,
			                   "resourcequota/%s has no capacity for the new PVCs (%s)", limits[i].quota,
			                   limits[i].resource)
			    ->hint = startcheck_quota_hint(state, limits[i].quota);
}

/*
 * Adds a blocker for each PVC that is larger than its replacement would be. This happens if a PVC was expanded
 * manually.
 */
static void check_size(const struct strv *claims, const char *size, struct cluster_state *state)
{
	for (size_t i = 0; i < claims->count; i++) {
		const struct kube_claim *claim = cluster_state_claim_by_name(state, claims->items[i]);

		if (kube_quantity(size) >= 0 && kube_quantity(claim->requested) > kube_quantity(size))
			start_blockers_add(
			    &state->blockers, BLOCKER_VOLUME,
			    "PVC %s requests %s, but the PVC template requests only %s: the data may not fit",
			    claim->name, claim->requested, size)
			    ->hint =
			    xstrdup("increase the size in the PVC template first; see: kubectl consul explain volumes");
	}
}

/* Returns the PVC template from which the PVC with this name is created, or NULL if there is none. */
static const cJSON *template_of(const cJSON *set, const struct cluster_state *state, const char *claim)
{
	const char *pod = cluster_state_claim_pod(state, claim);
	_cleanup_free_ char *name = pod ? xstrndup(claim, strlen(claim) - strlen(pod) - 1) : NULL;

	return kube_find_named(json_at(set, "spec.volumeClaimTemplates"), name);
}

int startcheck_new_volumes(const struct consul_cluster *cluster, struct cluster_state *state, const struct strv *claims,
                           const struct volume_spec *spec, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(cluster->client, cluster_deadline(cluster, REQUEST_REQUIRED));
	struct start_facts facts = { .batch = &batch, .namespace_name = state->namespace_name };
	struct kube_access deleting = { .verb = "delete", .resource = "pods", .namespace_name = state->namespace_name };
	struct kube_call *set, *review;
	struct volume_supply supply;
	struct volume_spec next;

	start_blockers_release(&state->blockers);
	if (claims->count == 0)
		return 0;
	set = kube_batch_get(&batch, kube_object_path(KUBE_STATEFULSETS, state->namespace_name, state->set.name));
	start_facts_request(&facts, START_CLASSES, 0);
	start_facts_request(&facts, START_VOLUMES, 0);
	start_facts_request(&facts, START_QUOTAS, 0);
	review = kube_batch_review(&batch, &deleting);
	if (kube_batch_wait(&batch, err) < 0 || (!spec && err_move(err, &set->err) < 0))
		return -1;
	next = spec ? *spec : volume_spec_of(template_of(set->json, state, claims->items[0]));
	supply = startcheck_supply(&facts, next.class, (int64_t)claims->count);
	next.class = supply.name;
	check_right(review, state);
	check_supply(&facts, &supply, claims->count, state);
	check_quotas(&facts, claims, &next, state);
	check_size(claims, next.size, state);
	if (state->blockers.count == 0)
		return 0;
	err_set(err, ERR_REFUSED, "%s", state->blockers.items[0].text);
	err_hint(err, "%s\nif you are sure that the new volumes can be created, add --skip-preflight",
	         state->blockers.items[0].hint);
	return err_label(err, "refused");
}
