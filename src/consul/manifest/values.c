/* This file parses and validates a values file. */
#include "consul/manifest/values.h"

#include <inttypes.h>
#include <string.h>

#include "chart_values.h"
#include "consul/manifest/host_ports.h"
#include "consul/manifest/managed_config.h"
#include "consul/manifest/manifest.h"
#include "consul/manifest/ui_service.h"
#include "consul/manifest/user_config.h"
#include "consul/manifest/values_merge.h"
#include "consul/model/labels.h"
#include "consul/model/parse.h"
#include "kube/objects/quota.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

/* One error lists at most this many problems. */
#define PROBLEMS_SHOWN ((size_t)8)

#define MEBIBYTE 0x1p20

#define PORT_NAME_MAX ((size_t)15)

/* ------------------------------------------------------------------------------- keys and their kinds */

static char *path_of(const char *above, const char *key)
{
	_cleanup_free_ char *shown = str_visible(key, 128);

	return *above ? xasprintf("%s.%s", above, shown) : xstrdup(shown);
}

/* This struct collects the problems that are found in the keys of a values file. */
struct problems {
	struct strv *list;
	const struct values_source *sources;
	size_t source_count;
};

/* Adds a problem, with the line number of the key at path if the file contains that key. path may be NULL. */
__attribute__((format(printf, 3, 4))) static void add_problem(struct problems *problems, const char *path,
                                                              const char *format, ...)
{
	_cleanup_free_ char *problem = FORMAT_ARGUMENTS(format);
	_cleanup_free_ char *place = NULL;

	if (path && problems->list->count < PROBLEMS_SHOWN)
		place = values_locate(problems->sources, problems->source_count, path);
	if (place)
		strv_addf(problems->list, "%s: %s", place, problem);
	else
		strv_add(problems->list, problem);
}

