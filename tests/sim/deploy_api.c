#include "deploy_api.h"

#include "consul/model/labels.h"
#include "consul/model/parse.h"
#include "consul/model/settings/rejoin_age.h"
#include "consul/model/image_reference.h"
#include "rules.h"
#include "util/base64.h"
#include "view.h"

/* The annotation with which another user restarts the servers. */
#define RESTARTED "kubectl.kubernetes.io/restartedAt"

void api_release(struct api *api)
{
	cJSON_Delete(api->objects);
	ARRAY_FOR_EACH (revision, api->revisions, REVISIONS_MAX) {
		cJSON_Delete(revision->template);
		cJSON_Delete(revision->annotations);
	}
}

static cJSON *string_taking(char *text)
{
	_cleanup_free_ char *owned = text;

	return json_string(owned);
}

static cJSON *template_annotations(cJSON *set)
{
	return json_member(json_member(json_member(json_member(set, "spec"), "template"), "metadata"), "annotations");
}

/* ----------------------------------------------------------------------------- from the model to the objects */

static void add_revision(struct api *api, const cJSON *set)
{
	struct api_revision *revision = &api->revisions[++api->known_revisions];
	_cleanup_json_ cJSON *config = NULL, *extra = NULL;
	_cleanup_err_ struct err err = ERR_INIT;

	revision->template = cJSON_Duplicate(json_at(set, "spec.template"), true);
	revision->annotations = cJSON_Duplicate(json_at(set, "metadata.annotations"), true);
	if (manifest_configuration(revision->template, &config, &extra, &err) < 0)
		rules_violation(api->model->rules, "deploy", "the pod template is invalid: %s", err.message);
	revision->number = ++api->last_number;
	revision->tls = manifest_tls_of(config);
	revision->acls = manifest_acls_of(config);
	api->model->set.denies[api->known_revisions] = revision->acls == MANIFEST_ACLS_DENY;
}

/* Other users change the template and the number of replicas, and the controller changes the status. */
static void update_set(struct api *api, cJSON *set)
{
	const struct set_truth *truth = &api->model->set;
	cJSON *spec = json_member(set, "spec");
	int of_current = 0;

	ARRAY_FOR_EACH (server, api->model->servers, ORDINALS)
		of_current += server->pod.phase != PHASE_NONE && !server->pod.deleting &&
		              server->pod.revision == truth->current_revision;
	while (api->known_revisions < truth->revisions) {
		json_set(template_annotations(set), RESTARTED, json_stringf("%d", api->known_revisions + 1));
		add_revision(api, set);
	}
	json_set(json_member(set, "metadata"), "generation", json_int(truth->generation));
	json_set(spec, "replicas", json_int(truth->replicas));
	json_set(json_member(spec, "updateStrategy"), "type",
	         json_string(truth->on_delete ? "OnDelete" : "RollingUpdate"));
	json_set(set, "status",
	         json_object("observedGeneration", json_int(truth->observed), "replicas",
	                     json_int(truth->status_replicas), "updatedReplicas", json_int(truth->updated_replicas),
	                     "readyReplicas", json_int(truth->ready_replicas), "currentReplicas", json_int(of_current),
	                     "currentRevision", string_taking(view_revision(truth->current_revision)), "updateRevision",
	                     string_taking(view_revision(truth->revision)), NULL));
}

static cJSON *server_config(const cJSON *config_map)
{
	return cJSON_Parse(json_string_at(config_map, "data|" MANIFEST_SERVER_FILE));
}

/* Scaling changes bootstrap_expect and server_rejoin_age_max. */
static void update_config(const struct api *api, cJSON *config_map)
{
	_cleanup_json_ cJSON *config = server_config(config_map);

	if (json_int_at(config, "bootstrap_expect", 0) == api->model->set.expect &&
	    rejoin_age_is_waived(config) == api->model->set.waives_age)
		return;
	json_set(config, "bootstrap_expect", json_int(api->model->set.expect));
	rejoin_age_set_waived(config, api->model->set.waives_age);
	json_set(json_member(config_map, "data"), MANIFEST_SERVER_FILE, string_taking(json_text_pretty(config)));
}

