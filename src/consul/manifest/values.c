/* Reading and checking a values file, and what its values do to the objects. */
#include "consul/manifest/values.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "consul/manifest/manifest.h"
#include "consul/manifest/user_config.h"
#include "consul/model/labels.h"
#include "consul/model/parse.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"
#include "values_fields.h"

/* Most problems in one error. */
#define PROBLEMS_SHOWN ((size_t)8)

/* ------------------------------------------------------------------------------- keys and their kinds */

static char *path_of(const char *above, const char *key)
{
	_cleanup_free_ char *shown = str_visible(key, 128);

	return *above ? xasprintf("%s.%s", above, shown) : xstrdup(shown);
}

static const struct values_field *find_field(const struct values_field *fields, const char *name)
{
	for (const struct values_field *field = fields; field->name; field++)
		if (str_equal(field->name, name))
			return field;
	return NULL;
}

static size_t add_options(const struct option *table, struct values_field *fields)
{
	size_t count = 0;

	for (const struct option *option = table; option->name; option++)
		if (option->key)
			fields[count++] = (struct values_field){
				.name = option->key, .kind = VALUES_OPTION, .option = option, .help = option->help
			};
	return count;
}

/* All keys of the file: those of options, then values_fields. The tables of groups follow it, in the same new block. */
static struct values_field *all_fields(const struct values_options *options)
{
	size_t most = 1, count = 0;
	struct values_field *fields, *group;

	for (const struct values_field *field = values_fields; field->name; field++)
		most++;
	for (const struct values_options *set = options; set && set->table; set++, most++)
		for (const struct option *option = set->table; option->name; option++)
			most++;
	fields = xcalloc(2 * most, sizeof(*fields));
	group = fields + most;
	for (const struct values_options *set = options; set && set->table; set++) {
		if (!set->group) {
			count += add_options(set->table, fields + count);
			continue;
		}
		fields[count++] = (struct values_field){
			.name = set->group, .kind = VALUES_OBJECT, .fields = group, .help = set->help
		};
		group += add_options(set->table, group) + 1;
	}
	for (const struct values_field *field = values_fields; field->name; field++)
		fields[count++] = *field;
	return fields;
}

static void say_unknown(const struct values_field *fields, const char *path, const char *key, struct strv *problems)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	const char *nearest;

	if (str_equal(path, "name") || str_equal(path, "namespace")) {
		strv_addf(problems, "\"%s\" is not a key of this file: use --%s", path, path);
		return;
	}
	for (const struct values_field *field = fields; field->name; field++)
		strv_add(&names, field->name);
	nearest = format_nearest(key, &names);
	strv_addf(problems, "unknown key \"%s\"%s%s%s", path, nearest ? ": did you mean \"" : "",
	          nearest ? nearest : "", nearest ? "\"?" : "");
}

static bool is_quantity(const char *text)
{
	static const char *const units[] = { "",   "m",  "k",  "M",  "G",  "T",  "P", "E",
		                             "Ki", "Mi", "Gi", "Ti", "Pi", "Ei", NULL };
	size_t whole = strspn(text, "0123456789"), fraction = 0;

	if (text[whole] == '.')
		fraction = 1 + strspn(text + whole + 1, "0123456789");
	return whole + fraction > 0 && str_is_one_of(text + whole + fraction, units);
}

/* A number becomes the string that Kubernetes has. */
static void check_quantity(cJSON **value, const char *path, struct strv *problems)
{
	if (cJSON_IsNumber(*value)) {
		_cleanup_free_ char *text = json_text(*value);
		cJSON *string = json_string(text);

		string->string = xstrdup_null((*value)->string);
		*value = string;
	}
	if (!cJSON_IsString(*value) || !is_quantity((*value)->valuestring))
		strv_addf(problems, "\"%s\" must be a quantity, such as 500m or 1Gi", path);
}