static void say_unknown(const struct values_field *fields, const char *path, const char *key, struct problems *problems)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	const char *nearest;

	if (str_equal(path, "name") || str_equal(path, "namespace")) {
		add_problem(problems, path, "\"%s\" cannot be set in a values file: use --%s", path, path);
		return;
	}
	for (const struct values_field *field = fields; field->name; field++)
		strv_add(&names, field->name);
	nearest = format_nearest(key, &names);
	add_problem(problems, path, "unknown key \"%s\"%s%s%s", path, nearest ? ": did you mean \"" : "",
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

static bool counts_bytes(const char *key)
{
	static const char *const keys[] = { "memory", "ephemeral-storage", "sizeLimit", NULL };

	return key && (str_is_one_of(key, keys) || str_starts_with(key, "hugepages-"));
}

/*
 * Rejects a size that Kubernetes accepts, but with which no pod can work: the unit "m" means a thousandth of a byte,
 * and a small number without a unit means bytes. Zero is valid, and means that there is no request or limit.
 */
static void check_bytes(const char *text, const char *path, struct problems *problems)
{
	const int digits = (int)strspn(text, "0123456789.");
	const double bytes = kube_quantity(text);

	if (bytes > 0 && bytes < MEBIBYTE && (text[digits] == 'm' || !text[digits]))
		add_problem(problems, path,
		            "\"%s\" is %s, which means %.7g bytes: use a unit such as Mi or Gi, for example %.*sMi",
		            path, text, bytes, digits, text);
}

/* Validates a quantity. A number is converted to a string, because Kubernetes stores quantities as strings. */
static void check_quantity(cJSON **value, const char *path, struct problems *problems)
{
	const char *key = (*value)->string;

	if (cJSON_IsNumber(*value)) {
		_cleanup_free_ char *text = json_text(*value);
		cJSON *string = json_string(text);

		string->string = xstrdup_null((*value)->string);
		*value = string;
	}
	if (!cJSON_IsString(*value) || !is_quantity((*value)->valuestring))
		add_problem(problems, path, "\"%s\" must be a quantity, such as %s", path,
		            str_equal(key, "cpu") ? "500m or 2" : "512Mi or 1Gi");
	else if (counts_bytes(key))
		check_bytes((*value)->valuestring, path, problems);
}

/* Returns true if name is a valid IANA_SVC_NAME, as defined by Kubernetes. */
static bool is_port_name(const char *name)
{
	const size_t length = strlen(name);

	return length <= PORT_NAME_MAX && strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-") == length &&
	       strspn(name, "0123456789-") < length && name[0] != '-' && name[length - 1] != '-' && !strstr(name, "--");
}

static void check_port(const cJSON *value, const char *path, struct problems *problems)
{
	_cleanup_free_ char *text = json_text(value);
	int64_t number;

	if (cJSON_IsString(value) && is_port_name(value->valuestring))
		return;
	if (str_to_int64(text, &number) < 0 || number < 1 || number > UINT16_MAX)
		add_problem(problems, path,
		            "\"%s\" must be a number from 1 to 65535 without quotes, or a port name such as https",
		            path);
}

static void check_text(const struct values_field *field, const cJSON *value, const char *path,
                       struct problems *problems)
{
	_cleanup_strv_ struct strv choices = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	if (!cJSON_IsString(value)) {
		add_problem(problems, path, "\"%s\" must be a string%s", path,
		            cJSON_IsNumber(value) || cJSON_IsBool(value) ? ": put the value in quotes" : "");
		return;
	}
	if (!field->choices || str_is_one_of(value->valuestring, field->choices))
		return;
	for (size_t i = 0; field->choices[i]; i++)
		strv_add(&choices, field->choices[i]);
	list = strv_join(&choices, ", ", " or ");
	add_problem(problems, path, "\"%s\" must be %s", path, list);
}

/* Validates the Consul settings. Returns value, or a new item that the caller must put in its place. */
static cJSON *check_settings(cJSON *value, const char *path, struct problems *problems)
{
	_cleanup_err_ struct err err = ERR_INIT;
	cJSON *extra = NULL;

	if (!cJSON_IsString(value)) {
		if (!cJSON_IsObject(value))
			add_problem(problems, path, "\"%s\" must be an object, or a string that contains HCL", path);
		return value;
	}
	if (user_config_from_text(value->valuestring, &extra, &err) < 0) {
		add_problem(problems, NULL, "%s: %s", path, err.message);
		return value;
	}
	replace_string(&extra->string, xstrdup(value->string));
	return extra;
}

/*
 * Validates the value of a key that corresponds to a command-line option. Returns `value`, or a new string item with
 * which the caller must replace `value`. Booleans and numbers are also accepted as quoted strings, such as "true".
 */
static cJSON *check_option(const struct option *option, cJSON *value, const char *path, struct problems *problems)
{
	_cleanup_json_ cJSON *plain =
	    cJSON_IsString(value) ? yaml_plain(value->valuestring) : cJSON_Duplicate(value, true);
	_cleanup_free_ char *text = plain ? json_text(plain) : xstrdup("");
	cJSON *checked = value;
	int64_t number;

	if (option->kind == OPTION_FLAG && !cJSON_IsBool(plain)) {
		add_problem(problems, path, "\"%s\" must be true or false", path);
	} else if (option->kind == OPTION_INT &&
	           (str_to_int64(text, &number) < 0 || number < option->min || number > option->max)) {
		add_problem(problems, path, "\"%s\" must be a whole number from %" PRId64 " to %" PRId64, path,
		            option->min, option->max);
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

static void check_object(const struct values_field *of, cJSON *object, const char *path, struct problems *problems);

static void check_entries(enum values_kind kind, cJSON *object, const char *path, struct problems *problems)
{
	static const struct values_field text = { .kind = VALUES_TEXT };
	cJSON *entry = object->child, *next;

	for (; entry; entry = next) {
		_cleanup_free_ char *below = path_of(path, entry->string);
		cJSON *checked = entry;

		next = entry->next;
		if (cJSON_IsNull(entry)) {
			if (kind == VALUES_TEXTS)
				add_problem(problems, below, "\"%s\" has no value: for an empty value, write \"\"",
				            below);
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

static void check_number(const struct values_field *field, const cJSON *value, const char *path,
                         struct problems *problems)
{
	const bool is_whole = cJSON_IsNumber(value) && value->valuedouble == (double)value->valueint;

	if (field->max == 0 && !cJSON_IsNumber(value))
		add_problem(problems, path, "\"%s\" must be a number", path);
	if (field->max != 0 && (!is_whole || value->valueint < field->min || value->valueint > field->max))
		add_problem(problems, path, "\"%s\" must be a whole number from %lld to %lld", path,
		            (long long)field->min, (long long)field->max);
}

/* Validates one value, or one item of a list. Returns value, or a new item that the caller must put in its place. */
static cJSON *check_value(const struct values_field *field, cJSON *value, const char *path, struct problems *problems)
{
	switch (field->kind) {
	case VALUES_TEXT:
		check_text(field, value, path, problems);
		return value;
	case VALUES_NUMBER:
		check_number(field, value, path, problems);
		return value;
	case VALUES_FLAG:
		if (!cJSON_IsBool(value))
			add_problem(problems, path, "\"%s\" must be true or false", path);
		return value;
	case VALUES_PORT:
		check_port(value, path, problems);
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
	if (field->is_switch && cJSON_IsBool(value))
		return value;
	if (!cJSON_IsObject(value))
		add_problem(problems, path, "\"%s\" must be %san object", path,
		            field->is_switch ? "true, false or " : "");
	else if (field->kind == VALUES_OBJECT)
		check_object(field, value, path, problems);
	else if (field->kind != VALUES_FREE)
		check_entries(field->kind, value, path, problems);
	return value;
}

static void check_list(const struct values_field *field, cJSON *list, const char *path, struct problems *problems)
{
	size_t number = 0;

	if (!cJSON_IsArray(list)) {
		add_problem(problems, path, "\"%s\" must be a list", path);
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

static void check_object(const struct values_field *of, cJSON *object, const char *path, struct problems *problems)
{
	const struct values_field *fields = of->fields;
	cJSON *item = object->child, *next;

	for (; item; item = next) {
		const struct values_field *field = values_find_field(fields, item->string);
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
	for (const struct values_field *field = fields; field->name; field++) {
		_cleanup_free_ char *below = path_of(path, field->name);

		if (field->is_required && !json_get(object, field->name))
			add_problem(problems, below, "\"%s\" is missing", below);
	}
}

/* ------------------------------------------------------------------- conflicts with deploy's own entries */

static bool has_item(const cJSON *list, const char *key, const char *value)
{
	JSON_FOR_EACH (item, list)
		if (str_equal(json_string_at(item, key), value))
			return true;
	return false;
}

/*
 * Checks a list whose items are identified by the field named `key`. Reports duplicate items, and items that are also
 * in `own`, the list that deploy itself sets.
 */
static void check_items(const cJSON *values, const char *list, const char *key, const cJSON *own, struct strv *problems)
{
	_cleanup_strv_ struct strv seen = STRV_INIT;

	JSON_FOR_EACH (item, json_get(values, list)) {
		const char *value = json_string_at(item, key);
		_cleanup_free_ char *shown = str_visible(value ? value : "", 128);

		if (has_item(own, key, value))
			strv_addf(problems, "%s: \"%s\" is already used by the deploy command: choose another %s", list,
			          shown, key);
		else if (strv_contains(&seen, value))
			strv_addf(problems, "%s: \"%s\" is listed twice", list, shown);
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

/* Rejects secrets in environment variables, because anyone who can read pods and StatefulSets can read the values. */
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

/*
 * Checks that the user's values do not conflict with entries that deploy itself sets, such as volumes and labels. To
 * find all of those entries, the function renders a StatefulSet with every feature enabled.
 */
static void check_own(const cJSON *values, struct strv *problems)
{
	const struct manifest_settings everything = {
		.namespace_name = "consul",
		.name = "consul",
		.image = MANIFEST_IMAGE,
		.datacenter = MANIFEST_DATACENTER,
		.storage_size = MANIFEST_STORAGE_SIZE,
		.license_secret = "consul",
		.tls = MANIFEST_TLS_ON,
		.acls = true,
		.values = values,
	};
	_cleanup_json_ cJSON *set = manifest_statefulset(&everything);
	cJSON *pod_spec = json_member(json_member(json_member(set, "spec"), "template"), "spec");

	/* Kubernetes adds this volume to each pod, from the StatefulSet's volumeClaimTemplates. */
	cJSON_AddItemToArray(json_member(pod_spec, "volumes"), json_object("name", json_string("data"), NULL));
	FOR_EACH_SETTING (setting) {
		const char *key = setting->field.name;

		if (setting->item_key)
			check_items(values, key, setting->item_key, settings_server_field(setting, set), problems);
		if (setting->path && str_starts_with(setting->path, "metadata."))
			check_labels(json_get(values, key), key, problems);
	}
	check_labels(json_at(values, "service.labels"), "service.labels", problems);
	check_labels(json_at(values, "service.annotations"), "service.annotations", problems);
	check_labels(json_at(values, "ui.serviceAnnotations"), "ui.serviceAnnotations", problems);
	check_labels(json_at(values, "ui.ingress.annotations"), "ui.ingress.annotations", problems);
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
			strv_addf(problems, VALUES_NAMES ": \"%s\" is neither a lowercase DNS name nor an IP address",
			          shown);
	}
}

static void check_tls_secret(const cJSON *values, struct strv *problems)
{
	const char *name = json_string_at(values, VALUES_TLS_SECRET);

	if (name && (!*name || name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-")]))
		strv_add(problems, VALUES_TLS_SECRET ": must be the name of a Secret");
	if (name && json_get(values, VALUES_ISSUER))
		strv_add(problems, VALUES_TLS_SECRET " and " VALUES_ISSUER " cannot be combined");
	if (name && json_get(values, VALUES_NAMES))
		strv_add(problems, VALUES_NAMES ": remove this key, and configure the names in the tool that renews "
		                                "the Secret named in " VALUES_TLS_SECRET);
}

static void check_config(const cJSON *values, struct strv *problems)
{
	_cleanup_err_ struct err err = ERR_INIT;
	const cJSON *config = json_get(values, "config");

	if (config && user_config_check(config, &err) < 0)
		strv_addf(problems, "config: %s", err.message);
}

/* --------------------------------------------------------------------------------------------- files */

static int fail(const struct strv *problems, struct err *err)
{
	_cleanup_free_ char *text = list_first(problems, PROBLEMS_SHOWN, "; ", "; ");

	return err_set(err, ERR_CONFIG, "%s", text);
}

static int check_keys(cJSON *file, const struct values_field *fields, const struct values_source *sources, size_t count,
                      struct err *err)
{
	_cleanup_strv_ struct strv problems = STRV_INIT;

	check_object(&(struct values_field){ .fields = fields }, file, "",
	             &(struct problems){ &problems, sources, count });
	return problems.count > 0 ? fail(&problems, err) : 0;
}

/*
 * Removes the keys that correspond to command-line options from the parsed values file. Returns those keys and their
 * values as a new object, or NULL if there are none.
 */
static cJSON *take_keys(cJSON *file)
{
	cJSON *keys = NULL, *next;

	for (cJSON *item = file->child; item; item = next) {
		const struct setting *setting = settings_find(item->string);

		next = item->next;
		if (setting && !setting->field.option)
			continue;
		if (!keys)
			keys = cJSON_CreateObject();
		/* cJSON_AddItemToArray also works for an object, because the item keeps its key. */
		cJSON_AddItemToArray(keys, cJSON_DetachItemViaPointer(file, item));
	}
	return keys;
}

static cJSON *take_managed(cJSON *values)
{
	cJSON *config = json_copy_at(values, "config");
	cJSON *managed = config ? managed_config_take(&config) : NULL;

	json_set(values, "config", config);
	return managed;
}

static int check(const cJSON *values, struct err *err)
{
	_cleanup_strv_ struct strv problems = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	check_own(values, &problems);
	check_names(values, &problems);
	ui_service_check(values, &problems);
	check_tls_secret(values, &problems);
	check_config(values, &problems);
	host_ports_check(values, &problems);
	if (problems.count > 0)
		return fail(&problems, err);
	text = json_text(values);
	if (strlen(text) > VALUES_TEXT_MAX)
		return err_set(err, ERR_TOO_LARGE, "the values are larger than %zu KiB", VALUES_TEXT_MAX / 1024);
	return 0;
}

void values_file_release(struct values_file *file)
{
	cJSON_Delete(file->values);
	cJSON_Delete(file->keys);
	cJSON_Delete(file->managed);
	*file = (struct values_file){ 0 };
}

/* Leaves *ret_values NULL if the file contains no document. */
static int parse_source(const struct values_source *source, cJSON **ret_values, struct err *err)
{
	_cleanup_json_ cJSON *documents = NULL, *values = NULL;

	if (yaml_parse(source->text, source->length, &documents, err) < 0)
		return -1;
	if (yaml_check_keys(source->text, source->length, err) < 0)
		return -1;
	if (cJSON_GetArraySize(documents) > 1)
		return err_set(err, ERR_CONFIG, "the file must contain one document");
	values = cJSON_DetachItemFromArray(documents, 0);
	if (!values)
		return 0;
	if (!cJSON_IsObject(values))
		return err_set(err, ERR_CONFIG,
		               "the file must contain a mapping of keys to values, with keys such as \"resources:\"");
	if (json_get(values, "kind") && json_get(values, "apiVersion")) {
		err_set(err, ERR_CONFIG, "this is a Kubernetes object, not a values file");
		return err_hint(err, "to apply Kubernetes objects, use -f; to list the keys that a values file "
		                     "accepts, run: kubectl consul explain values");
	}
	if (chart_values_refuse(values, err) < 0)
		return -1;
	*ret_values = TAKE(values);
	return 0;
}

static int blame(const char *name, struct err *err)
{
	return name ? err_wrap(err, "--values %s", name) : -1;
}

/* A file without any text is usually the output of a command that has failed, and the other files would hide that. */
static int merge_sources(const struct values_source *sources, size_t count, const struct values_field *fields,
                         cJSON **ret_values, struct err *err)
{
	_cleanup_json_ cJSON *merged = NULL;

	ARRAY_FOR_EACH (source, sources, count) {
		_cleanup_json_ cJSON *values = NULL;

		if (count > 1 && strspn(source->text, " \t\r\n") == source->length) {
			err_set(err, ERR_CONFIG, "the file is empty");
			err_hint(err, "if the file is meant to change nothing, write {} in it");
			return blame(source->name, err);
		}
		if (parse_source(source, &values, err) < 0)
			return blame(source->name, err);
		if (merged)
			values_merge(fields, merged, values);
		else
			merged = TAKE(values);
	}
	*ret_values = TAKE(merged);
	return 0;
}

int values_parse_all(const struct values_source *sources, size_t count, const struct values_options *options,
                     struct values_file *ret_file, struct err *err)
{
	_cleanup_free_ struct values_field *fields = values_all_fields(options);
	_cleanup_json_ cJSON *values = NULL, *keys = NULL, *managed = NULL;
	const char *name = count > 1 ? "(merged)" : sources->name;

	if (merge_sources(sources, count, fields, &values, err) < 0)
		return -1;
	ret_file->is_blank = !values;
	if (!values)
		values = cJSON_CreateObject();
	if (check_keys(values, fields, sources, count, err) < 0)
		return blame(name, err);
	keys = take_keys(values);
	managed = take_managed(values);
	if (check(values, err) < 0)
		return blame(name, err);
	ret_file->values = TAKE(values);
	ret_file->keys = TAKE(keys);
	ret_file->managed = TAKE(managed);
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

cJSON *values_of(const cJSON *set)
{
	_cleanup_err_ struct err unread = ERR_INIT;
	cJSON *values = NULL;

	return values_stored(json_at(set, "metadata.annotations"), &values, &unread) == 0 ? values : NULL;
}

void values_certificate_names(const cJSON *values, struct strv *names)
{
	JSON_FOR_EACH (item, json_get(values, VALUES_NAMES)) {
		_cleanup_free_ char *name = cJSON_IsString(item) ? manifest_certificate_name(item->valuestring) : NULL;

		if (name)
			strv_add_once(names, name);
	}
}

bool values_name_tls_secret(const cJSON *values)
{
	return json_get(values, VALUES_ISSUER) || json_get(values, VALUES_TLS_SECRET);
}

char *values_tls_secret(const cJSON *values, const char *name)
{
	const char *named = json_string_at(values, VALUES_TLS_SECRET);

	return named ? xstrdup(named) : xasprintf("%s%s-tls", name, json_get(values, VALUES_ISSUER) ? "-issued" : "");
}
