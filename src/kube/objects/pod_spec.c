#include "kube/objects/pod_spec.h"

#include "kube/objects/containers.h"
#include "util/buf.h"
#include "util/json.h"

/* These limits of one lookup stop variables that refer to each other from growing without bounds. */
enum { EXPANDED_MAX = 64 * 1024, REFERENCES_MAX = 256 };

static void add_container(struct kube_spec *spec, struct kube_scope scope, const cJSON *json)
{
	struct kube_container *container = &spec->containers[spec->count];
	_cleanup_err_ struct err invalid = ERR_INIT;

	if (kube_container_decode_process(json, container, &invalid) < 0) {
		kube_container_release(container);
		*container = (struct kube_container){ 0 };
		return;
	}
	scope.container = container;
	scope.json = json;
	spec->scopes[spec->count++] = scope;
}

struct kube_spec kube_spec_of(const cJSON *pod, const char *namespace_name, struct kube_contents *contents)
{
	const cJSON *regular = kube_containers(pod), *initial = kube_init_containers(pod);
	const size_t count = (size_t)cJSON_GetArraySize(regular) + (size_t)cJSON_GetArraySize(initial);
	const struct kube_scope scope = { .pod = pod, .namespace_name = namespace_name, .contents = contents };
	struct kube_spec spec = { .scopes = xcalloc(count + 1, sizeof(*spec.scopes)),
		                  .containers = xcalloc(count + 1, sizeof(*spec.containers)) };

	JSON_FOR_EACH (json, regular)
		add_container(&spec, scope, json);
	JSON_FOR_EACH (json, initial)
		if (kube_is_native_sidecar(json))
			add_container(&spec, scope, json);
	JSON_FOR_EACH (json, initial)
		if (!kube_is_native_sidecar(json))
			add_container(&spec, scope, json);
	return spec;
}

const struct kube_scope *kube_spec_scope(const struct kube_spec *spec, const cJSON *container)
{
	ARRAY_FOR_EACH (scope, spec->scopes, spec->count)
		if (scope->json == container)
			return scope;
	return NULL;
}

void kube_spec_release(struct kube_spec *spec)
{
	ARRAY_FOR_EACH (container, spec->containers, spec->count)
		kube_container_release(container);
	free(spec->containers);
	free(spec->scopes);
	*spec = (struct kube_spec){ 0 };
}

/* ---------------------------------------------------------------------------------------------- values */

const char *kube_value_shown(const struct kube_value *value)
{
	return value->text ? value->text : value->partial;
}

void kube_value_release(struct kube_value *value)
{
	free_secret(value->text);
	free_secret(value->partial);
	free(value->name);
	kube_source_release(&value->source);
	*value = (struct kube_value){ 0 };
}

void kube_value_fall_back(struct kube_value *value, struct kube_value other)
{
	if (fact_or(value->is_set, other.is_set).answer == value->is_set.answer) {
		kube_value_release(&other);
		return;
	}
	kube_value_release(value);
	*value = other;
}

/* Returns the value of a key in a Secret or, if `secret` is NULL, in a ConfigMap. */
static struct kube_value value_of_key(const struct kube_scope *scope, const char *secret, const char *config_map,
                                      const char *key)
{
	struct kube_value value = { .source = { .kind = secret ? "secret" : "configmap",
		                                .name = xstrdup(secret ? secret : config_map),
		                                .key = xstrdup(key) } };

	value.is_set = kube_contents_read(scope->contents, &value.source, &value.text);
	return value;
}

/* Applies a later definition to `value`, and takes ownership of it. */
static void override(struct kube_value *value, struct kube_value later)
{
	if (fact_is_no(later.is_set) && !fact_is_no(value->is_set)) {
		kube_value_release(&later);
		return;
	}
	if (fact_is_unknown(later.is_set)) {
		later.is_set = fact_or(later.is_set, value->is_set);
		later.partial = xstrdup_null(kube_value_shown(value));
	}
	kube_value_release(value);
	*value = later;
}

/* ------------------------------------------------------------------------------------------- variables */

struct lookup {
	const struct kube_scope *scope;
	int references;
};

static struct kube_value variable_before(struct lookup *lookup, const char *name, size_t end);

/* Expands the variables that are defined before the env entry `end`. Other references remain in the text. */
static struct kube_value expand_before(struct lookup *lookup, const char *text, size_t end)
{
	_cleanup_buf_ struct buf out = { .max = BUF_TEXT_MAX, .secret = true };
	struct kube_value result = { .is_set = fact_of(true) };
	bool is_known = true;

