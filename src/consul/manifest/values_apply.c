/* This file applies values to the rendered objects, and determines how new values replace earlier values. */
#include "consul/manifest/values.h"

#include "consul/manifest/user_config.h"
#include "consul/model/labels.h"
#include "util/json.h"
#include "util/mem.h"

/*
 * Returns the object or array under key. If the key is missing, adds `empty` under that key and returns it. Takes
 * ownership of `empty`.
 */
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

/* An entry whose value is null removes that key from the target. */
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

/* Sets the field at a dotted path in target. Does nothing if value is NULL. */
static void merge_at(cJSON *target, const char *path, enum setting_merge merge, const cJSON *value)
{
	const char *dot = value ? strchr(path, '.') : NULL;

	if (dot) {
		_cleanup_free_ char *parent = xstrndup(path, (size_t)(dot - path));

		merge_at(part(target, parent, cJSON_CreateObject()), dot + 1, merge, value);
	} else if (merge == SETTING_ADD_ENTRIES) {
		add_entries(target, path, value);
	} else if (merge == SETTING_ADD_ITEMS) {
		add_items(target, path, value);
	} else {
		replace(target, path, value);
	}
}

/* ----------------------------------------------------------------------------------------- objects */

static bool applies_to(const struct setting *setting, enum setting_target target)
{
	return (setting->targets & target) && setting->merge != SETTING_CUSTOM;
}

/*
 * Adds the servers' selector to each constraint that has none, because a constraint without a selector would match no
 * pods.
 */
static void select_servers(cJSON *constraints, const cJSON *selector)
{
	cJSON *constraint;

	cJSON_ArrayForEach (constraint, constraints)
		if (!json_get(constraint, "labelSelector"))
			json_set(constraint, "labelSelector", cJSON_Duplicate(selector, true));
}

static void add_to_servers(const cJSON *values, cJSON *set)
{
	cJSON *template = json_member(json_member(set, "spec"), "template"), *spec = json_member(template, "spec");
	cJSON *container = json_member(spec, "containers")->child;

	FOR_EACH_SETTING (setting)
		if (applies_to(setting, SETTING_SERVERS))
			merge_at(setting->targets & SETTING_CONTAINER ? container : template, setting->path,
			         setting->merge, json_get(values, setting->field.name));
	select_servers(json_member(spec, "topologySpreadConstraints"), json_at(set, "spec.selector"));
}

/*
 * Returns a new object with the `entries`, such as labels or annotations, to add to a pod. Returns NULL if there are
 * none. Entries whose key is already in `own`, the pod's existing entries, are skipped. Entries that request sidecar
 * injection are also skipped, because a sidecar would prevent a job from completing.
 */
static cJSON *entries_to_add(const cJSON *entries, const cJSON *own)
{
	_cleanup_json_ cJSON *added = cJSON_CreateObject();

	JSON_FOR_EACH (entry, entries)
		if (!json_get(own, entry->string) && !strstr(entry->string, "inject"))
			replace(added, entry->string, entry);
	return added->child ? TAKE(added) : NULL;
}

/*
 * Applies one setting to `target`, which is a pod or one of its containers. This function is not used for server pods.
 */
static void share(const struct setting *setting, bool is_inherited, const cJSON *value, cJSON *target)
{
	const enum setting_merge merge = is_inherited ? SETTING_REPLACE : setting->merge;
	_cleanup_json_ cJSON *shared = NULL, *added = NULL;

	if (setting->shared_entry) {
		const cJSON *entry = json_get(value, setting->shared_entry);

		shared = entry ? json_object(setting->shared_entry, cJSON_Duplicate(entry, true), NULL) : NULL;
		value = shared;
	}
	if (merge == SETTING_ADD_ENTRIES)
		added = entries_to_add(value, json_at(target, setting->path));
	merge_at(target, setting->path, merge, merge == SETTING_ADD_ENTRIES ? added : value);
}

void values_add_to_pod(const cJSON *set, enum setting_target target, cJSON *pod)
{
	_cleanup_json_ cJSON *values = values_of(set);
	cJSON *spec = json_member(pod, "spec"), *container;

	FOR_EACH_SETTING (setting) {
		const bool is_inherited = setting->is_inherited || target == SETTING_IMAGE_CHECK;
		const cJSON *value;

		if (!applies_to(setting, target))
			continue;
		value = is_inherited ? settings_server_field(setting, set) : json_get(values, setting->field.name);
		if (!(setting->targets & SETTING_CONTAINER)) {
			share(setting, is_inherited, value, pod);
			continue;
		}
		cJSON_ArrayForEach (container, json_get(spec, "initContainers"))
			share(setting, is_inherited, value, container);
		cJSON_ArrayForEach (container, json_get(spec, "containers"))
			share(setting, is_inherited, value, container);
	}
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
	FOR_EACH_SETTING (setting)
		if (applies_to(setting, SETTING_METADATA) &&
		    (!setting->object_kind || str_equal(setting->object_kind, kind)))
			merge_at(object, setting->path, setting->merge, json_get(values, setting->field.name));
	if (str_equal(kind, "Service") && str_equal(json_string_at(metadata, "name"), client))
		add_to_service(json_get(values, "service"), object);
	if (str_equal(kind, "StatefulSet")) {
		_cleanup_free_ char *text = json_text(values);

		add_to_servers(values, object);
		if (values->child)
			json_set(part(metadata, "annotations", cJSON_CreateObject()), MANIFEST_ANNOTATION_VALUES,
			         json_string(text));
	}
}

/* --------------------------------------------------------------------------- replacing earlier values */

/* Removes from target the keys that are in `before` but not in `now`. */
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
	return cJSON_IsString(given) && json_equal(config, now) ? cJSON_Duplicate(given, true) : TAKE(config);
}

/* Returns the string that identifies a list item, or NULL if the item has no such string. */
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
		if (label ? str_equal(label_of(other), label) : json_equal(other, item))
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

/* Returns a copy of the values in which "config" is an object, even if it was HCL. */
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

	FOR_EACH_SETTING (setting) {
		const cJSON *source = setting->targets & SETTING_SERVERS ? earlier : live;

		replace(values, setting->field.name, json_get(source, setting->field.name));
	}
	return values;
}
