/* This file reads objects from files for `deploy -f`. */

#include "tasks/deploy/files.h"

#include <inttypes.h>

#include "consul/model/labels.h"
#include "kube/objects/secret.h"
#include "util/buf.h"
#include "util/file.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

/* This is the maximum nesting depth of directories. */
#define DEPTH_MAX ((size_t)50)

/*
 * Returns a location such as "consul.yaml, document 2" or "consul.yaml, document 2, item 3", as a new string. item is 0
 * if the document is not a List.
 */
static char *source_name(const char *path, size_t document, size_t item)
{
	_cleanup_free_ char *shown = str_visible(str_equal(path, "-") ? "standard input" : path, 512);

	if (item)
		return xasprintf("%s, document %zu, item %zu", shown, document, item);
	return xasprintf("%s, document %zu", shown, document);
}

/*
 * Removes the fields that Kubernetes and kubectl have added to an exported object, such as uid and resourceVersion.
 * They describe the original object, so the API server could reject an apply that contains them.
 */
static void drop_added(cJSON *json)
{
	static const char *const by_server[] = { "creationTimestamp", "deletionGracePeriodSeconds",
		                                 "deletionTimestamp", "generation",
		                                 "managedFields",     "resourceVersion",
		                                 "selfLink",          "uid" };
	cJSON *metadata = json_member(json, "metadata");
	cJSON *annotations = json_member(metadata, "annotations");
	bool is_exported = json_get(metadata, "uid") || json_get(metadata, "managedFields");

	if (is_exported)
		json_set(json, "status", NULL);
	for (size_t i = 0; metadata && i < ARRAY_SIZE(by_server); i++)
		json_set(metadata, by_server[i], NULL);
	if (annotations)
		json_set(annotations, "kubectl.kubernetes.io/last-applied-configuration", NULL);
	if (cJSON_IsNull(json_get(metadata, "namespace")))
		json_set(metadata, "namespace", NULL);
}

/* Checks spec.replicas. null is treated as an omitted field. A string is rejected, because it would be read as 0. */
static int check_replicas(cJSON *json, struct err *err)
{
	cJSON *spec = json_member(json, "spec");
	const cJSON *replicas = json_get(spec, "replicas");
	_cleanup_free_ char *shown = NULL;

	if (cJSON_IsNull(replicas))
		json_set(spec, "replicas", NULL);
	if (!cJSON_IsString(replicas))
		return 0;
	shown = str_visible(replicas->valuestring, 64);
	return err_set(err, ERR_INVALID,
	               "spec.replicas must be a number, but \"%s\" is a string: write it without quotes", shown);
}

/* Adds one object to list, and validates it. Takes ownership of json and source. */
static int add_object(cJSON *json, char *source, const char *namespace_name, struct apply_list *list, struct err *err)
{
	struct apply_object *object = apply_list_add(list, json);

	object->source = source;
	if (cJSON_IsObject(json))
		drop_added(json);
	if (cJSON_IsObject(json) && !json_get(json, "apiVersion") && !json_get(json, "kind")) {
		err_set(err, ERR_INVALID, "%s: apiVersion is missing", source);
		return err_hint(err, DEPLOY_FILES_HINT);
	}
	if (apply_check(json, namespace_name, err) < 0 || check_replicas(json, err) < 0)
		return err_wrap(err, "%s", source);
	manifest_complete(json);
	return 0;
}

static bool is_list(const cJSON *json)
{
	const char *kind = json_string_at(json, "kind");

	return kind && str_ends_with(kind, "List") && cJSON_IsArray(json_get(json, "items"));
}

/* Adds the objects of one document, which is a single object or a List. Takes ownership of json. */
static int add_document(cJSON *json, const char *path, size_t number, const char *namespace_name,
                        struct apply_list *list, struct err *err)
{
	cJSON *items, *item;
	size_t count = 0;
	int status = 0;

	if (!is_list(json))
		return add_object(json, source_name(path, number, 0), namespace_name, list, err);
	items = json_member(json, "items");
	while (status == 0 && (item = cJSON_DetachItemFromArray(items, 0)))
		status = add_object(item, source_name(path, number, ++count), namespace_name, list, err);
	cJSON_Delete(json);
	return status;
}

