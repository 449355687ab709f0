#include "consul/startcheck/storage.h"

#include <inttypes.h>
#include <string.h>

#include "input.h"
#include "kube/objects/quota.h"
#include "kube/objects/storage.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

#define CALL_MS ((int64_t)20 * 1000)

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
	_cleanup_free_ char *object = kube_path("/api/v1", cluster->namespace_name, "persistentvolumeclaims", claim);
	_cleanup_free_ char *path = xasprintf("%s%s", object, as_test ? "?dryRun=All" : "");
	_cleanup_free_ char *body = json_text_take(claim_of(size, NULL));
	_cleanup_(kube_call_release) struct kube_call call = {
		.method = KUBE_PATCH, .path = path, .content_type = "application/merge-patch+json", .body = body
	};

	*ret_can = kube_client_do(cluster->client, &call, cluster_deadline(cluster, CALL_MS), err) == 0;
	if (*ret_can)
		return 0;
	if (!as_test || !strstr(err->message, "must support resize"))
		return err_wrap(err, "cannot expand persistentvolumeclaim/%s to %s", claim, size);
	err_release(err);
	return 0;
}

/* --------------------------------------------------------------------------------------- new volumes */

/* Borrowed; lists are NULL if they could not be read. */
struct volume_replacement {
	const struct cluster_state *state;
	const struct strv *claims;
	struct volume_spec spec;
	const cJSON *classes, *volumes, *quotas;
};

static int check_class(struct volume_replacement *replacement, struct err *err)
{
	const char *name = replacement->spec.class;
	size_t defaults;
	const cJSON *class =
	    name ? start_input_find(replacement->classes, name) : kube_default_class(replacement->classes, &defaults);
	int64_t count;

	if (class)
		name = replacement->spec.class = json_string_at(class, "metadata.name");
	if (!replacement->classes || (class && !kube_class_is_manual(class)))
		return 0;
	count = kube_free_volumes(replacement->volumes, name ? name : "");
	if (count >= (int64_t)replacement->claims->count || (!replacement->volumes && (class || str_equal(name, ""))))
		return 0;
	if (class || str_equal(name, ""))
		err_set(err, ERR_REFUSED,
		        "volumes of class \"%s\" are created manually, and %" PRId64
		        " of the %zu required ones are free",
		        name, count, replacement->claims->count);
	else if (name)
		err_set(err, ERR_REFUSED, "StorageClass \"%s\" does not exist", name);
	else
		err_set(err, ERR_REFUSED, "there is no default StorageClass");
	return printed_hint(err, cluster_state_target(replacement->state),
	                    "to list the classes: kubectl get storageclass {context}");
}

/* Each old claim frees its share before the next one is created. */
static double growth_of(const struct volume_replacement *replacement, const char *resource)
{
	_cleanup_json_ cJSON *next = claim_of(replacement->spec.size, replacement->spec.class);
	double growth = 0;

	for (size_t i = 0; i < replacement->claims->count; i++) {
		const struct kube_claim *claim =
		    cluster_state_claim_by_name(replacement->state, replacement->claims->items[i]);
		_cleanup_json_ cJSON *old = claim_of(claim->requested, claim->storage_class);

		growth += kube_claim_takes(next, resource) - kube_claim_takes(old, resource);
	}
	return kube_claim_takes(next, resource) > 0 ? growth : -1;
}

static int check_quotas(const struct volume_replacement *replacement, struct err *err)
{
	const cJSON *quota, *hard;

	cJSON_ArrayForEach (quota, replacement->quotas) {
		const cJSON *limits = json_at(quota, "status.hard");
		const char *name = json_string_at(quota, "metadata.name");

		cJSON_ArrayForEach (hard, limits) {
			const char *resource = hard->string ? hard->string : "";
			double used = kube_amount_of(json_at(quota, "status.used"), resource);
			double growth = growth_of(replacement, resource), most = kube_amount_of(limits, resource);

			if (!name || used < 0 || most < 0 || growth < 0 || used + growth <= most)
				continue;
			err_set(err, ERR_REFUSED, "resourcequota/%s has no room for the new claims (%s)", name,
			        resource);
			return printed_hint(
			    err, cluster_state_target(replacement->state),
			    "raise the quota first; details: kubectl describe resourcequota %s {namespace}", name);
		}
	}
	return 0;
}