const cJSON *api_get(struct api *api, const char *path)
{
	cJSON *object = json_member(api->objects, path);

	if (object && str_equal(path, API_SET_PATH))
		update_set(api, object);
	if (object && str_equal(path, API_CONFIG_PATH))
		update_config(api, object);
	return object;
}

const struct api_revision *api_revision(struct api *api, int revision)
{
	if (revision > api->known_revisions)
		api_get(api, API_SET_PATH);
	return &api->revisions[revision];
}

static cJSON *metadata_of(char *name, bool is_deleting)
{
	return json_object("name", string_taking(name), "deletionTimestamp", json_string(is_deleting ? "now" : NULL),
	                   NULL);
}

static void add_claims(const struct api *api, cJSON *items)
{
	for (int i = 0; i < ORDINALS; i++) {
		const struct claim *claim = &api->model->servers[i].claim;
		cJSON *metadata, *requests, *capacity;

		if (!claim->exists)
			continue;
		metadata = metadata_of(view_claim_name(i), claim->deleting);
		json_set(metadata, "uid", json_stringf("uid-%d", claim->uid));
		capacity = json_object(
		    "storage", json_string(view_size(claim->volume.size - (api->model->now < claim->grown_at))), NULL);
		requests = json_object("storage", json_string(view_size(claim->volume.size)), NULL);
		cJSON_AddItemToArray(
		    items, json_object("metadata", metadata, "spec",
		                       json_object("volumeName", json_stringf("volume-%d", claim->uid),
		                                   "storageClassName", json_string(view_class(claim->volume.class)),
		                                   "resources", json_object("requests", requests, NULL), NULL),
		                       "status", json_object("phase", json_string("Bound"), "capacity", capacity, NULL),
		                       NULL));
	}
}

static void add_pods(const struct api *api, cJSON *items)
{
	for (int i = 0; i < ORDINALS; i++) {
		const struct pod *pod = &api->model->servers[i].pod;
		cJSON *metadata;

		if (pod->phase == PHASE_NONE)
			continue;
		metadata = metadata_of(view_pod_name(i), pod->deleting);
		json_set(metadata, "labels",
		         json_object("controller-revision-hash", string_taking(view_revision(pod->revision)), NULL));
		cJSON_AddItemToArray(items, json_object("metadata", metadata, NULL));
	}
}

static void add_revisions(const struct api *api, cJSON *items)
{
	for (int i = 1; i <= api->known_revisions; i++) {
		const struct api_revision *revision = &api->revisions[i];
		cJSON *metadata, *spec;

		if (revision->number == 0)
			continue;
		metadata = metadata_of(view_revision(i), false);
		spec = json_object("template", cJSON_Duplicate(revision->template, true), NULL);
		json_set(metadata, "annotations", cJSON_Duplicate(revision->annotations, true));
		json_set(metadata, "ownerReferences", json_array(json_object("uid", json_string(API_SET_PATH), NULL)));
		cJSON_AddItemToArray(items, json_object("metadata", metadata, "revision", json_int(revision->number),
		                                        "data", json_object("spec", spec, NULL), NULL));
	}
}

/* Returns NULL if the path is not a list. */
static cJSON *list(const struct api *api, const char *path)
{
	void (*add)(const struct api *, cJSON *) = strstr(path, "/persistentvolumeclaims") ? add_claims
	                                           : strstr(path, "/pods?")                ? add_pods
	                                           : strstr(path, "/controllerrevisions?") ? add_revisions
	                                                                                   : NULL;
	cJSON *items = add ? cJSON_CreateArray() : NULL;

	if (!add)
		return NULL;
	/* Before the first deploy, the model's servers do not exist yet. */
	if (api->objects)
		add(api, items);
	return json_object("items", items, NULL);
}

