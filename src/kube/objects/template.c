#include "kube/objects/template.h"

#include <stdlib.h>

#include "util/json.h"
#include "util/mem.h"

/* ------------------------------------------------------------------------------------------ the pod */

static cJSON *copy_of(const cJSON *json)
{
	return cJSON_IsObject(json) ? cJSON_Duplicate(json, true) : cJSON_CreateObject();
}

static void add_claims(const cJSON *set, const char *pod_name, cJSON *spec)
{
	cJSON *volumes = json_member(spec, "volumes");

	if (!cJSON_IsArray(volumes)) {
		volumes = cJSON_CreateArray();
		json_set(spec, "volumes", volumes);
	}
	JSON_FOR_EACH (claim, json_at(set, "spec.volumeClaimTemplates")) {
		const char *name = json_string_at(claim, "metadata.name");

		if (name && !json_named(volumes, name))
			cJSON_AddItemToArray(
			    volumes,
			    json_object("name", json_string(name), "persistentVolumeClaim",
			                json_object("claimName", json_stringf("%s-%s", name, pod_name), NULL), NULL));
	}
}

/*
 * Returns ownerReferences that point to the StatefulSet, or NULL if the StatefulSet does not exist yet. They are needed
 * because admission policies often reject pods that have no controller.
 */
static cJSON *owned_by(const cJSON *set)
{
	const char *uid = json_string_at(set, "metadata.uid");

	if (!uid)
		return NULL;
	return json_array(json_object("apiVersion", json_string("apps/v1"), "kind", json_string("StatefulSet"), "name",
	                              json_string(json_string_at(set, "metadata.name")), "uid", json_string(uid),
	                              "controller", json_bool(true), NULL));
}

cJSON *kube_template_pod(const cJSON *template, const cJSON *owner, const char *name)
{
	cJSON *spec = copy_of(json_get(template, "spec")), *labels = copy_of(json_at(template, "metadata.labels"));
	cJSON *metadata = json_object("name", json_string(name), "labels", labels, "annotations",
	                              copy_of(json_at(template, "metadata.annotations")), NULL);

	if (str_equal(json_string_at(owner, "kind"), "StatefulSet")) {
		json_set(labels, "statefulset.kubernetes.io/pod-name", json_string(name));
		json_set(metadata, "ownerReferences", owned_by(owner));
		add_claims(owner, name, spec);
	}
	return json_object("apiVersion", json_string("v1"), "kind", json_string("Pod"), "metadata", metadata, "spec",
	                   spec, NULL);
}

/* ------------------------------------------------------------------------------------ what it needs */

static struct kube_need *need(struct kube_needs *needs, const char *kind, const char *name)
{
	for (size_t i = 0; i < needs->count; i++)
		if (str_equal(needs->items[i].kind, kind) && str_equal(needs->items[i].name, name))
			return &needs->items[i];
	*ARRAY_PUSH(needs->items, needs->count) = (struct kube_need){ .kind = kind, .name = xstrdup(name) };
	return &needs->items[needs->count - 1];
}

/*
 * Adds the object that `reference` refers to. The reference contains the object's name, and may also contain one key or
 * a list of items with keys.
 */
static void add_reference(struct kube_needs *needs, const char *kind, const cJSON *reference, bool for_variables)
{
	const char *name = json_string_at(reference, json_get(reference, "secretName") ? "secretName" : "name");
	const char *key = json_string_at(reference, "key");
	struct kube_need *added;

	if (str_is_empty(name) || json_bool_at(reference, "optional", false))
		return;
	added = need(needs, kind, name);
	added->for_variables |= for_variables;
	if (key)
		strv_add_once(&added->keys, key);
	JSON_FOR_EACH (item, json_get(reference, "items"))
		if ((key = json_string_at(item, "key")))
			strv_add_once(&added->keys, key);
}

static void add_files(struct kube_needs *needs, const cJSON *source)
{
	add_reference(needs, "secret", json_get(source, "secret"), false);
	add_reference(needs, "configmap", json_get(source, "configMap"), false);
}

static void add_variables(struct kube_needs *needs, const cJSON *containers)
{
	JSON_FOR_EACH (container, containers) {
		JSON_FOR_EACH (item, json_get(container, "env")) {
			add_reference(needs, "secret", json_at(item, "valueFrom.secretKeyRef"), true);
			add_reference(needs, "configmap", json_at(item, "valueFrom.configMapKeyRef"), true);
		}
		JSON_FOR_EACH (item, json_get(container, "envFrom")) {
			add_reference(needs, "secret", json_get(item, "secretRef"), true);
			add_reference(needs, "configmap", json_get(item, "configMapRef"), true);
		}
	}
}

void kube_needs_of(const cJSON *spec, struct kube_needs *needs)
{
	const char *account = json_string_at(spec, "serviceAccountName");

	/* The default ServiceAccount is skipped, because Kubernetes recreates it automatically. */
	if (!str_is_empty(account) && !str_equal(account, "default"))
		need(needs, "serviceaccount", account);
	JSON_FOR_EACH (volume, json_get(spec, "volumes")) {
		add_files(needs, volume);
		JSON_FOR_EACH (source, json_at(volume, "projected.sources"))
			add_files(needs, source);
	}
	add_variables(needs, json_get(spec, "initContainers"));
	/*
	 * for_variables marks the objects that are read again when a container restarts. Clear it for the references
	 * collected so far, which are needed only when a new pod starts. This includes the variables of init
	 * containers, because init containers do not run again when a regular container restarts.
	 */
	for (size_t i = 0; i < needs->count; i++)
		needs->items[i].for_variables = false;
	add_variables(needs, json_get(spec, "containers"));
}

const char *kube_template_account(const cJSON *template)
{
	const char *name = json_string_at(template, "spec.serviceAccountName");

	if (str_is_empty(name))
		name = json_string_at(template, "spec.serviceAccount");
	return str_is_empty(name) ? "default" : name;
}

enum kube_resource kube_need_resource(const struct kube_need *need)
{
	if (str_equal(need->kind, "secret"))
		return KUBE_SECRETS;
	return str_equal(need->kind, "configmap") ? KUBE_CONFIGMAPS : KUBE_SERVICE_ACCOUNTS;
}

void kube_needs_release(struct kube_needs *needs)
{
	for (size_t i = 0; i < needs->count; i++) {
		free(needs->items[i].name);
		strv_release(&needs->items[i].keys);
	}
	free(needs->items);
	*needs = (struct kube_needs){ 0 };
}