static int read_one(const char *path, const char *namespace_name, struct apply_list *list, struct err *err)
{
	_cleanup_buf_ struct buf text = { .max = DEPLOY_FILE_MAX, .secret = true };
	_cleanup_json_ cJSON *documents = NULL;
	cJSON *document;
	size_t number = 0;

	if (file_read_text(str_equal(path, "-") ? "/dev/stdin" : path, &text, err) < 0)
		return -1;
	/*
	 * kubectl adds a missing newline to the last line of a file. Do the same, so that a YAML block scalar on that
	 * line gets the same value as with kubectl.
	 */
	if (!str_ends_with(buf_text(&text), "\n") && buf_add(&text, "\n", 1) < 0)
		return err_set(err, ERR_TOO_LARGE, "read %s: more than %zu bytes", path, text.max);
	if (yaml_parse(buf_text(&text), text.len, &documents, err) < 0) {
		_cleanup_free_ char *shown = str_visible(path, 512);

		return err_wrap(err, "error parsing %s", shown);
	}
	while ((document = cJSON_DetachItemFromArray(documents, 0))) {
		number++;
		if (cJSON_IsNull(document))
			cJSON_Delete(document);
		else if (add_document(document, path, number, namespace_name, list, err) < 0)
			return -1;
	}
	return 0;
}

static bool is_manifest_name(const char *name)
{
	return str_ends_with(name, ".yaml") || str_ends_with(name, ".yml") || str_ends_with(name, ".json");
}

static int read_directory(const char *path, bool recursive, size_t depth, const char *namespace_name,
                          struct apply_list *list, size_t *ret_taken, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT, directories = STRV_INIT;

	if (depth > DEPTH_MAX)
		return err_set(err, ERR_TOO_LARGE, "read %s: more than %zu levels of nested directories", path,
		               DEPTH_MAX);
	if (file_list(path, &names, err) < 0 || (recursive && file_list_directories(path, &directories, err) < 0))
		return -1;
	for (size_t i = 0; i < names.count; i++) {
		_cleanup_free_ char *file = file_join(path, names.items[i]);

		if (!is_manifest_name(names.items[i]))
			continue;
		(*ret_taken)++;
		if (read_one(file, namespace_name, list, err) < 0)
			return -1;
	}
	for (size_t i = 0; i < directories.count; i++) {
		_cleanup_free_ char *directory = file_join(path, directories.items[i]);

		if (read_directory(directory, recursive, depth + 1, namespace_name, list, ret_taken, err) < 0)
			return -1;
	}
	return 0;
}

static int read_top(const char *path, bool recursive, const char *namespace_name, struct apply_list *list,
                    struct err *err)
{
	_cleanup_free_ char *shown = NULL;
	size_t taken = 0;

	if (read_directory(path, recursive, 1, namespace_name, list, &taken, err) < 0)
		return -1;
	if (taken > 0)
		return 0;
	shown = str_visible(path, 512);
	return err_set(err, ERR_CONFIG, "error reading [%s]: recognized file extensions are [.json .yaml .yml]", shown);
}

static int check_path(const char *path, struct err *err)
{
	if (str_starts_with(path, "http://") || str_starts_with(path, "https://"))
		return err_set(err, ERR_USAGE, "-f accepts files and directories, not URLs: download the file first");
	return str_equal(path, "-") ? 0 : file_stat(path, err);
}

/*
 * Splits each argument at commas, so that "a.yaml,b.yaml" means two files, unless a file with exactly that name exists.
 */
static void split_paths(const struct strv *given, struct strv *paths)
{
	for (size_t i = 0; i < given->count; i++)
		if (file_exists(given->items[i]) || file_is_directory(given->items[i]))
			strv_add(paths, given->items[i]);
		else
			strv_split(paths, given->items[i], ',');
}

int deploy_files_read(const struct strv *given, bool recursive, const char *namespace_name,
                      struct apply_list *ret_objects, struct err *err)
{
	_cleanup_strv_ struct strv paths = STRV_INIT;

	split_paths(given, &paths);
	for (size_t i = 0; i < paths.count; i++) {
		const char *path = paths.items[i];
		int status;

		if (check_path(path, err) < 0)
			return -1;
		if (!str_equal(path, "-") && file_is_directory(path))
			status = read_top(path, recursive, namespace_name, ret_objects, err);
		else
			status = read_one(path, namespace_name, ret_objects, err);
		if (status < 0)
			return -1;
	}
	if (ret_objects->count == 0)
		return err_set(err, ERR_CONFIG, "no objects passed to apply");
	return 0;
}

/* ------------------------------------------------------------------------------------- the live objects */

static int complete_set(struct apply_object *object, struct command_target target, struct deploy_files *files,
                        struct err *err)
{
	cJSON *spec = json_member(object->json, "spec");
	const int64_t wanted = json_int_at(spec, "replicas", 0), live = json_int_at(object->live, "spec.replicas", 1);

