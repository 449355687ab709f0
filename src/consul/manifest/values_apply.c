/* What values do to the objects, and how they replace earlier values. */
#include "consul/manifest/values.h"

#include "consul/manifest/manifest.h"
#include "consul/manifest/user_config.h"
#include "consul/model/labels.h"
#include "util/json.h"
#include "util/mem.h"
#include "values_fields.h"

/* The object or list under key, which is made if there is none. */
static cJSON *part(cJSON *object, const char *key, cJSON *empty)
{
	cJSON *present = json_member(object, key);

	if (!present) {
		json_set(object, key, empty);
		return empty;
	}
	cJSON_Delete(empty);
	return present;
}

/* An entry with null removes that key. */
static void add_entries(cJSON *object, const char *key, const cJSON *entries)
{
	cJSON *target = entries ? part(object, key, cJSON_CreateObject()) : NULL;

	JSON_FOR_EACH (entry, entries)
		json_set(target, entry->string, cJSON_IsNull(entry) ? NULL : cJSON_Duplicate(entry, true));
}

static void add_items(cJSON *object, const char *key, const cJSON *items)
{
	cJSON *target = items ? part(object, key, cJSON_CreateArray()) : NULL;

	JSON_FOR_EACH (item, items)
		cJSON_AddItemToArray(target, cJSON_Duplicate(item, true));
}

static void replace(cJSON *object, const char *key, const cJSON *value)
{
	if (value)
		json_set(object, key, cJSON_Duplicate(value, true));
}

/* ----------------------------------------------------------------------------------------- objects */

/* A constraint without a selector would count no pods. */
static void select_servers(cJSON *constraints, const cJSON *selector)
{
	cJSON *constraint;

	cJSON_ArrayForEach (constraint, constraints)
		if (!json_get(constraint, "labelSelector"))
			json_set(constraint, "labelSelector", cJSON_Duplicate(selector, true));
}

static void add_to_pods(const cJSON *values, cJSON *set)
{
	cJSON *template = json_member(json_member(set, "spec"), "template"), *spec = json_member(template, "spec");
	cJSON *metadata = json_member(template, "metadata"), *container = json_member(spec, "containers")->child;

	add_entries(metadata, "labels", json_get(values, "podLabels"));
	add_entries(metadata, "annotations", json_get(values, "podAnnotations"));
	add_entries(spec, "affinity", json_get(values, "affinity"));
	add_entries(spec, "securityContext", json_get(values, "securityContext"));
	add_entries(container, "securityContext", json_get(values, "containerSecurityContext"));
	replace(spec, "nodeSelector", json_get(values, "nodeSelector"));
	replace(spec, "tolerations", json_get(values, "tolerations"));
	replace(spec, "topologySpreadConstraints", json_get(values, "topologySpreadConstraints"));
	select_servers(json_member(spec, "topologySpreadConstraints"), json_at(set, "spec.selector"));
	replace(spec, "imagePullSecrets", json_get(values, "imagePullSecrets"));
	replace(spec, "priorityClassName", json_get(values, "priorityClassName"));
	add_items(spec, "volumes", json_get(values, "volumes"));
	replace(container, "resources", json_get(values, "resources"));
	replace(container, "envFrom", json_get(values, "envFrom"));
	add_items(container, "env", json_get(values, "env"));
	add_items(container, "volumeMounts", json_get(values, "volumeMounts"));
}

/* The job's own entries win. An injected sidecar would keep the job from completing. */
static void add_job_entries(cJSON *metadata, const char *key, const cJSON *entries)
{
	JSON_FOR_EACH (entry, entries)
		if (!json_get(json_get(metadata, key), entry->string) && !strstr(entry->string, "inject"))
			replace(part(metadata, key, cJSON_CreateObject()), entry->string, entry);
}

void values_add_to_job(const cJSON *values, cJSON *template)
{
	cJSON *metadata = json_member(template, "metadata"), *spec = json_member(template, "spec");
	const cJSON *nodes = json_at(values, "affinity.nodeAffinity");

	add_job_entries(metadata, "labels", json_get(values, "podLabels"));
	add_job_entries(metadata, "annotations", json_get(values, "podAnnotations"));
	replace(spec, "nodeSelector", json_get(values, "nodeSelector"));
	replace(spec, "tolerations", json_get(values, "tolerations"));
	replace(spec, "priorityClassName", json_get(values, "priorityClassName"));
	if (nodes)
		replace(part(spec, "affinity", cJSON_CreateObject()), "nodeAffinity", nodes);
}

static void add_to_service(const cJSON *service, cJSON *object)
{
	cJSON *metadata = json_member(object, "metadata"), *spec = json_member(object, "spec");

	JSON_FOR_EACH (item, service) {
		if (str_equal(item->string, "annotations") || str_equal(item->string, "labels"))
			add_entries(metadata, item->string, item);
		else
			replace(spec, item->string, item);
	}
}