/* Claims that were expanded by hand are larger than their template. */
static int check_size(const struct volume_replacement *replacement, struct err *err)
{
	for (size_t i = 0; i < replacement->claims->count; i++) {
		const struct kube_claim *claim =
		    cluster_state_claim_by_name(replacement->state, replacement->claims->items[i]);

		if (kube_quantity(replacement->spec.size) < 0 ||
		    kube_quantity(claim->requested) <= kube_quantity(replacement->spec.size))
			continue;
		err_set(err, ERR_REFUSED, "claim %s has %s, but the claim template has only %s: the data may not fit",
		        claim->name, claim->requested, replacement->spec.size);
		return err_hint(err, "change the template first: kubectl consul explain volumes");
	}
	return 0;
}

/* The claim template from which a claim of this name is made; NULL: there is none. */
static const cJSON *template_of(const cJSON *set, const struct cluster_state *state, const char *claim)
{
	const char *pod = cluster_state_claim_pod(state, claim);
	_cleanup_free_ char *name = pod ? xstrndup(claim, strlen(claim) - strlen(pod) - 1) : NULL;

	return start_input_find(json_at(set, "spec.volumeClaimTemplates"), name);
}

/* A claim that is deleted while its pod stays would take the data with it at the next restart. */
static char *review_of_deleting(const char *namespace_name)
{
	cJSON *attributes = json_object("namespace", json_string(namespace_name), "verb", json_string("delete"),
	                                "resource", json_string("pods"), NULL);

	return json_text_take(json_object("apiVersion", json_string("authorization.k8s.io/v1"), "kind",
	                                  json_string("SelfSubjectAccessReview"), "spec",
	                                  json_object("resourceAttributes", attributes, NULL), NULL));
}

static int check_right(const struct cluster_state *state, const cJSON *review, struct err *err)
{
	if (json_bool_at(review, "status.allowed", true))
		return 0;
	err_set(err, ERR_REFUSED, "you may not delete the servers' pods, and a claim goes only with its pod");
	return printed_hint(err, cluster_state_target(state), "check: kubectl auth can-i delete pods {namespace}");
}

enum { READ_SET, READ_CLASSES, READ_VOLUMES, READ_QUOTAS, READ_RIGHT, READS };

int startcheck_new_volumes(const struct consul_cluster *cluster, const struct cluster_state *state,
                           const struct strv *claims, const struct volume_spec *spec, struct err *err)
{
	_cleanup_free_ char *set = kube_path("/apis/apps/v1", state->namespace_name, "statefulsets", state->set.name);
	_cleanup_free_ char *quotas = kube_path("/api/v1", state->namespace_name, "resourcequotas", NULL);
	_cleanup_free_ char *review = review_of_deleting(state->namespace_name);
	struct kube_call calls[READS] = {
		[READ_SET] = { .path = set },
		[READ_CLASSES] = { .path = "/apis/storage.k8s.io/v1/storageclasses" },
		[READ_VOLUMES] = { .path = "/api/v1/persistentvolumes" },
		[READ_QUOTAS] = { .path = quotas },
		[READ_RIGHT] = { .method = KUBE_POST,
		                 .path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
		                 .body = review },
	};
	int status;

	if (claims->count == 0)
		return 0;
	status = kube_client_perform(cluster->client, calls, READS, cluster_deadline(cluster, CALL_MS), err);
	if (status == 0)
		status = err_move(err, &calls[READ_SET].err);
	if (status == 0) {
		struct volume_replacement replacement = {
			.state = state,
			.claims = claims,
			.spec =
			    spec ? *spec : volume_spec_of(template_of(calls[READ_SET].json, state, claims->items[0])),
			.classes = json_get(calls[READ_CLASSES].json, "items"),
			.volumes = json_get(calls[READ_VOLUMES].json, "items"),
			.quotas = json_get(calls[READ_QUOTAS].json, "items"),
		};

		if (check_right(state, calls[READ_RIGHT].json, err) < 0 || check_class(&replacement, err) < 0 ||
		    check_quotas(&replacement, err) < 0 || check_size(&replacement, err) < 0) {
			_cleanup_free_ char *hint = TAKE(err->hint);

			err_hint(err, "%s\nif you are sure that it will work, add --skip-preflight", hint);
			status = err_label(err, "refused");
		}
	}
	for (size_t i = 0; i < READS; i++)
		kube_call_release(&calls[i]);
	return status;
}