	while (*text) {
		const char *close = str_starts_with(text, "$(") ? strchr(text, ')') : NULL;
		_cleanup_free_ char *name = close ? xstrndup(text + 2, (size_t)(close - text) - 2) : NULL;
		_cleanup_value_ struct kube_value value = { 0 };
		const bool is_escape = str_starts_with(text, "$$");
		size_t length = is_escape ? 1 : 1 + strcspn(text + 1, "$");

		if (close) {
			length = (size_t)(close - text) + 1;
			if (lookup->references++ < REFERENCES_MAX && out.len < EXPANDED_MAX)
				value = variable_before(lookup, name, end);
			is_known &= value.text || fact_is_no(value.is_set);
		}
		if (kube_value_shown(&value))
			buf_adds(&out, kube_value_shown(&value));
		else
			buf_addn(&out, text, length);
		text += length + is_escape;
	}
	if (is_known)
		result.text = xstrdup(buf_text(&out));
	else
		result.partial = xstrdup(buf_text(&out));
	return result;
}

/* Returns a field of the downward API, such as "status.podIP" or "metadata.labels['app']", or NULL. */
static const char *field_of(const struct kube_scope *scope, const char *field)
{
	const char *key = strstr(field, "['");
	_cleanup_free_ char *path =
	    key ? xasprintf("%.*s|%.*s", (int)(key - field), field, (int)strcspn(key + 2, "'"), key + 2) : NULL;

	if (scope->namespace_name && str_equal(field, "metadata.namespace"))
		return scope->namespace_name;
	return json_string_at(scope->pod, path ? path : field);
}

static struct kube_value value_of_entry(struct lookup *lookup, size_t index)
{
	const struct kube_env *env = &lookup->scope->container->env[index];
	const char *key = env->secret ? env->secret_key : env->key;
	struct kube_value value = { 0 };

	if (env->value)
		return expand_before(lookup, env->value, index);
	if (env->field)
		value.text = xstrdup_null(field_of(lookup->scope, env->field));
	else if (key && (env->secret || env->config_map))
		value = value_of_key(lookup->scope, env->secret, env->config_map, key);
	if (fact_is_unknown(value.is_set))
		value.is_set = fact_of(true);
	return value;
}

static struct kube_value variable_before(struct lookup *lookup, const char *name, size_t end)
{
	const struct kube_container *container = lookup->scope->container;
	struct kube_value value = { .is_set = fact_of(false) };

	while (end-- > 0) {
		if (str_equal(container->env[end].name, name))
			override(&value, value_of_entry(lookup, end));
		if (!fact_is_no(value.is_set))
			return value;
	}
	if (str_has_any(name, WORDS("_SERVICE_HOST", "_SERVICE_PORT", "_TCP_ADDR", "_TCP_PORT")))
		value.is_set = fact_unknown("Kubernetes may set the variable for a Service");
	ARRAY_FOR_EACH (from, container->env_from, container->env_from_count) {
		const char *prefix = from->prefix ? from->prefix : "";

		if ((from->secret || from->config_map) && str_starts_with(name, prefix))
			override(&value,
			         value_of_key(lookup->scope, from->secret, from->config_map, name + strlen(prefix)));
	}
	return value;
}

struct kube_value kube_variable(const struct kube_scope *scope, const char *name)
{
	struct kube_value value =
	    variable_before(&(struct lookup){ .scope = scope }, name, scope->container->env_count);

	if (fact_is_no(value.is_set)) {
		kube_source_release(&value.source);
		return value;
	}
	value.name = xstrdup(name);
	value.is_variable = value.source.is_fixed = true;
	return value;
}

struct kube_value kube_expand(const struct kube_scope *scope, const char *text)
{
	return expand_before(&(struct lookup){ .scope = scope }, text, scope->container->env_count);
}

/* ----------------------------------------------------------------------------------------------- files */

/* Returns the part of path below the directory, "" for the directory itself, or NULL if path is outside it. */
static const char *path_below(const char *path, const char *directory)
{
	size_t length = strlen(directory);

	while (length > 0 && directory[length - 1] == '/')
		length--;
	if (strncmp(path, directory, length) != 0 || (path[length] != '/' && path[length] != '\0'))
		return NULL;
	return path + length + strspn(path + length, "/");
}