static void check_text(const struct values_field *field, const cJSON *value, const char *path, struct strv *problems)
{
	_cleanup_strv_ struct strv choices = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	if (!cJSON_IsString(value)) {
		strv_addf(problems, "\"%s\" must be a string%s", path,
		          cJSON_IsNumber(value) || cJSON_IsBool(value) ? ": put the value in quotes" : "");
		return;
	}
	if (!field->choices || str_is_one_of(value->valuestring, field->choices))
		return;
	for (size_t i = 0; field->choices[i]; i++)
		strv_add(&choices, field->choices[i]);
	list = strv_join(&choices, ", ", " or ");
	strv_addf(problems, "\"%s\" must be %s", path, list);
}

/* Returns the settings, or what is to replace them. */
static cJSON *check_settings(cJSON *value, const char *path, struct strv *problems)
{
	_cleanup_err_ struct err err = ERR_INIT;
	cJSON *extra = NULL;

	if (!cJSON_IsString(value)) {
		if (!cJSON_IsObject(value))
			strv_addf(problems, "\"%s\" must be an object, or a text in HCL", path);
		return value;
	}
	if (user_config_from_text(value->valuestring, &extra, &err) < 0) {
		strv_addf(problems, "%s: %s", path, err.message);
		return value;
	}
	replace_string(&extra->string, xstrdup(value->string));
	return extra;
}

/* Returns what is to replace it: its text for the option. A flag or a number may be in quotes. */
static cJSON *check_option(const struct option *option, cJSON *value, const char *path, struct strv *problems)
{
	_cleanup_json_ cJSON *plain =
	    cJSON_IsString(value) ? yaml_plain(value->valuestring) : cJSON_Duplicate(value, true);
	_cleanup_free_ char *text = plain ? json_text(plain) : xstrdup("");
	cJSON *checked = value;
	int64_t number;

	if (option->kind == OPTION_FLAG && !cJSON_IsBool(plain)) {
		strv_addf(problems, "\"%s\" must be true or false", path);
	} else if (option->kind == OPTION_INT &&
	           (str_to_int64(text, &number) < 0 || number < option->min || number > option->max)) {
		strv_addf(problems, "\"%s\" must be a whole number from %" PRId64 " to %" PRId64, path, option->min,
		          option->max);
	} else if (option->kind == OPTION_FLAG || option->kind == OPTION_INT) {
		checked = json_string(text);
		checked->string = xstrdup(value->string);
	} else if (str_equal(option->value_name, "SIZE")) {
		check_quantity(&checked, path, problems);
	} else {
		check_text(&(struct values_field){ .choices = option->choices }, value, path, problems);
	}
	return checked;
}

static void check_object(const struct values_field *of, cJSON *object, const char *path, struct strv *problems);

static void check_entries(enum values_kind kind, cJSON *object, const char *path, struct strv *problems)
{
	static const struct values_field text = { .kind = VALUES_TEXT };
	cJSON *entry = object->child, *next;

	for (; entry; entry = next) {
		_cleanup_free_ char *below = path_of(path, entry->string);
		cJSON *checked = entry;

		next = entry->next;
		if (cJSON_IsNull(entry)) {
			if (kind == VALUES_TEXTS)
				strv_addf(problems, "\"%s\" has no value: for an empty one write \"\"", below);
			cJSON_Delete(cJSON_DetachItemViaPointer(object, entry));
			continue;
		}
		if (kind == VALUES_TEXTS)
			check_text(&text, entry, below, problems);
		else
			check_quantity(&checked, below, problems);
		if (checked != entry)
			cJSON_ReplaceItemViaPointer(object, entry, checked);
	}
}