static int get(const struct deploy_source *source, struct kube_call *calls, size_t count, struct err *err)
{
	struct api *api = source->context;

	(void)err;
	ARRAY_FOR_EACH (call, calls, count) {
		const cJSON *object = api_get(api, call->path);

		call->json = object ? cJSON_Duplicate(object, true) : list(api, call->path);
		if (!call->json && !str_ends_with(call->path, "/namespaces/sim"))
			err_set(&call->err, ERR_NOT_FOUND, "not found");
	}
	return 0;
}

struct deploy_source api_source(struct api *api)
{
	return (struct deploy_source){ .get = get, .context = api };
}

/* ----------------------------------------------------------------------------- from the objects to the model */

static struct volume_kind volume_of(const cJSON *set)
{
	const cJSON *claim = deploy_live_claim(set);
	struct volume_kind volume = { 0 };

	while (!str_equal(view_size(volume.size), json_string_at(claim, "spec.resources.requests.storage")))
		volume.size++;
	while (!str_equal(view_class(volume.class), json_string_at(claim, "spec.storageClassName")))
		volume.class ++;
	return volume;
}

static int find_revision(struct api *api, const cJSON *set)
{
	struct model *model = api->model;
	_cleanup_free_ char *tag = image_reference_tag(json_string_at(manifest_consul_container(set), "image"));

	for (int i = api->known_revisions; i > 0; i--)
		if (json_equal(api->revisions[i].template, json_at(set, "spec.template")))
			return i;
	if (api->known_revisions > 0)
		kubernetes_new_revision(model, FLAW_NONE);
	add_revision(api, set);
	model->set.minors[api->known_revisions] = (int)parse_version_minor(tag);
	return api->known_revisions;
}

static void take_set(struct api *api, const cJSON *set)
{
	struct model *model = api->model;
	const struct volume_kind volume = volume_of(set);
	const bool is_new = model->set.is_deleted;
	struct api_revision *revision;

	if (is_new) {
		model->set.is_deleted = false;
		model->set.volume = volume;
		kubernetes_set_replicas(model, (int)json_int_at(set, "spec.replicas", 1));
	} else if (volume.size != model->set.volume.size || volume.class != model->set.volume.class) {
		rules_violation(model->rules, "deploy", "an apply changes the PVC template, which is immutable");
	}
	kubernetes_set_template(model, find_revision(api, set),
	                        str_equal(json_string_at(set, "spec.updateStrategy.type"), "OnDelete"));
	revision = &api->revisions[model->set.template];
	if (revision->number == 0) {
		cJSON_Delete(revision->annotations);
		revision->annotations = cJSON_Duplicate(json_at(set, "metadata.annotations"), true);
	}
	revision->number = ++api->last_number;
	if (!is_new)
		return;
	model->set.created_at = model->now;
	model->set.generation = 1;
	model->set.observed = 0;
}

/* This annotation has its own field manager, so an apply keeps it. */
static void set_paused(cJSON *set, const char *value)
{
	static const char manager[] =
	    "{\"manager\":\"" MANIFEST_STATE_MANAGER "\",\"operation\":\"Update\",\"fieldsV1\":"
	    "{\"f:metadata\":{\"f:annotations\":{\"f:" MANIFEST_ANNOTATION_PAUSED "\":{}}}}}";
	cJSON *metadata = json_member(set, "metadata"), *managers = json_member(metadata, "managedFields");

	json_set(json_member(metadata, "annotations"), MANIFEST_ANNOTATION_PAUSED, json_string(value));
	cJSON_DeleteItemFromArray(managers, 1);
	if (value)
		cJSON_AddItemToArray(managers, cJSON_Parse(manager));
}

void api_mark_pause(struct api *api, const char *value)
{
	set_paused(json_member(api->objects, API_SET_PATH), value);
}

void api_unmark_key(struct api *api)
{
	cJSON *metadata = json_member(json_member(api->objects, API_SET_PATH), "metadata");

	json_set(json_member(metadata, "annotations"), OPEN_ACCESS_ANNOTATION_KEY, NULL);
}

