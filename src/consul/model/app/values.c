#include "consul/model/app/values.h"

#include "consul/model/inventory/client_spec.h"
#include "util/base64.h"
#include "util/clock.h"
#include "util/hcl.h"
#include "util/json.h"
#include "util/yaml.h"

#define NAME_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

/* The limits stop variables that refer to each other from growing without bounds. */
enum { VALUE_MAX = 1024 * 1024, REFERENCES_MAX = 8, DEPTH_MAX = 4 };

/* --------------------------------------------------------------------------------------------- objects */

const struct app_object *app_objects_find(const struct app_objects *objects, const struct kube_source *source)
{
	ARRAY_FOR_EACH (object, objects->items, objects->count)
		if (str_equal(object->kind, source->kind) && str_equal(object->name, source->name))
			return object;
	return NULL;
}

/*
 * Returns the entry in `objects` with this kind and name. If there is none, adds an empty entry, so that the object is
 * read from Kubernetes later. The result is valid until the next call.
 */
static const struct app_object *want_object(struct app_objects *objects, const char *kind, const char *name)
{
	struct app_object *added;

	ARRAY_FOR_EACH (object, objects->items, objects->count)
		if (str_equal(object->kind, kind) && str_equal(object->name, name))
			return object;
	added = ARRAY_PUSH(objects->items, objects->count);
	added->kind = kind;
	added->name = xstrdup(name);
	return added;
}

void app_objects_release(struct app_objects *objects)
{
	ARRAY_FOR_EACH (object, objects->items, objects->count) {
		free(object->name);
		json_free_secret(object->json);
		err_release(&object->err);
	}
	free(objects->items);
	*objects = (struct app_objects){ 0 };
}

int64_t app_source_written_at(const struct app_objects *objects, const struct kube_source *source,
                              const char **ret_manager)
{
	const struct app_object *object = app_objects_find(objects, source);
	_cleanup_free_ char *field = object ? xasprintf("f:%s", source->key) : NULL;
	int64_t newest = 0, at;

	*ret_manager = NULL;
	JSON_FOR_EACH (entry, json_at(object ? object->json : NULL, "metadata.managedFields")) {
		if (!json_get(json_at(entry, "fieldsV1.f:data"), field) ||
		    clock_parse_rfc3339(json_string_at(entry, "time"), &at) < 0 || at < newest)
			continue;
		newest = at;
		*ret_manager = json_string_at(entry, "manager");
	}
	return newest;
}

/*
 * Sets the state and the text of value from value->source. If the object or its key does not exist, the state is set to
 * the argument `absent`.
 */
static void read_source(struct app_objects *objects, enum app_value_state absent, struct app_value *value)
{
	const struct app_object *object = want_object(objects, value->source.kind, value->source.name);
	const char *text = cJSON_GetStringValue(json_get(json_get(object->json, "data"), value->source.key));
	_cleanup_buf_ struct buf bytes = { .max = VALUE_MAX, .secret = true };
	_cleanup_err_ struct err invalid = ERR_INIT;

	value->state = VALUE_UNKNOWN;
	if (!text) {
		if (object->err.kind == ERR_NOT_FOUND ||
		    (object->json && !json_get(json_get(object->json, "binaryData"), value->source.key)))
			value->state = absent;
		return;
	}
	if (str_equal(object->kind, "secret")) {
		if (base64_decode(text, &bytes, &invalid) < 0)
			return;
		text = buf_text(&bytes);
	}
	value->state = VALUE_KNOWN;
	value->text = xstrdup(text);
}

/* ------------------------------------------------------------------------------------------- variables */

static struct app_value known(const char *text)
{
	return (struct app_value){ .state = text ? VALUE_KNOWN : VALUE_UNKNOWN, .text = xstrdup_null(text) };
}

/* Replaces the text of value, and takes ownership of text. If text is NULL, the value becomes unknown. */
static void replace_text(struct app_value *value, char *text)
{
	free_secret(value->text);
	value->text = text;
	value->state = text ? VALUE_KNOWN : VALUE_UNKNOWN;
}