/* One value, or one item of a list. Returns it, or what is to replace it. */
static cJSON *check_value(const struct values_field *field, cJSON *value, const char *path, struct strv *problems)
{
	switch (field->kind) {
	case VALUES_TEXT:
		check_text(field, value, path, problems);
		return value;
	case VALUES_NUMBER:
		if (!cJSON_IsNumber(value))
			strv_addf(problems, "\"%s\" must be a number", path);
		return value;
	case VALUES_FLAG:
		if (!cJSON_IsBool(value))
			strv_addf(problems, "\"%s\" must be true or false", path);
		return value;
	case VALUES_QUANTITY:
		check_quantity(&value, path, problems);
		return value;
	case VALUES_SETTINGS:
		return check_settings(value, path, problems);
	case VALUES_OPTION:
		return check_option(field->option, value, path, problems);
	case VALUES_TEXTS:
	case VALUES_QUANTITIES:
	case VALUES_OBJECT:
	case VALUES_FREE:
		break;
	}
	if (!cJSON_IsObject(value))
		strv_addf(problems, "\"%s\" must be an object", path);
	else if (field->kind == VALUES_OBJECT)
		check_object(field, value, path, problems);
	else if (field->kind != VALUES_FREE)
		check_entries(field->kind, value, path, problems);
	return value;
}

static void check_list(const struct values_field *field, cJSON *list, const char *path, struct strv *problems)
{
	size_t number = 0;

	if (!cJSON_IsArray(list)) {
		strv_addf(problems, "\"%s\" must be a list", path);
		return;
	}
	for (cJSON *item = list->child; item; item = item->next) {
		_cleanup_free_ char *below = xasprintf("%s[%zu]", path, number++);
		cJSON *checked = check_value(field, item, below, problems);

		if (checked != item) {
			cJSON_ReplaceItemViaPointer(list, item, checked);
			item = checked;
		}
	}
}

static void check_object(const struct values_field *of, cJSON *object, const char *path, struct strv *problems)
{
	const struct values_field *fields = of->fields;
	cJSON *item = object->child, *next;

	for (; item; item = next) {
		const struct values_field *field = find_field(fields, item->string);
		_cleanup_free_ char *below = path_of(path, item->string);
		cJSON *checked = item;

		next = item->next;
		if (!field)
			say_unknown(fields, below, item->string, problems);
		else if (cJSON_IsNull(item) && of->keeps_null)
			continue;
		else if (cJSON_IsNull(item))
			cJSON_Delete(cJSON_DetachItemViaPointer(object, item));
		else if (field->is_list)
			check_list(field, item, below, problems);
		else
			checked = check_value(field, item, below, problems);
		if (checked != item)
			cJSON_ReplaceItemViaPointer(object, item, checked);
	}
	for (const struct values_field *field = fields; field->name; field++)
		if (field->is_required && !json_get(object, field->name))
			strv_addf(problems, "\"%s.%s\" is missing", path, field->name);
}

/* ------------------------------------------------------------------- what deploy has there itself */

static bool has_item(const cJSON *list, const char *key, const char *value)
{
	JSON_FOR_EACH (item, list)
		if (str_equal(json_string_at(item, key), value))
			return true;
	return false;
}

/* Items of a list that are told apart by key: none that deploy has, and none twice. */
static void check_items(const cJSON *values, const char *list, const char *key, const cJSON *own, struct strv *problems)
{
	_cleanup_strv_ struct strv seen = STRV_INIT;

	JSON_FOR_EACH (item, json_get(values, list)) {
		const char *value = json_string_at(item, key);
		_cleanup_free_ char *shown = str_visible(value ? value : "", 128);

		if (has_item(own, key, value))
			strv_addf(problems, "%s: \"%s\" is set by deploy: choose another %s", list, shown, key);
		else if (strv_contains(&seen, value))
			strv_addf(problems, "%s: \"%s\" is there twice", list, shown);
		strv_add(&seen, value ? value : "");
	}
}

static void check_labels(const cJSON *labels, const char *path, struct strv *problems)
{
	_cleanup_json_ cJSON *own = manifest_labels_of("consul");

	JSON_FOR_EACH (item, labels)
		if (json_get(own, item->string) || str_starts_with(item->string, MANIFEST_ANNOTATION_PREFIX))
			strv_addf(problems, "%s: \"%s\" is set by deploy", path, item->string);
}

