/* The pods that the API server tests before a deploy: see struct trial in preflight_scene.h. */
#include <stdlib.h>
#include <string.h>

#include "preflight_scene.h"
#include "util/json.h"
#include "util/mem.h"

/* The StatefulSet's controller gives a pod these volumes. */
static void add_claims(const struct apply_object *object, cJSON *spec)
{
	cJSON *volumes = cJSON_GetObjectItemCaseSensitive(spec, "volumes");
	const cJSON *claim, *volume;

	if (!volumes)
		volumes = cJSON_AddArrayToObject(spec, "volumes");
	cJSON_ArrayForEach (claim, json_at(object->json, "spec.volumeClaimTemplates")) {
		const char *name = json_string_at(claim, "metadata.name");

		cJSON_ArrayForEach (volume, volumes)
			if (str_equal(json_string_at(volume, "name"), name))
				break;
		if (!volume)
			cJSON_AddItemToArray(volumes,
			                     json_object("name", json_string(name), "persistentVolumeClaim",
			                                 json_object("claimName", json_string(name), NULL), NULL));
	}
}

/* The pods' ServiceAccount, if it is among the objects and does not exist yet. Borrowed. */
static const char *new_account(const struct apply_list *objects, const struct apply_object *object)
{
	const char *name = json_string_at(scene_template(object), "spec.serviceAccountName");

	if (!name)
		name = json_string_at(scene_template(object), "spec.serviceAccount");
	for (size_t i = 0; i < objects->count; i++)
		if (scene_is_kind(&objects->items[i], "ServiceAccount") && !objects->items[i].live &&
		    str_equal(scene_name(&objects->items[i]), name))
			return name;
	return NULL;
}

static char *pod_text(const struct apply_object *object, bool has_account)
{
	const cJSON *template = scene_template(object), *metadata = json_get(template, "metadata");
	cJSON *spec = cJSON_Duplicate(json_get(template, "spec"), true);
	_cleanup_json_ cJSON *pod =
	    json_object("apiVersion", json_string("v1"), "kind", json_string("Pod"), "metadata",
	                json_object("generateName", json_string("preflight-"), "labels",
	                            cJSON_Duplicate(json_get(metadata, "labels"), true), "annotations",
	                            cJSON_Duplicate(json_get(metadata, "annotations"), true), NULL),
	                "spec", spec, NULL);

	if (!has_account) {
		json_set(spec, "serviceAccountName", NULL);
		json_set(spec, "serviceAccount", NULL);
	}
	add_claims(object, spec);
	return json_text(pod);
}

void trials_collect(const struct apply_list *objects, struct trials *trials)
{
	trials->items = xcalloc(objects->count + 1, sizeof(*trials->items));
	for (size_t i = 0; i < objects->count; i++)
		if (cJSON_IsObject(json_get(scene_template(&objects->items[i]), "spec")))
			trials->items[trials->count++] = (struct trial){
				.object = &objects->items[i],
				.body = pod_text(&objects->items[i], !new_account(objects, &objects->items[i])),
				.new_account = xstrdup_null(new_account(objects, &objects->items[i])),
			};
}

void trials_release(struct trials *trials)
{
	for (size_t i = 0; i < trials->count; i++) {
		free(trials->items[i].body);
		free(trials->items[i].new_account);
		kube_call_release(&trials->items[i].call);
	}
	free(trials->items);
	*trials = (struct trials){ 0 };
}

/* --------------------------------------------------------------------------------------------- asking */

#define FORBIDDEN  "is forbidden: "
#define CONTROLLER "system:serviceaccount:kube-system:"

/* Asked first, because a refused impersonation raises alarms in audit logs. */
static const char may_impersonate[] =
    "{\"apiVersion\":\"authorization.k8s.io/v1\",\"kind\":\"SelfSubjectAccessReview\",\"spec\":{\"resourceAttributes\":"
    "{\"verb\":\"impersonate\",\"group\":\"\",\"resource\":\"serviceaccounts\",\"namespace\":\"kube-system\"}}}";

/* The user that creates the pods of an object; NULL: the user of this program. */
static const char *controller_of(const struct apply_object *object)
{
	static const char *const rows[][2] = {
		{ "StatefulSet", CONTROLLER "statefulset-controller" },
		{ "Deployment", CONTROLLER "replicaset-controller" },
		{ "DaemonSet", CONTROLLER "daemon-set-controller" },
		{ "Job", CONTROLLER "job-controller" },
		{ "CronJob", CONTROLLER "job-controller" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (scene_is_kind(object, rows[i][0]))
			return rows[i][1];
	return NULL;
}

/* The reason in "pods "x" is forbidden: REASON"; NULL: it is another answer. */
static const char *reason_of(const struct err *err)
{
	const char *begin = err->kind == ERR_FORBIDDEN ? strstr(err->message, FORBIDDEN) : NULL;

	return begin ? begin + strlen(FORBIDDEN) : NULL;
}

static bool lacks_permission(const struct err *err)
{
	return reason_of(err) && str_starts_with(reason_of(err), "User \"");
}

/* A namespace may be too young to have its default ServiceAccount. */
const char *trial_refusal(const struct trial *trial)
{
	const char *reason = reason_of(&trial->call.err);

	if (!reason || lacks_permission(&trial->call.err) || strstr(reason, "error looking up service account"))
		return NULL;
	return reason;
}

static int send(struct kube_client *client, const char *path, const char *as_user, struct trial *trial,
                int64_t deadline_ms, struct err *err)
{
	kube_call_release(&trial->call);
	trial->call = (struct kube_call){ .method = KUBE_POST, .path = path, .body = trial->body, .as_user = as_user };
	return kube_client_perform(client, &trial->call, 1, deadline_ms, err);
}

/* Admission may let an administrator create a pod that it refuses to the controller. */
int trials_ask(struct kube_client *client, const char *namespace_name, struct trials *trials, int64_t deadline_ms,
               struct err *err)
{
	_cleanup_free_ char *path = kube_path("/api/v1", namespace_name, "pods?dryRun=All", NULL);
	_cleanup_(kube_call_release) struct kube_call review = {
		.method = KUBE_POST,
		.path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
		.body = may_impersonate
	};

	if (trials->count > 0 && kube_client_perform(client, &review, 1, deadline_ms, err) < 0)
		return -1;
	for (size_t i = 0; i < trials->count; i++) {
		struct trial *trial = &trials->items[i];
		const char *controller =
		    json_bool_at(review.json, "status.allowed", false) ? controller_of(trial->object) : NULL;

		if (send(client, path, controller, trial, deadline_ms, err) < 0)
			return -1;
		if (controller && lacks_permission(&trial->call.err) &&
		    send(client, path, NULL, trial, deadline_ms, err) < 0)
			return -1;
	}
	return 0;
}

int preflight_pods(struct kube_client *client, const char *namespace_name, const struct apply_list *objects,
                   int64_t deadline_ms, struct err *err)
{
	_cleanup_(trials_release) struct trials trials = { 0 };

	trials_collect(objects, &trials);
	if (trials_ask(client, namespace_name, &trials, deadline_ms, err) < 0)
		return -1;
	for (size_t i = 0; i < trials.count; i++) {
		const char *refusal = trial_refusal(&trials.items[i]);

		/* A quota may have room again when the pod is due. */
		if (refusal && !str_starts_with(refusal, "exceeded quota"))
			return err_set(err, ERR_REFUSED, "the namespace refuses the pods of %s: %s",
			               trials.items[i].object->resource, refusal);
	}
	return 0;
}