/*
 * Looks up a variable in the container's envFrom objects. The last object that defines the variable takes precedence.
 * An unreadable object is assumed not to define it.
 */
static struct app_value from_env_from(const struct app_container *scope, const char *name)
{
	struct app_value found = { 0 };

	JSON_FOR_EACH (item, json_get(scope->container, "envFrom")) {
		const char *prefix = json_string_at(item, "prefix"), *secret = json_string_at(item, "secretRef.name");
		const char *object = secret ? secret : json_string_at(item, "configMapRef.name");
		struct app_value value = { 0 };

		if (!object || (prefix && !str_starts_with(name, prefix)))
			continue;
		value.source = (struct kube_source){ .kind = secret ? "secret" : "configmap",
			                             .name = xstrdup(object),
			                             .key = xstrdup(name + (prefix ? strlen(prefix) : 0)),
			                             .is_fixed = true };
		read_source(scope->objects, VALUE_UNSET, &value);
		if (value.state != VALUE_KNOWN) {
			app_value_release(&value);
			continue;
		}
		app_value_release(&found);
		found = value;
	}
	return found;
}

static bool has_unread_env_from(const struct app_container *scope)
{
	JSON_FOR_EACH (item, json_get(scope->container, "envFrom")) {
		const char *secret = json_string_at(item, "secretRef.name");
		const char *name = secret ? secret : json_string_at(item, "configMapRef.name");

		if (name && !want_object(scope->objects, secret ? "secret" : "configmap", name)->json)
			return true;
	}
	return false;
}

static struct app_value variable_before(const struct app_container *scope, const char *name, const cJSON *end,
                                        int depth);

/*
 * Returns the value of an env entry with its references expanded, or NULL if the result is unknown. Like Kubernetes, it
 * expands $(NAME) only if NAME is defined before the entry.
 */
static char *expand_item(const struct app_container *scope, const cJSON *item, int depth)
{
	_cleanup_buf_ struct buf out = { .max = BUF_TEXT_MAX, .secret = true };
	const char *text = json_string_at(item, "value"), *start;

	if (!text)
		return xstrdup("");
	for (int count = 0; (start = strstr(text, "$(")) && strchr(start, ')'); count++) {
		const char *end = strchr(start, ')') + 1;
		_cleanup_free_ char *name = xstrndup(start + 2, (size_t)(end - start) - 3);
		_cleanup_value_ struct app_value value = { 0 };

		if (count == REFERENCES_MAX || depth == DEPTH_MAX || out.len > VALUE_MAX)
			return NULL;
		value = variable_before(scope, name, item, depth + 1);
		if (value.state == VALUE_UNKNOWN || (value.state == VALUE_UNSET && has_unread_env_from(scope)))
			return NULL;
		buf_addn(&out, text, (size_t)((value.text ? start : end) - text));
		buf_adds(&out, value.text ? value.text : "");
		text = end;
	}
	buf_adds(&out, text);
	return buf_detach(&out);
}

/*
 * Looks up a variable in the env entries that precede the entry `end`, and then in envFrom. If `end` is NULL, all
 * entries are searched.
 */
static struct app_value variable_before(const struct app_container *scope, const char *name, const cJSON *end,
                                        int depth)
{
	const cJSON *item = NULL;
	struct app_value value = { 0 };
	const char *field;

	for (const cJSON *at = json_first(json_get(scope->container, "env")); at && at != end; at = at->next)
		if (str_equal(json_string_at(at, "name"), name))
			item = at;
	if (!item)
		return from_env_from(scope, name);
	field = json_string_at(item, "valueFrom.fieldRef.fieldPath");
	if (kube_source_of_variable(item, &value.source))
		read_source(scope->objects, VALUE_UNSET, &value);
	else if (json_get(item, "valueFrom"))
		value = known(field ? json_string_at(scope->pod, field) : NULL);
	else
		replace_text(&value, expand_item(scope, item, depth));
	return value;
}

/*
 * Appends the value of the variable reference that follows a "$" to out, and advances *text past the reference. Returns
 * false if the value is unknown.
 */