/* All users who can read pods and StatefulSets can read the values. */
static void check_secrets(const cJSON *values, struct strv *problems)
{
	static const char *const ends[] = { "TOKEN", "SECRET", "PASSWORD", "LICENSE" };

	JSON_FOR_EACH (item, json_get(values, "env")) {
		const char *name = json_string_at(item, "name");

		for (size_t i = 0; name && i < ARRAY_SIZE(ends); i++)
			if (str_ends_with(name, ends[i]) && !str_is_empty(json_string_at(item, "value")))
				strv_addf(problems,
				          "env: \"%s\" contains a secret: store it in a Secret, and use "
				          "valueFrom.secretKeyRef",
				          name);
	}
}

/* A cluster with everything has all entries that deploy may need. */
static void check_own(const cJSON *values, struct strv *problems)
{
	static const struct manifest_settings everything = {
		.namespace_name = "consul",
		.name = "consul",
		.image = MANIFEST_IMAGE,
		.datacenter = MANIFEST_DATACENTER,
		.storage_size = MANIFEST_STORAGE_SIZE,
		.license_secret = "consul",
		.tls = MANIFEST_TLS_ON,
		.acls = true,
	};
	_cleanup_json_ cJSON *set = manifest_statefulset(&everything), *volumes = NULL;
	const cJSON *container = manifest_consul_container(set);

	volumes = cJSON_Duplicate(json_at(set, "spec.template.spec.volumes"), true);
	cJSON_AddItemToArray(volumes, json_object("name", json_string("data"), NULL));
	check_items(values, "volumes", "name", volumes, problems);
	check_items(values, "volumeMounts", "mountPath", json_get(container, "volumeMounts"), problems);
	check_items(values, "env", "name", json_get(container, "env"), problems);
	check_labels(json_get(values, "labels"), "labels", problems);
	check_labels(json_get(values, "annotations"), "annotations", problems);
	check_labels(json_get(values, "serviceAccountAnnotations"), "serviceAccountAnnotations", problems);
	check_labels(json_get(values, "podLabels"), "podLabels", problems);
	check_labels(json_get(values, "podAnnotations"), "podAnnotations", problems);
	check_labels(json_at(values, "service.labels"), "service.labels", problems);
	check_labels(json_at(values, "service.annotations"), "service.annotations", problems);
	if (json_string_at(values, "service.clusterIP") && !parse_is_ip(json_string_at(values, "service.clusterIP")))
		strv_add(problems, "service.clusterIP: must be an IP address");
	check_secrets(values, problems);
}

static void check_names(const cJSON *values, struct strv *problems)
{
	JSON_FOR_EACH (item, json_get(values, VALUES_NAMES)) {
		_cleanup_free_ char *name = manifest_certificate_name(item->valuestring);
		_cleanup_free_ char *shown = str_visible(item->valuestring, 128);

		if (!name)
			strv_addf(problems,
			          VALUES_NAMES ": \"%s\" is neither a DNS name in lower case nor an IP address", shown);
	}
}

static void check_config(const cJSON *values, struct strv *problems)
{
	_cleanup_err_ struct err err = ERR_INIT;
	const cJSON *config = json_get(values, "config");

	if (config && user_config_check(config, &err) < 0)
		strv_addf(problems, "config: %s", err.message);
}

/* --------------------------------------------------------------------------------------------- files */

static int fail(struct strv *problems, struct err *err)
{
	size_t more = problems->count > PROBLEMS_SHOWN ? problems->count - PROBLEMS_SHOWN : 0;
	_cleanup_free_ char *text = NULL;

	while (problems->count > PROBLEMS_SHOWN) {
		free(problems->items[--problems->count]);
		problems->items[problems->count] = NULL;
	}
	if (more > 0)
		strv_addf(problems, "%zu more", more);
	text = strv_join(problems, "; ", "; ");
	return err_set(err, ERR_CONFIG, "%s", text);
}

/* The first words in quotes of each problem of check_object are the path of its key. */
static int check_keys(cJSON *file, const struct values_options *options, const char *text, size_t length,
                      struct err *err)
{
	_cleanup_free_ struct values_field *fields = all_fields(options);
	_cleanup_strv_ struct strv problems = STRV_INIT;

