/* Volumes and containers. */
#include "objects_decode.h"

#include <stdlib.h>
#include <string.h>

#include "util/json.h"
#include "util/mem.h"

/* ------------------------------------------------------------------------------------------ volumes */

static const struct json_field volume_fields[] = {
	JSON_FIELD(struct kube_volume, name, JSON_STRING, "name", false),
	JSON_FIELD(struct kube_volume, claim, JSON_STRING, "persistentVolumeClaim.claimName", false),
	{ 0 },
};

static const struct json_field mount_fields[] = {
	JSON_FIELD(struct kube_mount, volume, JSON_STRING, "name", true),
	JSON_FIELD(struct kube_mount, path, JSON_STRING, "mountPath", true),
	JSON_FIELD(struct kube_mount, sub_path, JSON_STRING, "subPath", false),
	{ 0 },
};

/* Source: Kubernetes API reference, Volume. A volume that names no source is an emptyDir. */
static enum kube_volume_life life_of(const cJSON *volume)
{
	static const char *const of_pod[] = { "emptyDir", "ephemeral", "csi", "gitRepo" };
	static const char *const read_only[] = { "configMap", "secret", "projected", "downwardAPI", "image" };
	int sources = cJSON_GetArraySize(volume) - 1;

	for (size_t i = 0; i < sizeof(of_pod) / sizeof(*of_pod); i++)
		if (json_get(volume, of_pod[i]))
			return KUBE_VOLUME_OF_POD;
	for (size_t i = 0; i < sizeof(read_only) / sizeof(*read_only); i++)
		if (json_get(volume, read_only[i]))
			return KUBE_VOLUME_READ_ONLY;
	return sources > 0 ? KUBE_VOLUME_LASTS : KUBE_VOLUME_OF_POD;
}

/* source: the member configMap of a volume, or of one of a projected volume's sources. */
static void add_config_files(const cJSON *source, struct kube_volume *volume)
{
	const char *name = json_string_at(source, "name");
	struct kube_config_files *files;
	const cJSON *item;

	if (!name)
		return;
	volume->config_files =
	    xreallocarray(volume->config_files, volume->config_files_count + 1, sizeof(*volume->config_files));
	files = &volume->config_files[volume->config_files_count++];
	*files = (struct kube_config_files){ .config_map = xstrdup(name) };
	cJSON_ArrayForEach (item, json_get(source, "items")) {
		const char *key = json_string_at(item, "key"), *path = json_string_at(item, "path");

		if (key && path) {
			strv_add(&files->keys, key);
			strv_add(&files->paths, path);
		}
	}
}

static void decode_config_files(const cJSON *json, struct kube_volume *volume)
{
	const cJSON *source;

	add_config_files(json_get(json, "configMap"), volume);
	cJSON_ArrayForEach (source, json_at(json, "projected.sources")) {
		add_config_files(json_get(source, "configMap"), volume);
		volume->has_secrets |= json_get(source, "secret") != NULL;
	}
}

int objects_volumes(const cJSON *json, const char *path, struct kube_volume **volumes, size_t *count, struct err *err)
{
	const cJSON *list, *item;

	if (objects_list(json, path, &list, err) < 0)
		return -1;
	cJSON_ArrayForEach (item, list) {
		struct kube_volume *volume;

		*volumes = xreallocarray(*volumes, *count + 1, sizeof(**volumes));
		volume = &(*volumes)[(*count)++];
		*volume = (struct kube_volume){ .life = life_of(item) };
		if (json_decode(item, volume_fields, volume, err) < 0)
			return err_wrap(err, "%s", path);
		decode_config_files(item, volume);
	}
	return 0;
}

static void release_config_files(struct kube_volume *volume)
{
	for (size_t i = 0; i < volume->config_files_count; i++) {
		free(volume->config_files[i].config_map);
		strv_release(&volume->config_files[i].keys);
		strv_release(&volume->config_files[i].paths);
	}
	free(volume->config_files);
}

void objects_release_volumes(struct kube_volume *volumes, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		json_release(volume_fields, &volumes[i]);
		release_config_files(&volumes[i]);
	}
	free(volumes);
}

static int decode_mounts(const cJSON *json, struct kube_container *container, struct err *err)
{
	const cJSON *list, *item;

	if (objects_list(json, "volumeMounts", &list, err) < 0)
		return -1;
	container->mounts = xcalloc((size_t)cJSON_GetArraySize(list), sizeof(*container->mounts));
	cJSON_ArrayForEach (item, list) {
		if (json_decode(item, mount_fields, &container->mounts[container->mount_count++], err) < 0)
			return err_wrap(err, "volumeMounts");
	}
	return 0;
}