	target.set_name = json_string_at(object->json, "metadata.name");
	if (manifest_runs_consul(object->json))
		strv_add(&files->sets, target.set_name);
	if (!object->live || !cJSON_IsObject(spec))
		return 0;
	if (json_get(spec, "template") && json_at(object->live, "metadata.annotations|" MANIFEST_ANNOTATION_VALUES) &&
	    !json_at(object->json, "metadata.annotations|" MANIFEST_ANNOTATION_VALUES))
		strv_addf(&files->losses, "%s: the settings from an earlier `deploy --values`", object->resource);
	apply_take_defaults(object->json, object->live);
	object->is_part = !json_get(spec, "template");
	if (!json_get(spec, "replicas"))
		json_set(spec, "replicas", json_int(live));
	if (json_int_at(spec, "replicas", 0) == live)
		return 0;
	err_set(err, ERR_REFUSED,
	        "statefulset.apps/%s has %" PRId64 " replica%s, but the files specify %" PRId64
	        "; applying files cannot change the number of servers",
	        target.set_name, live, PLURAL(live), wanted);
	return printed_hint(err, target, "to change it: kubectl consul scale %" PRId64 " {set}", wanted);
}

int deploy_files_locate(struct kube_client *client, const char *namespace_name, const struct apply_list *objects,
                        int64_t deadline_ms, struct deploy_files *ret, struct err *err)
{
	struct apply_list *list = &ret->objects.applied;

	apply_list_copy(list, objects);
	if (apply_locate(client, MANIFEST_MANAGED_BY, list, namespace_name, deadline_ms, err) < 0 ||
	    apply_read(client, list, deadline_ms, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, list->items, list->count)
		if (apply_is_kind(object, "StatefulSet") &&
		    complete_set(object, kube_client_target(client, namespace_name, NULL), ret, err) < 0)
			return err_wrap(err, "%s", object->source);
	return 0;
}

void deploy_files_release(struct deploy_files *files)
{
	deploy_objects_release(&files->objects);
	strv_release(&files->sets);
	strv_release(&files->warnings);
	strv_release(&files->losses);
}

/* ---------------------------------------------------------------------------- values in the user's files */

/*
 * Returns whether the plugin has updated this key since the object was created. A managedFields entry that also owns
 * the managed-by label is ignored, because it dates from the creation of the object.
 */
static bool was_replaced(const cJSON *live, const char *key)
{
	_cleanup_free_ char *field = xasprintf("f:%s", key);

	JSON_FOR_EACH (entry, json_at(live, "metadata.managedFields"))
		if (str_equal(json_string_at(entry, "manager"), MANIFEST_MANAGED_BY) &&
		    str_equal(json_string_at(entry, "operation"), "Update") &&
		    json_get(json_at(entry, "fieldsV1.f:data"), field) &&
		    !json_at(entry, "fieldsV1.f:metadata.f:labels|f:app.kubernetes.io/managed-by"))
			return true;
	return false;
}

/*
 * Returns the value of a key in a Secret or ConfigMap, or NULL if it cannot be read. The caller frees the result with
 * free_secret.
 */
static char *live_text(const cJSON *live, bool is_secret, const char *key)
{
	_cleanup_err_ struct err unreadable = ERR_INIT;
	char *text = NULL;

	if (!is_secret)
		return xstrdup_null(cJSON_GetStringValue(json_get(json_get(live, "data"), key)));
	return secret_text(live, key, &text, &unreadable) == 0 ? text : NULL;
}

static void keep_replaced(struct apply_object *object, struct strv *warnings)
{
	const bool is_secret = str_equal(json_string_at(object->json, "kind"), "Secret");
	cJSON *values = json_member(object->json, is_secret ? "stringData" : "data");
	_cleanup_strv_ struct strv keys = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	JSON_FOR_EACH (item, json_get(object->live, "data")) {
		const char *in_file = cJSON_GetStringValue(json_get(values, item->string));
		_cleanup_secret_ char *text = live_text(object->live, is_secret, item->string);

		if (!in_file || !text || str_equal(in_file, text) || !was_replaced(object->live, item->string))
			continue;
		/*
		 * Replace the file's value with the live value in "data". Applying an unchanged value does not conflict
		 * with any field manager.
		 */
		json_set(values, item->string, NULL);
		if (!json_member(object->json, "data"))
			json_set(object->json, "data", cJSON_CreateObject());
		json_set(json_member(object->json, "data"), item->string, cJSON_Duplicate(item, true));
		strv_take(&keys, str_visible(item->string, 0));
	}
	if (keys.count == 0)
		return;
	if (is_secret && !values->child)
		json_set(object->json, "stringData", NULL);
	list = strv_join(&keys, ", ", " and ");
	strv_addf(warnings,
	          "%s keeps its current data for %s, because the plugin has changed that data in the cluster. To apply "
	          "the file's values anyway, add --force-conflicts",
	          object->resource, list);
}

void deploy_files_keep_replaced(struct deploy_files *files)
{
	ARRAY_FOR_EACH (object, files->objects.applied.items, files->objects.applied.count)
		if (manifest_is_ours(object->live))
			keep_replaced(object, &files->warnings);
}