	check_object(&(struct values_field){ .fields = fields }, file, "", &problems);
	for (size_t i = 0; i < problems.count && i < PROBLEMS_SHOWN; i++) {
		const char *quote = strchr(problems.items[i], '"');
		_cleanup_free_ char *path = quote ? xstrndup(quote + 1, strcspn(quote + 1, "\"")) : NULL;
		size_t line =
		    path && !str_starts_with(problems.items[i], "config: ") ? yaml_line_of(text, length, path) : 0;

		if (line > 0)
			replace_string(&problems.items[i], xasprintf("line %zu: %s", line, problems.items[i]));
	}
	return problems.count > 0 ? fail(&problems, err) : 0;
}

/* Takes the keys of options out of the file. */
static cJSON *take_keys(cJSON *file)
{
	cJSON *keys = NULL, *next;

	for (cJSON *item = file->child; item; item = next) {
		next = item->next;
		if (find_field(values_fields, item->string))
			continue;
		if (!keys)
			keys = cJSON_CreateObject();
		/* An item keeps its key. */
		cJSON_AddItemToArray(keys, cJSON_DetachItemViaPointer(file, item));
	}
	return keys;
}

static int check(const cJSON *values, struct err *err)
{
	_cleanup_strv_ struct strv problems = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	check_own(values, &problems);
	check_names(values, &problems);
	check_config(values, &problems);
	if (problems.count > 0)
		return fail(&problems, err);
	text = json_text(values);
	if (strlen(text) > VALUES_TEXT_MAX)
		return err_set(err, ERR_TOO_LARGE, "more than %zu KiB of values", VALUES_TEXT_MAX / 1024);
	return 0;
}

/* A key that the values of HashiCorp's or Bitnami's chart have, and ours have not. NULL: none. */
static const char *key_of_chart(const cJSON *values)
{
	static const char *const keys[] = { "global",      "server",      "client",          "connectInject",
		                            "syncCatalog", "meshGateway", "externalServers", "replicaCount" };

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		if (json_get(values, keys[i]))
			return keys[i];
	return NULL;
}

void values_file_release(struct values_file *file)
{
	cJSON_Delete(file->values);
	cJSON_Delete(file->keys);
	*file = (struct values_file){ 0 };
}

int values_parse(const char *text, size_t length, const struct values_options *options, struct values_file *ret_file,
                 struct err *err)
{
	_cleanup_json_ cJSON *documents = NULL, *values = NULL, *keys = NULL;

	if (yaml_parse(text, length, &documents, err) < 0 || yaml_check_keys(text, length, err) < 0)
		return -1;
	if (cJSON_GetArraySize(documents) > 1)
		return err_set(err, ERR_CONFIG, "the file must contain one document");
	values = cJSON_DetachItemFromArray(documents, 0);
	if (!values)
		values = cJSON_CreateObject();
	if (!cJSON_IsObject(values))
		return err_set(err, ERR_CONFIG, "the file must contain keys with values, such as \"resources:\"");
	if (json_get(values, "kind") && json_get(values, "apiVersion")) {
		err_set(err, ERR_CONFIG, "this is a Kubernetes object, not a values file");
		return err_hint(err,
		                "apply objects with -f; for the keys of a values file: kubectl consul explain values");
	}
	if (key_of_chart(values)) {
		err_set(err, ERR_CONFIG, "these are values of the Helm chart (\"%s\"), and deploy has other keys",
		        key_of_chart(values));
		return err_hint(err, "give this file to helm; for the keys of deploy: kubectl consul explain values");
	}
	if (check_keys(values, options, text, length, err) < 0)
		return -1;
	keys = take_keys(values);
	if (check(values, err) < 0)
		return -1;
	ret_file->values = TAKE(values);
	ret_file->keys = TAKE(keys);
	return 0;
}