/* The length of above without trailing slashes if path is that directory or in it, else 0. For "/" it is 1. */
static size_t length_above(const char *above, const char *path)
{
	size_t length = strlen(above);

	while (length > 1 && above[length - 1] == '/')
		length--;
	if (strncmp(above, path, length) != 0)
		return 0;
	return length == 1 || path[length] == '/' || path[length] == '\0' ? length : 0;
}

const struct kube_mount *kube_container_mount(const struct kube_container *container, const char *path)
{
	const struct kube_mount *found = NULL;
	size_t longest = 0;

	for (size_t i = 0; i < container->mount_count; i++) {
		size_t length = length_above(container->mounts[i].path, path);

		if (length > longest) {
			longest = length;
			found = &container->mounts[i];
		}
	}
	return found;
}

const struct kube_volume *kube_volume_find(const struct kube_volume *volumes, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (str_equal(volumes[i].name, name))
			return &volumes[i];
	return NULL;
}

/* --------------------------------------------------------------------------------------- containers */

static const struct json_field spec_fields[] = {
	JSON_FIELD(struct kube_container, name, JSON_STRING, "name", true),
	JSON_FIELD(struct kube_container, image, JSON_STRING, "image", false),
	JSON_FIELD(struct kube_container, memory_limit, JSON_TEXT, "resources.limits.memory", false),
	{ 0 },
};

static const struct json_field status_fields[] = {
	JSON_FIELD(struct kube_container, ready, JSON_BOOL, "ready", false),
	JSON_FIELD(struct kube_container, started, JSON_BOOL, "started", false),
	JSON_FIELD(struct kube_container, restarts, JSON_INT, "restartCount", false),
	JSON_FIELD(struct kube_container, waiting_reason, JSON_STRING, "state.waiting.reason", false),
	JSON_FIELD(struct kube_container, waiting_message, JSON_STRING, "state.waiting.message", false),
	JSON_FIELD(struct kube_container, terminated_reason, JSON_STRING, "state.terminated.reason", false),
	JSON_FIELD(struct kube_container, last_exit_code, JSON_INT, "lastState.terminated.exitCode", false),
	JSON_FIELD(struct kube_container, last_reason, JSON_STRING, "lastState.terminated.reason", false),
	JSON_FIELD(struct kube_container, last_message, JSON_STRING, "lastState.terminated.message", false),
	JSON_FIELD(struct kube_container, started_at, JSON_TIME, "state.running.startedAt", false),
	JSON_FIELD(struct kube_container, last_finished_at, JSON_TIME, "lastState.terminated.finishedAt", false),
	{ 0 },
};

static const struct json_field env_fields[] = {
	JSON_FIELD(struct kube_env, name, JSON_STRING, "name", true),
	JSON_FIELD(struct kube_env, value, JSON_STRING, "value", false),
	JSON_FIELD(struct kube_env, field, JSON_STRING, "valueFrom.fieldRef.fieldPath", false),
	JSON_FIELD(struct kube_env, config_map, JSON_STRING, "valueFrom.configMapKeyRef.name", false),
	JSON_FIELD(struct kube_env, key, JSON_STRING, "valueFrom.configMapKeyRef.key", false),
	{ 0 },
};

static const struct json_field env_from_fields[] = {
	JSON_FIELD(struct kube_env_from, config_map, JSON_STRING, "configMapRef.name", false),
	JSON_FIELD(struct kube_env_from, prefix, JSON_STRING, "prefix", false),
	{ 0 },
};

static const struct json_field port_fields[] = {
	JSON_FIELD(struct kube_port, name, JSON_STRING, "name", false),
	JSON_FIELD(struct kube_port, number, JSON_INT, "containerPort", true),
	{ 0 },
};

/* The API omits an empty value: without valueFrom it is "". */
static int decode_env(const cJSON *json, struct kube_container *container, struct err *err)
{
	const cJSON *list, *item;

	if (objects_list(json, "env", &list, err) < 0)
		return -1;
	container->env = xcalloc((size_t)cJSON_GetArraySize(list), sizeof(*container->env));
	cJSON_ArrayForEach (item, list) {
		struct kube_env *env = &container->env[container->env_count++];

		if (json_decode(item, env_fields, env, err) < 0)
			return err_wrap(err, "env");
		if (!env->value && !json_get(item, "valueFrom"))
			env->value = xstrdup("");
	}
	return 0;
}

static int decode_env_from(const cJSON *json, struct kube_container *container, struct err *err)
{
	const cJSON *list, *item;

	if (objects_list(json, "envFrom", &list, err) < 0)
		return -1;
	container->env_from = xcalloc((size_t)cJSON_GetArraySize(list), sizeof(*container->env_from));
	cJSON_ArrayForEach (item, list) {
		if (json_decode(item, env_from_fields, &container->env_from[container->env_from_count++], err) < 0)
			return err_wrap(err, "envFrom");
	}
	return 0;
}