const cJSON *kube_mount_of_path(const cJSON *container, const char *path)
{
	const cJSON *found = NULL;
	size_t longest = 0;

	JSON_FOR_EACH (mount, json_get(container, "volumeMounts")) {
		const char *directory = json_string_at(mount, "mountPath");

		if (directory && strlen(directory) >= longest && path_below(path, directory)) {
			found = mount;
			longest = strlen(directory);
		}
	}
	return found;
}

static const cJSON *volume_of(const struct kube_scope *scope, const cJSON *mount)
{
	const char *name = json_string_at(mount, "name");

	return name ? json_named(json_at(scope->pod, "spec.volumes"), name) : NULL;
}

/* A holder is a volume, or one source of a projected volume. */
static const char *object_of(const cJSON *holder, const char *kind)
{
	if (str_equal(kind, "configmap"))
		return json_string_at(holder, "configMap.name");
	return json_string_at(holder, json_at(holder, "secret.name") ? "secret.name" : "secret.secretName");
}

void kube_mounted_objects(const struct kube_scope *scope, const char *kind, struct strv *names)
{
	JSON_FOR_EACH (mount, json_get(scope->json, "volumeMounts")) {
		const cJSON *volume = volume_of(scope, mount);

		if (object_of(volume, kind))
			strv_add_once(names, object_of(volume, kind));
		JSON_FOR_EACH (source, json_at(volume, "projected.sources"))
			if (object_of(source, kind))
				strv_add_once(names, object_of(source, kind));
	}
}

static struct kube_value file_in_holder(const struct kube_scope *scope, const cJSON *holder, const char *file)
{
	const char *secret = object_of(holder, "secret"), *config_map = object_of(holder, "configmap");
	const cJSON *items = json_at(holder, secret ? "secret.items" : "configMap.items");

	if ((!secret && !config_map) || !*file)
		return (struct kube_value){ .is_set = fact_unknown("no Secret or ConfigMap provides the file") };
	JSON_FOR_EACH (item, items) {
		struct kube_value value;

		if (!str_equal(json_string_at(item, "path"), file) || !json_string_at(item, "key"))
			continue;
		value = value_of_key(scope, secret, config_map, json_string_at(item, "key"));
		value.is_set = fact_of(!fact_is_no(value.is_set));
		return value;
	}
	if (json_first(items) || strchr(file, '/'))
		return (struct kube_value){ .is_set = fact_of(false) };
	return value_of_key(scope, secret, config_map, file);
}

/* Kubernetes merges the files of all sources. A source that is known to have the file is preferred. */
static struct kube_value file_in_projection(const struct kube_scope *scope, const cJSON *sources, const char *file)
{
	struct kube_value value = { .is_set = fact_of(false) };
	size_t candidates = 0;

	JSON_FOR_EACH (source, sources) {
		struct kube_value later = file_in_holder(scope, source, file);

		candidates += fact_is_unknown(later.is_set) && later.source.kind;
		if (fact_is_unknown(later.is_set) &&
		    (fact_is_yes(value.is_set) || (candidates > 0 && !later.source.kind)))
			kube_value_release(&later);
		else
			override(&value, later);
	}
	if (fact_is_unknown(value.is_set) && candidates > 1)
		kube_source_release(&value.source);
	return value;
}

struct kube_value kube_file(const struct kube_scope *scope, const char *path)
{
	const cJSON *mount = kube_mount_of_path(scope->json, path), *volume = volume_of(scope, mount);
	const cJSON *sources = json_at(volume, "projected.sources");
	const char *sub_path = json_string_at(mount, "subPath"), *rest;
	struct kube_value value = { .is_set = fact_unknown("no Secret or ConfigMap provides the file") };
	_cleanup_free_ char *file = NULL;

	/* Paths that are not canonical, such as those through the link "..data", are not followed. */
	if (volume && !json_get(mount, "subPathExpr") && !str_has_any(path, WORDS("/..", "/./"))) {
		rest = path_below(path, json_string_at(mount, "mountPath"));
		file = str_is_empty(sub_path) ? xstrdup(rest) : xasprintf("%s%s%s", sub_path, *rest ? "/" : "", rest);
		value = sources ? file_in_projection(scope, sources, file) : file_in_holder(scope, volume, file);
	}
	value.name = xstrdup(path);
	value.source.is_fixed = !str_is_empty(sub_path);
	return value;
}