static bool add_reference(const struct app_container *scope, const char **text, struct buf *out)
{
	const char *closer = **text == '{' ? "}" : **text == '(' ? ")" : "";
	const char *start = *text + strlen(closer), *rest = start + strspn(start, NAME_LETTERS);
	const char *end = *closer ? rest + strcspn(rest, closer) : rest;
	_cleanup_free_ char *name = xstrndup(start, (size_t)(rest - start));
	_cleanup_value_ struct app_value value = variable_before(scope, name, NULL, 0);
	const bool has_default = *closer == '}' && *rest == ':';

	if ((*closer && !*end) || (rest != end && !has_default) || out->len > VALUE_MAX)
		return false;
	*text = end + strlen(closer);
	if (value.text) {
		buf_adds(out, value.text);
		return true;
	}
	if (!has_default || value.state != VALUE_UNSET)
		return false;
	rest += rest[1] == '-' ? 2 : 1;
	buf_addn(out, rest, (size_t)(end - rest));
	return true;
}

void app_value_expand(const struct app_container *scope, struct app_value *value)
{
	_cleanup_buf_ struct buf out = { .max = BUF_TEXT_MAX, .secret = true };
	const char *text = value->text;

	if (!text)
		return;
	while (*text) {
		if (*text++ != '$') {
			buf_addc(&out, text[-1]);
		} else if (!add_reference(scope, &text, &out)) {
			replace_text(value, NULL);
			return;
		}
	}
	/*
	 * The value is unknown if it contains a template or a command substitution, because these are evaluated in the
	 * container.
	 */
	replace_text(value, strpbrk(buf_text(&out), "`{$") ? NULL : buf_detach(&out));
}

/*
 * Looks for an assignment NAME=VALUE in an inline shell script. Such an assignment overrides the container's
 * environment variable.
 */
static struct app_value assignment_of(const struct app_container *scope, const char *name)
{
	static const char *const lists[] = { "command", "args" };
	_cleanup_free_ char *prefix = xasprintf("%s=", name);
	struct app_value value = { 0 };

	ARRAY_FOR_EACH (list, lists, ARRAY_SIZE(lists))
		JSON_FOR_EACH (item, json_get(scope->container, *list)) {
			const char *at = cJSON_IsString(item) ? strstr(item->valuestring, prefix) : NULL;

			if (!at || (at > item->valuestring && !strchr(" \t\n;", at[-1])))
				continue;
			at += strlen(prefix);
			at += strspn(at, "\"'");
			replace_text(&value, xstrndup(at, strcspn(at, " \t\n;\"'")));
		}
	app_value_expand(scope, &value);
	return value;
}

static struct app_value variable_of(const struct app_container *scope, const char *name)
{
	struct app_value value = assignment_of(scope, name);

	if (value.state != VALUE_UNSET)
		return value;
	value = variable_before(scope, name, NULL, 0);
	value.is_variable = true;
	return value;
}

static struct app_value flag_of(const struct app_container *scope, const char *name)
{
	_cleanup_(strv_release_secret) struct strv values = STRV_INIT;
	struct app_value value = { 0 };

	client_flag_values(scope->container, (const char *const[]){ name + strspn(name, "-"), NULL }, &values);
	if (values.count > 0)
		value = known(values.items[values.count - 1]);
	app_value_expand(scope, &value);
	return value;
}

/* --------------------------------------------------------------------------------- configuration files */

/*
 * Returns the value at a dot-separated path, or NULL. A key may itself contain dots, and arrays are searched item by
 * item.
 */
static const cJSON *setting_in(const cJSON *json, const char *path)
{
	JSON_FOR_EACH (item, json) {
		const size_t length = item->string ? strlen(item->string) : 0;
		const cJSON *found = NULL;

		if (!item->string)
			found = setting_in(item, path);
		else if (str_equal(item->string, path))
			found = item;
		else if (str_starts_with(path, item->string) && path[length] == '.')
			found = setting_in(item, path + length + 1);
		if (found)
			return found;
	}
	return NULL;
}

