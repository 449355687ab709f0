#include "consul/model/settings/agent_files.h"

#include <stdlib.h>

#include "util/json.h"
#include "util/mem.h"

void agent_files_release(struct agent_files *files)
{
	for (size_t i = 0; i < files->count; i++) {
		free(files->files[i].name);
		free(files->files[i].place);
	}
	free(files->files);
	strv_release(&files->missing);
	*files = (struct agent_files)AGENT_FILES_INIT;
}

static bool is_configuration(const char *name)
{
	return str_ends_with(name, ".json") || str_ends_with(name, ".hcl");
}

/* Returns a copy of path without trailing slashes. */
static char *clean_path(const char *path)
{
	size_t length = strlen(path);

	while (length > 1 && path[length - 1] == '/')
		length--;
	return xstrndup(path, length);
}

/*
 * Returns true if Consul reads file when it is given path. The file must be path itself, or a configuration file
 * directly in that directory.
 */
static bool is_read(const char *file, const char *path)
{
	const char *slash = strrchr(file, '/');
	size_t length = slash ? (size_t)(slash - file) : 0;

	if (str_equal(file, path))
		return true;
	return slash && length == strlen(path) && strncmp(file, path, length) == 0 && is_configuration(slash + 1);
}

struct finding_files {
	const struct agent_volumes *where;
	const char *path;
	struct agent_files *files;
};

static int compare_names(const void *a, const void *b)
{
	const struct agent_file *left = a, *right = b;

	return strcmp(left->name, right->name);
}

void agent_files_add(struct agent_files *files, const char *name, const char *place, const char *text)
{
	struct agent_file *file = NULL;

	for (size_t i = 0; i < files->count; i++)
		if (str_equal(files->files[i].name, name))
			file = &files->files[i];
	if (!file) {
		file = ARRAY_PUSH(files->files, files->count);
		file->name = xstrdup(name);
	}
	replace_string(&file->place, xstrdup(place));
	file->text = text;
	qsort(files->files, files->count, sizeof(*files->files), compare_names);
}

static void add_file(struct finding_files *finding, const char *file, const char *config_map, const cJSON *text)
{
	const char *slash = strrchr(file, '/'), *name = slash ? slash + 1 : file;
	_cleanup_free_ char *place =
	    xasprintf("%s in %s%s", name, strchr(config_map, '/') ? "" : "configmap/", config_map);

	if (is_read(file, finding->path) && cJSON_IsString(text))
		agent_files_add(finding->files, name, place, text->valuestring);
}

/* Adds one key of a ConfigMap. name is the key's file name in the volume. */
static void add_key(struct finding_files *finding, const struct kube_mount *mount, const char *config_map,
                    const char *name, const cJSON *text)
{
	_cleanup_free_ char *top = clean_path(mount->path), *file = xasprintf("%s/%s", top, name);

	if (!mount->sub_path)
		add_file(finding, file, config_map, text);
	else if (str_equal(mount->sub_path, name))
		add_file(finding, top, config_map, text);
}

static void add_config_map(struct finding_files *finding, const struct kube_mount *mount,
                           const struct kube_config_files *from, const cJSON *data)
{
	for (size_t i = 0; i < from->keys.count; i++)
		add_key(finding, mount, from->config_map, from->paths.items[i], json_get(data, from->keys.items[i]));
	if (from->keys.count > 0)
		return;
	JSON_FOR_EACH (text, data)
		add_key(finding, mount, from->config_map, text->string, text);
}

static void read_mount(struct finding_files *finding, const struct kube_mount *mount)
{
	const struct agent_volumes *where = finding->where;
	const struct kube_volume *volume = kube_volume_find(where->volumes, where->volume_count, mount->volume);

	finding->files->hidden |= !volume || volume->config_files_count == 0 || volume->has_secrets;
	for (size_t i = 0; volume && i < volume->config_files_count; i++) {
		const struct kube_config_files *from = &volume->config_files[i];
		const cJSON *config_map = kube_find_named(where->config_maps, from->config_map);

		if (config_map)
			add_config_map(finding, mount, from, json_get(config_map, "data"));
		else
			strv_add_once(&finding->files->missing, from->config_map);
	}
}

void agent_files_find(const struct agent_volumes *where, const char *path, struct agent_files *ret)
{
	_cleanup_free_ char *clean = clean_path(path);
	struct finding_files finding = { .where = where, .path = clean, .files = ret };
	const struct kube_mount *top = kube_container_mount(where->container, clean);

	ret->in_image = !top;
	ARRAY_FOR_EACH (mount, where->container->mounts, where->container->mount_count) {
		_cleanup_free_ char *mounted = clean_path(mount->path);

		if (mount == top || is_read(mounted, clean))
			read_mount(&finding, mount);
	}
}