void values_add(const cJSON *values, const char *name, cJSON *object)
{
	_cleanup_free_ char *client = xasprintf("%s-client", name);
	const char *kind = json_string_at(object, "kind");
	cJSON *metadata = json_member(object, "metadata");

	if (!values)
		return;
	add_entries(metadata, "labels", json_get(values, "labels"));
	add_entries(metadata, "annotations", json_get(values, "annotations"));
	if (str_equal(kind, "ServiceAccount"))
		add_entries(metadata, "annotations", json_get(values, "serviceAccountAnnotations"));
	if (str_equal(kind, "Service") && str_equal(json_string_at(metadata, "name"), client))
		add_to_service(json_get(values, "service"), object);
	if (str_equal(kind, "StatefulSet")) {
		_cleanup_free_ char *text = json_text(values);

		add_to_pods(values, object);
		if (values->child)
			json_set(part(metadata, "annotations", cJSON_CreateObject()), MANIFEST_ANNOTATION_VALUES,
			         json_string(text));
	}
}

/* ------------------------------------------------------------------------------- values after values */

/* Removes from target what before has and now has not. */
static void take_back(cJSON *target, const cJSON *before, const cJSON *now)
{
	JSON_FOR_EACH (item, before) {
		cJSON *present = json_member(target, item->string);
		const cJSON *kept = json_get(now, item->string);

		if (cJSON_IsObject(item) && cJSON_IsObject(present))
			take_back(present, item, kept);
		if (present && !kept && !(cJSON_IsObject(present) && present->child))
			json_set(target, item->string, NULL);
	}
}

static void add_deep(cJSON *target, const cJSON *more)
{
	JSON_FOR_EACH (item, more) {
		cJSON *present = json_member(target, item->string);

		if (cJSON_IsObject(item) && cJSON_IsObject(present))
			add_deep(present, item);
		else
			replace(target, item->string, item);
	}
}

cJSON *values_config(const cJSON *before, const cJSON *values, const cJSON *live)
{
	const cJSON *given = json_get(values, "config");
	_cleanup_json_ cJSON *config = user_config_keys(live), *then = user_config_keys(json_get(before, "config"));
	_cleanup_json_ cJSON *now = user_config_keys(given);

	take_back(config, then, now);
	add_deep(config, now);
	if (!config || !config->child)
		return NULL;
	if (user_config_is_same(config, live))
		return cJSON_Duplicate(live, true);
	return cJSON_IsString(given) && cJSON_Compare(config, now, true) ? cJSON_Duplicate(given, true) : TAKE(config);
}

/* What tells an item of a list from the others; NULL: nothing does. */
static const char *label_of(const cJSON *item)
{
	static const char *const keys[] = { "name", "mountPath", "topologyKey", "key" };

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		if (json_string_at(item, keys[i]))
			return json_string_at(item, keys[i]);
	return cJSON_IsString(item) ? item->valuestring : NULL;
}

static bool has_same(const cJSON *list, const cJSON *item)
{
	const char *label = label_of(item);

	JSON_FOR_EACH (other, list)
		if (label ? str_equal(label_of(other), label) : cJSON_Compare(other, item, true))
			return true;
	return false;
}

static void list_removed(const char *path, const cJSON *before, const cJSON *now, struct strv *paths)
{
	JSON_FOR_EACH (item, before) {
		const cJSON *kept = item->string ? json_get(now, item->string) : NULL;
		_cleanup_free_ char *below = NULL;

		if (!item->string) {
			const char *label = label_of(item);
			_cleanup_free_ char *text = label ? xstrdup(label) : json_text(item);
			_cleanup_free_ char *shown = str_visible(text, 64);

			if (!has_same(now, item))
				strv_addf(paths, "%s[%s]", path, shown);
			continue;
		}
		below = *path ? xasprintf("%s.%s", path, item->string) : xstrdup(item->string);
		if (!kept)
			strv_add(paths, below);
		else if (item->child)
			list_removed(below, item, kept, paths);
	}
}

/* A copy in which "config" is an object. */
static cJSON *with_keys(const cJSON *values)
{
	cJSON *copy = cJSON_Duplicate(values, true);

	if (json_get(values, "config"))
		json_set(copy, "config", user_config_keys(json_get(values, "config")));
	return copy;
}

void values_list_removed(const cJSON *before, const cJSON *values, struct strv *paths)
{
	_cleanup_json_ cJSON *then = with_keys(before), *now = with_keys(values);

	list_removed("", then, now, paths);
}

cJSON *values_going_back(const cJSON *earlier, const cJSON *live)
{
	cJSON *values = cJSON_CreateObject();

	for (const struct values_field *field = values_fields; field->name; field++)
		replace(values, field->name, json_get(field->is_of_pods ? earlier : live, field->name));
	return values;
}