static void sort_keys(cJSON *object)
{
	_cleanup_strv_ struct strv keys = STRV_INIT;

	JSON_FOR_EACH (member, object)
		strv_add(&keys, member->string);
	strv_sort(&keys);
	ARRAY_FOR_EACH (key, keys.items, keys.count)
		json_set(object, *key, cJSON_DetachItemFromObjectCaseSensitive(object, *key));
}

/* The API server returns fields in a fixed order. Of the plugin's objects, only this one has several orders. */
static void order_fields(cJSON *set)
{
	cJSON *spec = json_member(set, "spec");

	json_set(spec, "template", cJSON_DetachItemFromObject(spec, "template"));
	sort_keys(json_member(json_member(set, "metadata"), "annotations"));
}

/* Returns the object as it would be stored. */
static cJSON *stored_form(struct api *api, const char *path, const cJSON *object)
{
	static const char managers[] =
	    "[{\"manager\":\"" MANIFEST_MANAGED_BY "\",\"operation\":\"Apply\",\"fieldsV1\":"
	    "{\"f:metadata\":{\"f:labels\":{},\"f:annotations\":{}},\"f:spec\":{},\"f:data\":{}}}]";
	const cJSON *live = api_get(api, path);
	cJSON *stored = cJSON_Duplicate(object, true), *data = NULL;

	JSON_FOR_EACH (item, json_get(object, "stringData")) {
		if (!data)
			json_set(stored, "data", data = cJSON_CreateObject());
		json_set(data, item->string,
		         string_taking(base64_encode(item->valuestring, strlen(item->valuestring))));
	}
	json_set(stored, "stringData", NULL);
	json_set(json_member(stored, "metadata"), "managedFields", cJSON_Parse(managers));
	json_set(json_member(stored, "metadata"), "uid", json_string(path));
	if (str_equal(path, API_SET_PATH))
		order_fields(stored);
	if (!live || !str_equal(path, API_SET_PATH))
		return stored;
	/* An apply keeps the number of replicas, and the other user's annotation. */
	json_set(json_member(stored, "spec"), "replicas", json_int(api->model->set.replicas));
	json_set(json_member(stored, "metadata"), "generation", json_int(api->model->set.generation));
	json_set(stored, "status", cJSON_Duplicate(json_get(live, "status"), true));
	set_paused(stored, json_string_at(live, "metadata.annotations|" MANIFEST_ANNOTATION_PAUSED));
	/* This stands for the patch with which a rollback restores a template exactly. */
	if (json_at(stored, "metadata.annotations|" MANIFEST_ANNOTATION_BACK))
		return stored;
	json_set(template_annotations(stored), RESTARTED,
	         json_string(json_string_at(live, "spec.template.metadata.annotations|" RESTARTED)));
	return stored;
}

bool api_would_change(struct api *api, const char *path, const cJSON *object)
{
	_cleanup_json_ cJSON *stored = stored_form(api, path, object);

	return !json_equal(stored, json_get(api->objects, path));
}

void api_apply(struct api *api, const char *path, const cJSON *object)
{
	cJSON *stored = stored_form(api, path, object);

	if (!api->objects)
		api->objects = cJSON_CreateObject();
	json_set(api->objects, path, stored);
	if (str_equal(path, API_SET_PATH))
		take_set(api, stored);
	if (str_equal(path, API_CONFIG_PATH)) {
		_cleanup_json_ cJSON *config = server_config(stored);

		api->model->set.expect = (int)json_int_at(config, "bootstrap_expect", 0);
		api->model->set.waives_age = rejoin_age_is_waived(config);
	}
}

void api_delete(struct api *api, const char *path)
{
	/* This takes up a revision that another user has just created. */
	api_get(api, path);
	json_set(api->objects, path, NULL);
	api->model->set.is_deleted |= str_equal(path, API_SET_PATH);
}
