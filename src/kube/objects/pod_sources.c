#include "kube/objects/pod_sources.h"

#include "util/json.h"
#include "util/str.h"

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

/*
 * Returns the key that a secret or configMap volume source mounts as `file`, or NULL. If needs_item is true, only the
 * keys listed in the source's `items` are considered. If it is false, a source without `items` can also match, because
 * such a source mounts every key under its own name.
 */
static const char *key_of_file(const cJSON *source, const char *file, bool needs_item)
{
	const cJSON *items = json_get(source, "items");

	JSON_FOR_EACH (item, items)
		if (str_equal(json_string_at(item, "path"), file))
			return json_string_at(item, "key");
	return json_first(items) || needs_item || !*file || strchr(file, '/') ? NULL : file;
}

/*
 * Fills *ret_source and returns true if `holder` provides the file. `holder` is a volume or a source of a projected
 * volume.
 */
static bool take_source(const cJSON *holder, const char *file, bool needs_item, struct kube_source *ret_source)
{
	const cJSON *secret = json_get(holder, "secret"), *source = secret ? secret : json_get(holder, "configMap");
	const char *name = json_string_at(source, json_get(source, "secretName") ? "secretName" : "name");
	const char *key = key_of_file(source, file, needs_item);

	if (!name || !key)
		return false;
	*ret_source = (struct kube_source){
		.kind = secret ? "secret" : "configmap",
		.name = xstrdup(name),
		.key = xstrdup(key),
	};
	return true;
}

static bool take_from_volume(const cJSON *volume, const char *file, struct kube_source *ret_source)
{
	JSON_FOR_EACH (source, json_at(volume, "projected.sources"))
		if (take_source(source, file, true, ret_source))
			return true;
	JSON_FOR_EACH (source, json_at(volume, "projected.sources"))
		if (take_source(source, file, false, ret_source))
			return true;
	return take_source(volume, file, false, ret_source);
}

bool kube_source_of_file(const cJSON *spec, const cJSON *container, const char *path, struct kube_source *ret_source)
{
	const cJSON *mount = kube_mount_of_path(container, path);
	const char *volume = json_string_at(mount, "name"), *sub_path = json_string_at(mount, "subPath"), *rest;
	_cleanup_free_ char *file = NULL;

	if (!volume)
		return false;
	rest = path_below(path, json_string_at(mount, "mountPath"));
	file = str_is_empty(sub_path) ? xstrdup(rest) : xasprintf("%s%s%s", sub_path, *rest ? "/" : "", rest);
	if (!take_from_volume(json_named(json_get(spec, "volumes"), volume), file, ret_source))
		return false;
	ret_source->is_fixed = !str_is_empty(sub_path);
	return true;
}

bool kube_source_of_variable(const cJSON *variable, struct kube_source *ret_source)
{
	const cJSON *secret = json_at(variable, "valueFrom.secretKeyRef");
	const cJSON *reference = secret ? secret : json_at(variable, "valueFrom.configMapKeyRef");
	const char *name = json_string_at(reference, "name"), *key = json_string_at(reference, "key");

	if (!name || !key)
		return false;
	*ret_source = (struct kube_source){
		.kind = secret ? "secret" : "configmap",
		.name = xstrdup(name),
		.key = xstrdup(key),
		.is_fixed = true,
	};
	return true;
}

void kube_source_release(struct kube_source *source)
{
	free(source->name);
	free(source->key);
	*source = (struct kube_source){ 0 };
}