int values_stored(const cJSON *annotations, cJSON **ret_values, struct err *err)
{
	const cJSON *text = json_get(annotations, MANIFEST_ANNOTATION_VALUES);
	_cleanup_json_ cJSON *values = NULL;

	if (!cJSON_IsString(text))
		return 0;
	if (json_parse(text->valuestring, strlen(text->valuestring), &values, err) < 0)
		return err_wrap(err, "annotation " MANIFEST_ANNOTATION_VALUES);
	if (!cJSON_IsObject(values))
		return err_set(err, ERR_INVALID, "annotation " MANIFEST_ANNOTATION_VALUES ": not a JSON object");
	*ret_values = TAKE(values);
	return 0;
}

void values_certificate_names(const cJSON *values, struct strv *names)
{
	JSON_FOR_EACH (item, json_get(values, VALUES_NAMES)) {
		_cleanup_free_ char *name = cJSON_IsString(item) ? manifest_certificate_name(item->valuestring) : NULL;

		if (name)
			strv_add_once(names, name);
	}
}

/* -------------------------------------------------------------- the JSON schema, from the same table */

static cJSON *schema_of_fields(const struct values_field *fields, bool with_null);

static cJSON *type(const char *name)
{
	return json_object("type", json_string(name), NULL);
}

static cJSON *quantity(void)
{
	return json_object("type", json_array(json_string("string"), json_string("number")), NULL);
}

static cJSON *choices(const struct values_field *field)
{
	cJSON *list = cJSON_CreateArray();

	for (size_t i = 0; field->choices[i]; i++)
		cJSON_AddItemToArray(list, json_string(field->choices[i]));
	return json_object("enum", list, NULL);
}

static cJSON *schema_of_option(const struct option *option)
{
	if (option->kind == OPTION_INT)
		return json_object("type", json_string("integer"), "minimum", json_int(option->min), "maximum",
		                   json_int(option->max), NULL);
	if (option->choices)
		return choices(&(struct values_field){ .choices = option->choices });
	return type(option->kind == OPTION_FLAG ? "boolean" : "string");
}

static cJSON *schema_of_value(const struct values_field *field)
{
	switch (field->kind) {
	case VALUES_OPTION:
		return schema_of_option(field->option);
	case VALUES_TEXT:
		return field->choices ? choices(field) : type("string");
	case VALUES_NUMBER:
		return type("number");
	case VALUES_FLAG:
		return type("boolean");
	case VALUES_QUANTITY:
		return quantity();
	case VALUES_TEXTS:
		return json_object("type", json_string("object"), "additionalProperties", type("string"), NULL);
	case VALUES_QUANTITIES:
		return json_object("type", json_string("object"), "additionalProperties", quantity(), NULL);
	case VALUES_OBJECT:
		return schema_of_fields(field->fields, field->keeps_null);
	case VALUES_SETTINGS:
		return json_object("type", json_array(json_string("object"), json_string("string")), NULL);
	case VALUES_FREE:
		break;
	}
	return type("object");
}

static cJSON *schema_of_fields(const struct values_field *fields, bool with_null)
{
	cJSON *properties = cJSON_CreateObject(), *required = cJSON_CreateArray();
	cJSON *schema = json_object("type", json_string("object"), "additionalProperties", json_bool(false),
	                            "properties", properties, NULL);

	for (const struct values_field *field = fields; field->name; field++) {
		cJSON *value = schema_of_value(field);

		if (field->is_list)
			value = json_object("type", json_string("array"), "items", value, NULL);
		if (with_null)
			value = json_object("anyOf", json_array(value, type("null")), NULL);
		if (field->help)
			json_set(value, "description", json_string(field->help));
		json_set(properties, field->name, value);
		if (field->is_required)
			cJSON_AddItemToArray(required, json_string(field->name));
	}
	if (required->child)
		json_set(schema, "required", required);
	else
		cJSON_Delete(required);
	return schema;
}

char *values_schema(const struct values_options *options)
{
	_cleanup_free_ struct values_field *fields = all_fields(options);
	_cleanup_json_ cJSON *schema = schema_of_fields(fields, false);

	json_set(schema, "$schema", json_string("http://json-schema.org/draft-07/schema#"));
	json_set(schema, "title", json_string("Values of kubectl consul deploy"));
	return json_text_pretty(schema);
}

/* ------------------------------------ what values do to the objects, and how they replace each other */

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
