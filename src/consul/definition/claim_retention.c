#include "consul/definition/claim_retention.h"

#include "consul/model/labels.h"
#include "consul/observe/cluster.h"
#include "consul/run/poller.h"
#include "kube/objects/webhook.h"
#include "kube/rest/patch.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define POLICY      "persistentVolumeClaimRetentionPolicy"
#define RETAINED_AT "metadata.annotations|" MANIFEST_ANNOTATION_RETAINED
#define INTERVAL_MS ((int64_t)500)

static int64_t generation_of(const cJSON *set)
{
	return json_int_at(set, "metadata.generation", 0);
}

bool claim_retention_deletes(const cJSON *set)
{
	return str_equal(json_string_at(set, "spec." POLICY ".whenDeleted"), "Delete");
}

bool claim_retention_is_at_risk(const cJSON *set)
{
	return claim_retention_deletes(set) || json_at(set, RETAINED_AT);
}

cJSON *claim_retention_original(const cJSON *set)
{
	/* The API server also increments the generation when it marks an object for deletion. */
	const int64_t deletions = json_at(set, "metadata.deletionTimestamp") ? 1 : 0;
	_cleanup_free_ char *generation = xasprintf("%lld", (long long)(generation_of(set) - deletions));
	const char *retained_at = json_string_at(set, RETAINED_AT);
	cJSON *original = cJSON_Duplicate(set, true);
	cJSON *policy = json_member(json_member(original, "spec"), POLICY);

	if (!retained_at)
		return original;
	json_set(json_member(json_member(original, "metadata"), "annotations"), MANIFEST_ANNOTATION_RETAINED, NULL);
	if (cJSON_IsObject(policy) && str_equal(retained_at, generation))
		json_set(policy, "whenDeleted", json_string("Delete"));
	return original;
}

/* The resourceVersion guarantees that the patch creates exactly the generation that the annotation names. */
static cJSON *retaining_patch(const cJSON *set)
{
	cJSON *version = json_string(json_string_at(set, "metadata.resourceVersion"));
	cJSON *generation = json_stringf("%lld", (long long)generation_of(set) + 1);
	cJSON *annotations = json_object(MANIFEST_ANNOTATION_RETAINED, generation, NULL);
	cJSON *policy = json_object("whenDeleted", json_string("Retain"), NULL);

	return json_object("metadata", json_object("resourceVersion", version, "annotations", annotations, NULL),
	                   "spec", json_object(POLICY, policy, NULL), NULL);
}

/*
 * Reads the StatefulSet, and changes its policy if necessary. Sets *ret_is_safe if the controller can no longer act on
 * the old policy. The controller processes one version of a StatefulSet at a time, so observedGeneration proves that.
 */
static int advance(struct kube_client *client, const struct kube_patch *patch, bool *ret_is_safe, struct err *err)
{
	_cleanup_json_ cJSON *set = NULL;

	if (kube_client_get(client, patch->path, patch->deadline_ms, &set, err) < 0)
		return -1;
	if (claim_retention_deletes(set))
		return kube_patch(client, patch, retaining_patch(set), NULL, err);
	*ret_is_safe = json_int_at(set, "status.observedGeneration", 0) >= generation_of(set);
	return 0;
}

static int fail_unobserved(struct err *err)
{
	err_set(err, ERR_TIMEOUT,
	        "the StatefulSet controller has not confirmed the PVC retention policy Retain, so Kubernetes could "
	        "delete the PVCs");
	return err_hint(err, "check that kube-controller-manager is running and that no other tool resets the policy, "
	                     "then run the command again");
}

static int wait_until_retained(struct consul_cluster *cluster, int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_STATEFULSETS, cluster->namespace_name, cluster->name);
	const struct kube_patch patch = { .path = path, .manager = MANIFEST_MANAGED_BY, .deadline_ms = deadline_ms };
	struct poller poller = poller_on(cluster, INTERVAL_MS, deadline_ms - INTERVAL_MS);

	while (poller_next(&poller, err)) {
		bool is_safe = false;

		if (advance(cluster->client, &patch, &is_safe, err) < 0) {
			const bool may_pass = err->kind == ERR_CONFLICT || err_is_transient(err);

			if (!may_pass || poller_is_last(&poller))
				return -1;
			err_release(err);
		}
		if (is_safe)
			return 0;
		if (poller_is_last(&poller))
			return fail_unobserved(err);
	}
	return -1;
}

/* A webhook chooses the HTTP status of its rejection, so only the message identifies such an error. */
static bool is_rejection(const struct err *failure)
{
	_cleanup_rejection_ struct kube_webhook_rejection rejection = kube_webhook_rejection_of(failure->message);

	return failure->kind == ERR_FORBIDDEN || failure->kind == ERR_INVALID || rejection.name;
}

int claim_retention_retain(const struct progress *progress, struct consul_cluster *cluster, const cJSON *set,
                           int64_t deadline_ms, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	if (claim_retention_deletes(set))
		progress_notify(progress,
		                "Changing the PVC retention policy to Retain, so that Kubernetes keeps the PVCs");
	if (wait_until_retained(cluster, deadline_ms, &failure) == 0 || failure.kind == ERR_NOT_FOUND)
		return 0;
	err_move(err, &failure);
	if (is_rejection(err))
		printed_hint(err, cluster_target(cluster),
		             "ask an administrator to change the policy, and then try again: kubectl patch statefulset "
		             "%s -n %s {admin} -p "
		             "'{\"spec\":{\"persistentVolumeClaimRetentionPolicy\":{\"whenDeleted\":\"Retain\"}}}'",
		             cluster->name, cluster->namespace_name);
	return err_wrap(err, "did not delete statefulset.apps/%s", cluster->name);
}