static cJSON *parse_properties(const char *text)
{
	cJSON *json = cJSON_CreateObject();

	while (*text) {
		_cleanup_free_ char *line = str_next_line(&text), *key = NULL, *value = NULL;
		const char *equal = strchr(line, '=');

		if (!equal || !strstr(line, "consul"))
			continue;
		key = str_trim(line, (size_t)(equal - line));
		value = str_trim(equal + 1, strlen(equal + 1));
		json_set(json, key, json_string(value));
	}
	return json;
}

/*
 * Parses a .properties, HCL, YAML or JSON file. Returns NULL if the file has another format, is invalid, or does not
 * mention Consul.
 */
static cJSON *parse_file(const char *name, const char *text)
{
	_cleanup_err_ struct err invalid = ERR_INIT;
	cJSON *json = NULL;

	if (!strstr(text, "consul"))
		return NULL;
	if (str_ends_with(name, ".properties"))
		return parse_properties(text);
	if (str_ends_with(name, ".hcl"))
		return hcl_parse(text, strlen(text), &json, &invalid) == 0 ? json : NULL;
	if (str_ends_with(name, ".yml") || str_ends_with(name, ".yaml") || str_ends_with(name, ".json"))
		return yaml_parse_first(text, strlen(text), &json, &invalid) == 0 ? json : NULL;
	return NULL;
}

static struct app_value setting_in_map(const struct app_container *scope, const char *map, const char *path)
{
	struct app_value value = { 0 };

	JSON_FOR_EACH (file, json_get(want_object(scope->objects, "configmap", map)->json, "data")) {
		_cleanup_json_secret_ cJSON *json =
		    cJSON_IsString(file) && file->string ? parse_file(file->string, file->valuestring) : NULL;
		const cJSON *setting = setting_in(json, path);

		if (!cJSON_IsString(setting) && !cJSON_IsNumber(setting) && !cJSON_IsBool(setting))
			continue;
		replace_text(&value, cJSON_IsString(setting) ? xstrdup(setting->valuestring) : json_text(setting));
		value.source =
		    (struct kube_source){ .kind = "configmap", .name = xstrdup(map), .key = xstrdup(file->string) };
		break;
	}
	app_value_expand(scope, &value);
	return value;
}

static struct app_value setting_of(const struct app_container *scope, const char *path)
{
	struct app_value value = { 0 };

	JSON_FOR_EACH (mount, json_get(scope->container, "volumeMounts")) {
		const char *name = json_string_at(mount, "name");
		const cJSON *volume = name ? json_named(json_at(scope->pod, "spec.volumes"), name) : NULL;
		const char *map = json_string_at(volume, "configMap.name");

		if (map && value.state == VALUE_UNSET)
			value = setting_in_map(scope, map, path);
	}
	return value;
}

/* --------------------------------------------------------------------------------------------- lookups */

struct app_value app_value_of(const struct app_container *scope, const char *name)
{
	struct app_value value;

	if (*name == '-')
		value = flag_of(scope, name);
	else if (strchr(name, '.'))
		value = setting_of(scope, name);
	else
		value = variable_of(scope, name);
	if (value.state == VALUE_UNSET || str_equal(value.text, ""))
		app_value_release(&value);
	else
		value.name = xstrdup(name);
	return value;
}

struct app_value app_value_of_file(const struct app_container *scope, const struct app_value *path)
{
	struct app_value value = { .state = path->state, .name = xstrdup_null(path->text ? path->text : path->name) };

	if (!path->text)
		return value;
	if (kube_source_of_file(json_get(scope->pod, "spec"), scope->container, path->text, &value.source))
		read_source(scope->objects, VALUE_MISSING, &value);
	else
		value.state = kube_mount_of_path(scope->container, path->text) ? VALUE_UNKNOWN : VALUE_NOT_MOUNTED;
	return value;
}

void app_value_release(struct app_value *value)
{
	free_secret(value->text);
	free(value->name);
	kube_source_release(&value->source);
	*value = (struct app_value){ 0 };
}