static int decode_ports(const cJSON *json, struct kube_container *container, struct err *err)
{
	const cJSON *list, *item;

	if (objects_list(json, "ports", &list, err) < 0)
		return -1;
	container->ports = xcalloc((size_t)cJSON_GetArraySize(list), sizeof(*container->ports));
	cJSON_ArrayForEach (item, list) {
		if (json_decode(item, port_fields, &container->ports[container->port_count++], err) < 0)
			return err_wrap(err, "ports");
	}
	return 0;
}

static int decode_spec(const cJSON *json, struct kube_container *container, struct err *err)
{
	container->always = str_equal(json_string_at(json, "restartPolicy"), "Always");
	if (json_decode(json, spec_fields, container, err) < 0 ||
	    objects_strings(json, "command", NULL, &container->command, err) < 0 ||
	    objects_strings(json, "args", NULL, &container->args, err) < 0 || decode_env(json, container, err) < 0 ||
	    decode_env_from(json, container, err) < 0)
		return -1;
	if (objects_strings(json, "lifecycle.preStop.exec.command", NULL, &container->stop_command, err) < 0 ||
	    decode_mounts(json, container, err) < 0)
		return -1;
	return decode_ports(json, container, err);
}

/* Gives a waiting or terminated container a reason if the kubelet gave none. */
static void fill_reasons(const cJSON *json, struct kube_container *container)
{
	container->running = json_at(json, "state.running") != NULL;
	container->was_terminated = cJSON_IsObject(json_at(json, "lastState.terminated"));
	if (cJSON_IsObject(json_at(json, "state.waiting")) && !container->waiting_reason)
		container->waiting_reason = xstrdup("Waiting");
	if (cJSON_IsObject(json_at(json, "state.terminated")) && !container->terminated_reason)
		container->terminated_reason = xstrdup("Terminated");
}

/* Finds the container's status by name: the two lists may have another order. */
static int find_status(const cJSON *statuses, struct kube_container *container, struct err *err)
{
	const cJSON *status;

	cJSON_ArrayForEach (status, statuses) {
		if (!str_equal(json_string_at(status, "name"), container->name))
			continue;
		if (json_decode(status, status_fields, container, err) < 0)
			return -1;
		fill_reasons(status, container);
		break;
	}
	return 0;
}

int objects_containers(const cJSON *json, const char *path, const char *status_path,
                       struct kube_container **ret_containers, size_t *ret_count, struct err *err)
{
	const cJSON *list, *statuses = NULL, *item;
	struct kube_container *containers;
	size_t position = 0;

	if (objects_list(json, path, &list, err) < 0 ||
	    (status_path && objects_list(json, status_path, &statuses, err) < 0))
		return -1;
	containers = xcalloc((size_t)cJSON_GetArraySize(list), sizeof(*containers));
	*ret_containers = containers;
	cJSON_ArrayForEach (item, list) {
		struct kube_container *container = &containers[position];

		*ret_count = position + 1;
		if (decode_spec(item, container, err) < 0)
			return err_wrap(err, "%s[%zu]", path, position);
		if (find_status(statuses, container, err) < 0)
			return err_wrap(err, "%s of %s", status_path, container->name);
		position++;
	}
	return 0;
}

static void release_container(struct kube_container *container)
{
	for (size_t i = 0; i < container->env_count; i++)
		json_release(env_fields, &container->env[i]);
	for (size_t i = 0; i < container->port_count; i++)
		json_release(port_fields, &container->ports[i]);
	for (size_t i = 0; i < container->env_from_count; i++)
		json_release(env_from_fields, &container->env_from[i]);
	free(container->env_from);
	free(container->env);
	free(container->ports);
	for (size_t i = 0; i < container->mount_count; i++)
		json_release(mount_fields, &container->mounts[i]);
	free(container->mounts);
	strv_release(&container->stop_command);
	strv_release(&container->command);
	strv_release(&container->args);
	json_release(spec_fields, container);
	json_release(status_fields, container);
}

void objects_release_containers(struct kube_container *containers, size_t count)
{
	for (size_t i = 0; i < count; i++)
		release_container(&containers[i]);
	free(containers);
}

const struct kube_container *kube_container_find(const struct kube_container *containers, size_t count,
                                                 const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (str_equal(containers[i].name, name))
			return &containers[i];
	return NULL;
}

const char *kube_container_env(const struct kube_container *container, const char *name)
{
	for (size_t i = 0; i < container->env_count; i++)
		if (str_equal(container->env[i].name, name))
			return container->env[i].value;
	return NULL;
}
