#include "kube/objects/objects.h"

#include <stdlib.h>
#include <string.h>

#include "kube/objects/selector.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

/* ----------------------------------------------------------------------------------- parts of objects */

/* Adds the prefix 'KIND "NAME": ' to the error message. Returns -1. */
static int wrap_error(const cJSON *json, const char *kind, struct err *err)
{
	return err_wrap(err, "%s \"%s\"", kind, json_string_or(json, "metadata.name", ""));
}

/* Checks the object's kind. A missing kind is accepted, because the items of a List have no kind field. */
static int check_kind(const cJSON *json, const char *kind, struct err *err)
{
	const char *actual = json_string_at(json, "kind");

	if (!cJSON_IsObject(json))
		return err_set(err, ERR_INVALID, "expected a %s, but the value is not a JSON object", kind);
	if (!actual || str_equal(actual, kind))
		return 0;
	return err_set(err, ERR_INVALID, "expected a %s, but got a %s", kind, actual);
}

/* Sets *ret_list to a borrowed pointer to the list at `path`, or to NULL if the list is absent or null. */
static int list_at(const cJSON *json, const char *path, const cJSON **ret_list, struct err *err)
{
	const cJSON *list = json_at(json, path);

	*ret_list = cJSON_IsArray(list) ? list : NULL;
	if (list && !cJSON_IsNull(list) && !cJSON_IsArray(list))
		return err_set(err, ERR_INVALID, "%s is not a list", path);
	return 0;
}

/*
 * For each item of the list at `path`, adds the string at item_path to `strings`. Items without that field are skipped.
 * If item_path is NULL, the items themselves must be strings.
 */
static int add_strings(const cJSON *json, const char *path, const char *item_path, struct strv *strings,
                       struct err *err)
{
	const cJSON *list = NULL;

	if (list_at(json, path, &list, err) < 0)
		return -1;
	JSON_FOR_EACH (item, list) {
		const cJSON *value = item_path ? json_at(item, item_path) : item;

		if (cJSON_IsString(value))
			strv_add(strings, value->valuestring);
		else if (value || !item_path)
			return err_set(err, ERR_INVALID, "%s%s%s contains a value that is not a string", path,
			               item_path ? "[]." : "", item_path ? item_path : "");
	}
	return 0;
}

/*
 * Decodes the list at `path` into a new array whose elements have `size` bytes. ret_items is the address of the pointer
 * that receives the array.
 */
static int decode_list(const cJSON *json, const char *path, const struct json_field *table, size_t size,
                       void *ret_items, size_t *ret_count, struct err *err)
{
	const cJSON *list;
	char *items;

	if (list_at(json, path, &list, err) < 0)
		return -1;
	items = xcalloc((size_t)cJSON_GetArraySize(list), size);
	memcpy(ret_items, &items, sizeof(items));
	JSON_FOR_EACH (item, list)
		if (json_decode(item, table, items + size * (*ret_count)++, err) < 0)
			return err_wrap(err, "%s", path);
	return 0;
}

/* kube_scaled_value rejects numbers above this limit, which is larger than any realistic number of pods. */
#define SCALED_MAX 1000000

int64_t kube_scaled_value(const char *text, int64_t total, bool round_up)
{
	size_t length = text ? strlen(text) : 0;
	_cleanup_free_ char *digits = NULL;
	int64_t number;

	if (length == 0)
		return -1;
	digits = xstrndup(text, length - (text[length - 1] == '%'));
	if (str_to_int64(digits, &number) < 0 || number < 0 || number > SCALED_MAX)
		return -1;
	return text[length - 1] == '%' ? (number * total + (round_up ? 99 : 0)) / 100 : number;
}

static bool is_deleting(const cJSON *json)
{
	return json_string_at(json, "metadata.deletionTimestamp") != NULL;
}

/* ------------------------------------------------------------------------------------------ volumes */

static const struct json_field volume_fields[] = {
	JSON_FIELD(struct kube_volume, name, JSON_STRING, "name", false),
	JSON_FIELD(struct kube_volume, claim, JSON_STRING, "persistentVolumeClaim.claimName", false),
	JSON_FIELD(struct kube_volume, host_path, JSON_STRING, "hostPath.path", false),
	JSON_FIELD(struct kube_volume, secret, JSON_STRING, "secret.secretName", false),
	{ 0 },
};

static const struct json_field mount_fields[] = {
	JSON_FIELD(struct kube_mount, volume, JSON_STRING, "name", true),
	JSON_FIELD(struct kube_mount, path, JSON_STRING, "mountPath", true),
	JSON_FIELD(struct kube_mount, sub_path, JSON_STRING, "subPath", false),
	JSON_FIELD(struct kube_mount, sub_path_expression, JSON_STRING, "subPathExpr", false),
	JSON_FIELD(struct kube_mount, read_only, JSON_BOOL, "readOnly", false),
	{ 0 },
};

/* Classifies a volume by its source. A volume without a source is an emptyDir (Kubernetes API reference, Volume). */
static enum kube_volume_life life_of(const cJSON *volume)
{
	static const char *const of_pod[] = { "emptyDir", "ephemeral", "csi", "gitRepo" };
	static const char *const read_only[] = { "configMap", "secret", "projected", "downwardAPI", "image" };
	int sources = cJSON_GetArraySize(volume) - 1;

	for (size_t i = 0; i < ARRAY_SIZE(of_pod); i++)
		if (json_get(volume, of_pod[i]))
			return KUBE_VOLUME_OF_POD;
	for (size_t i = 0; i < ARRAY_SIZE(read_only); i++)
		if (json_get(volume, read_only[i]))
			return KUBE_VOLUME_READ_ONLY;
	return sources > 0 ? KUBE_VOLUME_LASTS : KUBE_VOLUME_OF_POD;
}

static void add_config_files(const char *kind, const char *name, const cJSON *items, struct kube_volume *volume)
{
	struct kube_config_files *files;

	if (!name)
		return;
	files = ARRAY_PUSH(volume->config_files, volume->config_files_count);
	*files = (struct kube_config_files){ .kind = kind, .name = xstrdup(name) };
	JSON_FOR_EACH (item, items) {
		const char *key = json_string_at(item, json_get(item, "key") ? "key" : "fieldRef.fieldPath");
		const char *path = json_string_at(item, "path");

		if (key && path) {
			strv_add(&files->keys, key);
			strv_add(&files->paths, path);
		}
	}
}

/* Records the files of a volume, or of one source in a projected volume. */
static void decode_config_files(const cJSON *json, struct kube_volume *volume)
{
	const char *secret = json_string_at(json, json_at(json, "secret.name") ? "secret.name" : "secret.secretName");

	add_config_files("configmap", json_string_at(json, "configMap.name"), json_at(json, "configMap.items"), volume);
	add_config_files("secret", secret, json_at(json, "secret.items"), volume);
	if (json_get(json, "downwardAPI"))
		add_config_files("pod", "annotations", json_at(json, "downwardAPI.items"), volume);
	JSON_FOR_EACH (source, json_at(json, "projected.sources"))
		decode_config_files(source, volume);
}

static int add_volumes(const cJSON *json, const char *path, struct kube_volume **volumes, size_t *count,
                       struct err *err)
{
	const cJSON *list;

	if (list_at(json, path, &list, err) < 0)
		return -1;
	JSON_FOR_EACH (item, list) {
		struct kube_volume *volume = ARRAY_PUSH(*volumes, *count);

		volume->life = life_of(item);
		if (json_decode(item, volume_fields, volume, err) < 0)
			return err_wrap(err, "%s", path);
		decode_config_files(item, volume);
	}
	return 0;
}

static void release_volumes(struct kube_volume *volumes, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		for (size_t k = 0; k < volumes[i].config_files_count; k++) {
			free(volumes[i].config_files[k].name);
			strv_release(&volumes[i].config_files[k].keys);
			strv_release(&volumes[i].config_files[k].paths);
		}
		free(volumes[i].config_files);
		json_release(volume_fields, &volumes[i]);
	}
	free(volumes);
}

/*
 * If `path` is the directory `above` or is inside it, returns the length of `above` without trailing slashes (1 for
 * "/"). Otherwise returns 0.
 */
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
	JSON_FIELD(struct kube_container, memory_request, JSON_TEXT, "resources.requests.memory", false),
	JSON_FIELD(struct kube_container, memory_limit, JSON_TEXT, "resources.limits.memory", false),
	JSON_FIELD(struct kube_container, user, JSON_INT, "securityContext.runAsUser", false),
	JSON_FIELD(struct kube_container, has_read_only_root, JSON_BOOL, "securityContext.readOnlyRootFilesystem",
	           false),
	JSON_FIELD(struct kube_container, cpu_limit, JSON_TEXT, "resources.limits.cpu", false),
	{ 0 },
};

static const struct json_field status_fields[] = {
	JSON_FIELD(struct kube_container, ready, JSON_BOOL, "ready", false),
	JSON_FIELD(struct kube_container, started, JSON_BOOL, "started", false),
	JSON_FIELD(struct kube_container, restarts, JSON_INT, "restartCount", false),
	JSON_FIELD(struct kube_container, waiting_reason, JSON_STRING, "state.waiting.reason", false),
	JSON_FIELD(struct kube_container, waiting_message, JSON_STRING, "state.waiting.message", false),
	JSON_FIELD(struct kube_container, terminated_reason, JSON_STRING, "state.terminated.reason", false),
	JSON_FIELD(struct kube_container, terminated_message, JSON_STRING, "state.terminated.message", false),
	JSON_FIELD(struct kube_container, terminated_code, JSON_INT, "state.terminated.exitCode", false),
	JSON_FIELD(struct kube_container, terminated_at, JSON_TIME, "state.terminated.finishedAt", false),
	JSON_FIELD(struct kube_container, last_exit_code, JSON_INT, "lastState.terminated.exitCode", false),
	JSON_FIELD(struct kube_container, last_reason, JSON_STRING, "lastState.terminated.reason", false),
	JSON_FIELD(struct kube_container, last_message, JSON_STRING, "lastState.terminated.message", false),
	JSON_FIELD(struct kube_container, started_at, JSON_TIME, "state.running.startedAt", false),
	JSON_FIELD(struct kube_container, last_started_at, JSON_TIME, "lastState.terminated.startedAt", false),
	JSON_FIELD(struct kube_container, last_finished_at, JSON_TIME, "lastState.terminated.finishedAt", false),
	{ 0 },
};

static const struct json_field env_fields[] = {
	JSON_FIELD(struct kube_env, name, JSON_STRING, "name", true),
	JSON_FIELD(struct kube_env, value, JSON_STRING, "value", false),
	JSON_FIELD(struct kube_env, field, JSON_STRING, "valueFrom.fieldRef.fieldPath", false),
	JSON_FIELD(struct kube_env, config_map, JSON_STRING, "valueFrom.configMapKeyRef.name", false),
	JSON_FIELD(struct kube_env, key, JSON_STRING, "valueFrom.configMapKeyRef.key", false),
	JSON_FIELD(struct kube_env, secret, JSON_STRING, "valueFrom.secretKeyRef.name", false),
	JSON_FIELD(struct kube_env, secret_key, JSON_STRING, "valueFrom.secretKeyRef.key", false),
	{ 0 },
};

static const struct json_field env_from_fields[] = {
	JSON_FIELD(struct kube_env_from, config_map, JSON_STRING, "configMapRef.name", false),
	JSON_FIELD(struct kube_env_from, secret, JSON_STRING, "secretRef.name", false),
	JSON_FIELD(struct kube_env_from, prefix, JSON_STRING, "prefix", false),
	{ 0 },
};

static const struct json_field port_fields[] = {
	JSON_FIELD(struct kube_port, name, JSON_STRING, "name", false),
	JSON_FIELD(struct kube_port, number, JSON_INT, "containerPort", true),
	{ 0 },
};

/*
 * Decodes a container's env list. The API omits empty values, so a variable with neither value nor valueFrom is set to
 * "".
 */
static int decode_env(const cJSON *json, struct kube_container *container, struct err *err)
{
	const cJSON *item = json_first(json_get(json, "env"));

	if (decode_list(json, "env", env_fields, sizeof(*container->env), &container->env, &container->env_count, err) <
	    0)
		return -1;
	for (size_t i = 0; item; i++, item = item->next)
		if (!container->env[i].value && !json_get(item, "valueFrom"))
			container->env[i].value = xstrdup("");
	return 0;
}

int kube_container_decode_process(const cJSON *json, struct kube_container *ret, struct err *err)
{
	if (add_strings(json, "command", NULL, &ret->command, err) < 0 ||
	    add_strings(json, "args", NULL, &ret->args, err) < 0 || decode_env(json, ret, err) < 0)
		return -1;
	return decode_list(json, "envFrom", env_from_fields, sizeof(*ret->env_from), &ret->env_from,
	                   &ret->env_from_count, err);
}

static bool lists_capability(const cJSON *container, const char *path, const char *capability)
{
	JSON_FOR_EACH (name, json_at(container, path))
		if (str_equal_nocase(cJSON_GetStringValue(name), capability))
			return true;
	return false;
}

static bool drops_capability(const cJSON *container, const char *capability)
{
	static const char drop[] = "securityContext.capabilities.drop";

	if (json_bool_at(container, "securityContext.privileged", false))
		return false;
	if (lists_capability(container, drop, capability))
		return true;
	return lists_capability(container, drop, "ALL") &&
	       !lists_capability(container, "securityContext.capabilities.add", capability);
}

static int decode_spec(const cJSON *json, struct kube_container *container, struct err *err)
{
	container->always = str_equal(json_string_at(json, "restartPolicy"), "Always");
	container->has_readiness_probe = json_get(json, "readinessProbe") != NULL;
	container->has_net_admin = lists_capability(json, "securityContext.capabilities.add", "NET_ADMIN");
	container->has_user = json_at(json, "securityContext.runAsUser") != NULL;
	container->lacks_setuid = drops_capability(json, "SETUID") || drops_capability(json, "SETGID");
	container->lacks_chown = drops_capability(json, "CHOWN");
	if (json_decode(json, spec_fields, container, err) < 0 ||
	    kube_container_decode_process(json, container, err) < 0)
		return -1;
	if (add_strings(json, "lifecycle.preStop.exec.command", NULL, &container->stop_command, err) < 0 ||
	    decode_list(json, "volumeMounts", mount_fields, sizeof(*container->mounts), &container->mounts,
	                &container->mount_count, err) < 0)
		return -1;
	return decode_list(json, "ports", port_fields, sizeof(*container->ports), &container->ports,
	                   &container->port_count, err);
}

/*
 * Sets the container's state flags, and sets a default reason if the kubelet reported none for a waiting or terminated
 * container.
 */
static void fill_reasons(const cJSON *json, struct kube_container *container)
{
	container->running = json_at(json, "state.running") != NULL;
	container->was_terminated = cJSON_IsObject(json_at(json, "lastState.terminated"));
	if (cJSON_IsObject(json_at(json, "state.waiting")) && !container->waiting_reason)
		container->waiting_reason = xstrdup("Waiting");
	if (cJSON_IsObject(json_at(json, "state.terminated")) && !container->terminated_reason)
		container->terminated_reason = xstrdup("Terminated");
}

/*
 * Finds and decodes the container's status. The lookup uses the name, because the spec and the status may list the
 * containers in a different order.
 */
static int find_status(const cJSON *statuses, struct kube_container *container, struct err *err)
{
	const cJSON *status = json_named(statuses, container->name);

	if (!status)
		return 0;
	if (json_decode(status, status_fields, container, err) < 0)
		return -1;
	fill_reasons(status, container);
	return 0;
}

/* Decodes the list of containers at `path`. If status_path is not NULL, also decodes their statuses from that list. */
static int decode_containers(const cJSON *json, const char *path, const char *status_path,
                             struct kube_container **ret_containers, size_t *ret_count, struct err *err)
{
	const cJSON *list, *statuses = NULL;

	if (list_at(json, path, &list, err) < 0 || (status_path && list_at(json, status_path, &statuses, err) < 0))
		return -1;
	*ret_containers = xcalloc((size_t)cJSON_GetArraySize(list), sizeof(**ret_containers));
	JSON_FOR_EACH (item, list) {
		struct kube_container *container = &(*ret_containers)[(*ret_count)++];

		if (decode_spec(item, container, err) < 0)
			return err_wrap(err, "%s[%zu]", path, *ret_count - 1);
		if (find_status(statuses, container, err) < 0)
			return err_wrap(err, "%s of %s", status_path, container->name);
	}
	return 0;
}

void kube_container_release(struct kube_container *container)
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

static void release_containers(struct kube_container *containers, size_t count)
{
	for (size_t i = 0; i < count; i++)
		kube_container_release(&containers[i]);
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

/* -------------------------------------------------------------------------------------------- Pod */

static const struct json_field pod_fields[] = {
	JSON_FIELD(struct kube_pod, name, JSON_STRING, "metadata.name", true),
	JSON_FIELD(struct kube_pod, namespace_name, JSON_STRING, "metadata.namespace", false),
	JSON_FIELD(struct kube_pod, uid, JSON_STRING, "metadata.uid", false),
	JSON_FIELD(struct kube_pod, resource_version, JSON_STRING, "metadata.resourceVersion", false),
	JSON_FIELD(struct kube_pod, phase, JSON_STRING, "status.phase", false),
	JSON_FIELD(struct kube_pod, status_reason, JSON_STRING, "status.reason", false),
	JSON_FIELD(struct kube_pod, node, JSON_STRING, "spec.nodeName", false),
	JSON_FIELD(struct kube_pod, ip, JSON_STRING, "status.podIP", false),
	JSON_FIELD(struct kube_pod, host_ip, JSON_STRING, "status.hostIP", false),
	JSON_FIELD(struct kube_pod, created_at, JSON_TIME, "metadata.creationTimestamp", false),
	JSON_FIELD(struct kube_pod, revision, JSON_STRING, "metadata.labels|controller-revision-hash", false),
	JSON_FIELD(struct kube_pod, service_account, JSON_STRING, "spec.serviceAccountName", false),
	JSON_FIELD(struct kube_pod, user, JSON_INT, "spec.securityContext.runAsUser", false),
	JSON_FIELD(struct kube_pod, group, JSON_INT, "spec.securityContext.runAsGroup", false),
	JSON_FIELD(struct kube_pod, fs_group, JSON_INT, "spec.securityContext.fsGroup", false),
	JSON_FIELD(struct kube_pod, default_container, JSON_STRING,
	           "metadata.annotations|kubectl.kubernetes.io/default-container", false),
	{ 0 },
};

static const struct json_field owner_fields[] = {
	JSON_FIELD(struct kube_pod, owner_kind, JSON_STRING, "kind", false),
	JSON_FIELD(struct kube_pod, owner_name, JSON_STRING, "name", false),
	JSON_FIELD(struct kube_pod, owner_uid, JSON_STRING, "uid", false),
	{ 0 },
};

static const cJSON *find_controller(const cJSON *pod)
{
	JSON_FOR_EACH (owner, json_at(pod, "metadata.ownerReferences"))
		if (json_bool_at(owner, "controller", false))
			return owner;
	return NULL;
}

static int decode_owner(const cJSON *json, struct kube_pod *pod, struct err *err)
{
	const cJSON *owners, *owner = find_controller(json);

	if (list_at(json, "metadata.ownerReferences", &owners, err) < 0)
		return -1;
	if (owner && json_decode(owner, owner_fields, pod, err) < 0)
		return err_wrap(err, "metadata.ownerReferences");
	return 0;
}

/*
 * Returns true if the pod has readiness gates. A readiness gate is a condition set by another controller, and it can
 * keep the pod unready even though all containers are ready.
 */
static bool has_gates(const cJSON *json)
{
	return json_first(json_at(json, "spec.readinessGates"));
}

/* The kubelet sets status.startTime together with the pod's first conditions. */
static bool has_changed_since_start(const cJSON *json, const cJSON *condition)
{
	enum { SAME_UPDATE_S = 2 };
	const int64_t started_at = json_time_at(json, "status.startTime");

	return started_at > 0 && json_time_at(condition, "lastTransitionTime") > started_at + SAME_UPDATE_S;
}

static int decode_conditions(const cJSON *json, struct kube_pod *pod, struct err *err)
{
	const cJSON *conditions = NULL;
	bool containers_ready = false;

	if (list_at(json, "status.conditions", &conditions, err) < 0)
		return -1;
	JSON_FOR_EACH (condition, conditions) {
		const char *type = json_string_at(condition, "type"), *status = json_string_at(condition, "status");

		if (str_equal(type, "Ready"))
			pod->ready = str_equal(status, "True");
		if (str_equal(type, "Ready"))
			pod->was_ready = pod->ready || has_changed_since_start(json, condition);
		if ((str_equal(type, "Ready") || str_equal(type, "PodScheduled")) && str_equal(status, "False") &&
		    clock_parse_rfc3339(json_string_at(condition, "lastTransitionTime"), &pod->unready_since) < 0)
			pod->unready_since = 0;
		if (str_equal(type, "ContainersReady"))
			containers_ready = str_equal(status, "True");
		if (str_equal(type, "PodScheduled") && str_equal(status, "False"))
			replace_string(&pod->unscheduled_message,
			               xstrdup(json_string_or(condition, "message", "not scheduled")));
	}
	pod->node_lost = pod->node && ((containers_ready && !pod->ready && !has_gates(json)) ||
	                               str_equal(pod->status_reason, "NodeLost"));
	return 0;
}

static int decode_pod(const cJSON *json, struct kube_pod *pod, struct err *err)
{
	if (json_decode(json, pod_fields, pod, err) < 0 || decode_owner(json, pod, err) < 0 ||
	    decode_conditions(json, pod, err) < 0 ||
	    decode_containers(json, "spec.containers", "status.containerStatuses", &pod->containers,
	                      &pod->container_count, err) < 0 ||
	    decode_containers(json, "spec.initContainers", "status.initContainerStatuses", &pod->init_containers,
	                      &pod->init_count, err) < 0 ||
	    add_volumes(json, "spec.volumes", &pod->volumes, &pod->volume_count, err) < 0)
		return -1;
	pod->deleting = is_deleting(json);
	JSON_FOR_EACH (item, json_at(json, "metadata.annotations")) {
		if (!item->string || !cJSON_IsString(item))
			continue;
		if (str_has_any(item->string,
		                WORDS("/excludeInboundPorts", "/skip-inbound-ports", "exclude-inbound-ports")))
			strv_split(&pod->direct_inbound, item->valuestring, ',');
		if (str_has_any(item->string,
		                WORDS("/excludeOutboundPorts", "/skip-outbound-ports", "exclude-outbound-ports")))
			strv_split(&pod->direct_outbound, item->valuestring, ',');
	}
	return add_strings(json, "spec.volumes", "persistentVolumeClaim.claimName", &pod->claims, err);
}

int kube_pod_decode(const cJSON *json, struct kube_pod *ret, struct err *err)
{
	if (check_kind(json, "Pod", err) < 0 || decode_pod(json, ret, err) < 0)
		return wrap_error(json, "pod", err);
	return 0;
}

/*
 * The scheduler reports "1 node(s) had volume node affinity conflict", or in newer versions "… didn't match
 * PersistentVolume's node affinity".
 */
bool kube_pod_is_tied_by_volume(const struct kube_pod *pod)
{
	const char *message = pod->node ? NULL : pod->unscheduled_message;

	return message &&
	       (strstr(message, "PersistentVolume's node affinity") || strstr(message, "volume node affinity"));
}

void kube_pod_release(struct kube_pod *pod)
{
	json_release(pod_fields, pod);
	json_release(owner_fields, pod);
	free(pod->unscheduled_message);
	free(pod->damage);
	release_containers(pod->containers, pod->container_count);
	release_containers(pod->init_containers, pod->init_count);
	release_volumes(pod->volumes, pod->volume_count);
	strv_release(&pod->claims);
	strv_release(&pod->direct_inbound);
	strv_release(&pod->direct_outbound);
	*pod = (struct kube_pod)KUBE_POD_INIT;
}

const struct kube_container *kube_pod_container(const struct kube_pod *pod, const char *name)
{
	const struct kube_container *container = kube_container_find(pod->containers, pod->container_count, name);

	return container ? container : kube_container_find(pod->init_containers, pod->init_count, name);
}

const struct kube_container *kube_pod_container_at(const struct kube_pod *pod, size_t index)
{
	if (index < pod->container_count)
		return &pod->containers[index];
	index -= pod->container_count;
	return index < pod->init_count ? &pod->init_containers[index] : NULL;
}

const struct kube_container *kube_pod_blocker(const struct kube_pod *pod)
{
	ARRAY_FOR_EACH (container, pod->init_containers, pod->init_count)
		if (container->always ? !container->started : !container->ready)
			return container;
	return NULL;
}

const struct kube_container *kube_pod_unready_container(const struct kube_pod *pod, const struct kube_container *except)
{
	if (kube_pod_blocker(pod))
		return kube_pod_blocker(pod);
	ARRAY_FOR_EACH (container, pod->init_containers, pod->init_count)
		if (!container->ready)
			return container;
	ARRAY_FOR_EACH (container, pod->containers, pod->container_count)
		if (!container->ready && container != except)
			return container;
	return NULL;
}

bool kube_container_has_run(const struct kube_container *container)
{
	return container->running || container->terminated_reason || container->was_terminated;
}

bool kube_pod_has_sidecar(const struct kube_pod *pod)
{
	for (size_t i = 0; i < pod->init_count; i++)
		if (pod->init_containers[i].always)
			return true;
	return false;
}

/* ------------------------------------------------------------------------------------------ claims */

static const struct json_field claim_fields[] = {
	JSON_FIELD(struct kube_claim, name, JSON_STRING, "metadata.name", true),
	JSON_FIELD(struct kube_claim, uid, JSON_STRING, "metadata.uid", false),
	JSON_FIELD(struct kube_claim, resource_version, JSON_STRING, "metadata.resourceVersion", false),
	JSON_FIELD(struct kube_claim, phase, JSON_STRING, "status.phase", false),
	JSON_FIELD(struct kube_claim, storage_class, JSON_STRING, "spec.storageClassName", false),
	JSON_FIELD(struct kube_claim, requested, JSON_STRING, "spec.resources.requests.storage", false),
	JSON_FIELD(struct kube_claim, capacity, JSON_STRING, "status.capacity.storage", false),
	JSON_FIELD(struct kube_claim, growth, JSON_STRING, "status.allocatedResourceStatuses.storage", false),
	JSON_FIELD(struct kube_claim, volume, JSON_STRING, "spec.volumeName", false),
	JSON_FIELD(struct kube_claim, created_at, JSON_TIME, "metadata.creationTimestamp", false),
	JSON_FIELD(struct kube_claim, node, JSON_STRING, "metadata.annotations|volume.kubernetes.io/selected-node",
	           false),
	{ 0 },
};

int kube_claim_decode(const cJSON *json, struct kube_claim *ret, struct err *err)
{
	if (check_kind(json, "PersistentVolumeClaim", err) < 0 || json_decode(json, claim_fields, ret, err) < 0)
		return wrap_error(json, "persistentvolumeclaim", err);
	JSON_FOR_EACH (name, json_at(json, "metadata.finalizers"))
		if (!ret->finalizer && cJSON_IsString(name) &&
		    !str_equal(name->valuestring, "kubernetes.io/pvc-protection"))
			ret->finalizer = xstrdup(name->valuestring);
	ret->deleting = is_deleting(json);
	return 0;
}

void kube_claim_release(struct kube_claim *claim)
{
	json_release(claim_fields, claim);
	free(claim->mounted_by);
	free(claim->finalizer);
	free(claim->damage);
	*claim = (struct kube_claim)KUBE_CLAIM_INIT;
}

/* -------------------------------------------------------------------------------- disruption budgets */

static const struct json_field budget_fields[] = {
	JSON_FIELD(struct kube_budget, name, JSON_STRING, "metadata.name", true),
	JSON_FIELD(struct kube_budget, min_available, JSON_TEXT, "spec.minAvailable", false),
	JSON_FIELD(struct kube_budget, max_unavailable, JSON_TEXT, "spec.maxUnavailable", false),
	{ 0 },
};

int kube_budget_decode(const cJSON *json, struct kube_budget *ret, struct err *err)
{
	const cJSON *selector = json_at(json, "spec.selector");

	if (check_kind(json, "PodDisruptionBudget", err) < 0 || json_decode(json, budget_fields, ret, err) < 0 ||
	    kube_selector_check(selector, err) < 0)
		return wrap_error(json, "poddisruptionbudget", err);
	if (cJSON_IsObject(selector))
		ret->selector = cJSON_Duplicate(selector, true);
	return 0;
}

void kube_budget_release(struct kube_budget *budget)
{
	json_release(budget_fields, budget);
	cJSON_Delete(budget->selector);
	*budget = (struct kube_budget)KUBE_BUDGET_INIT;
}

/* ------------------------------------------------------------------------------------ lists and names */

/* null is accepted for the items, because Go may encode an empty list as null. */
int kube_list_items(const cJSON *list, const cJSON **ret_items, struct err *err)
{
	static const cJSON empty = { .type = cJSON_Array };
	const cJSON *items = json_get(list, "items");
	const char *kind = json_string_at(list, "kind");

	if (kind && !str_ends_with(kind, "List"))
		return err_set(err, ERR_INVALID, "expected a list, but got a %s", kind);
	if (!items || (!cJSON_IsArray(items) && !cJSON_IsNull(items)))
		return err_set(err, ERR_INVALID, "expected a list, but the object has no \"items\" array");
	*ret_items = cJSON_IsArray(items) ? items : &empty;
	return 0;
}

int64_t kube_ordinal(const char *set_name, const char *pod_name)
{
	size_t length = strlen(set_name);
	const char *digits;
	int64_t ordinal;

	if (!str_starts_with(pod_name, set_name) || pod_name[length] != '-')
		return -1;
	digits = pod_name + length + 1;
	if (*digits < '0' || *digits > '9' || (*digits == '0' && digits[1]) || str_to_int64(digits, &ordinal) < 0)
		return -1;
	return ordinal;
}

/* ------------------------------------------------------- StatefulSets, and other controllers of pods */

const char *kube_workload_kind(enum kube_workload workload)
{
	static const char *const kinds[] = { "StatefulSet", "Deployment", "DaemonSet" };

	return kinds[workload];
}

const char *kube_workload_word(enum kube_workload workload)
{
	static const char *const words[] = { "statefulset", "deployment", "daemonset" };

	return words[workload];
}

/*
 * Returns the length of the Deployment name at the start of a ReplicaSet name ("DEPLOYMENT-HASH"), or 0 if the name
 * does not have that form.
 */
static size_t deployment_length(const char *replicaset)
{
	const char *dash = strrchr(replicaset, '-');

	return dash ? (size_t)(dash - replicaset) : 0;
}

char *kube_pod_workload(const cJSON *json, enum kube_workload *ret_workload)
{
	const cJSON *owner = find_controller(json);
	const char *kind = json_string_at(owner, "kind"), *name = json_string_at(owner, "name");
	const char *version = json_string_at(owner, "apiVersion");

	if (!kind || !name || (version && !str_starts_with(version, "apps/")))
		return NULL;
	if (str_equal(kind, "ReplicaSet") && deployment_length(name) > 0 &&
	    json_get(json_at(json, "metadata.labels"), "pod-template-hash")) {
		*ret_workload = KUBE_DEPLOYMENT;
		return xstrndup(name, deployment_length(name));
	}
	if (!str_equal(kind, "StatefulSet") && !str_equal(kind, "DaemonSet"))
		return NULL;
	*ret_workload = str_equal(kind, "DaemonSet") ? KUBE_DAEMONSET : KUBE_STATEFULSET;
	return xstrdup(name);
}

bool kube_workload_owns(const struct kube_statefulset *set, const struct kube_pod *pod)
{
	if (!pod->owner_name)
		return false;
	if (set->workload == KUBE_DEPLOYMENT)
		return str_equal(pod->owner_kind, "ReplicaSet") && str_starts_with(pod->owner_name, set->name) &&
		       deployment_length(pod->owner_name) == strlen(set->name);
	return str_equal(pod->owner_kind, kube_workload_kind(set->workload)) && str_equal(pod->owner_name, set->name) &&
	       (!pod->owner_uid || !set->uid || str_equal(pod->owner_uid, set->uid));
}

/* ------------------------------------------------------------------------------------------ decoding */

static const struct json_field fields[] = {
	JSON_FIELD(struct kube_statefulset, name, JSON_STRING, "metadata.name", true),
	JSON_FIELD(struct kube_statefulset, namespace_name, JSON_STRING, "metadata.namespace", false),
	JSON_FIELD(struct kube_statefulset, uid, JSON_STRING, "metadata.uid", false),
	JSON_FIELD(struct kube_statefulset, resource_version, JSON_STRING, "metadata.resourceVersion", false),
	JSON_FIELD(struct kube_statefulset, generation, JSON_INT, "metadata.generation", false),
	JSON_FIELD(struct kube_statefulset, service_name, JSON_STRING, "spec.serviceName", false),
	JSON_FIELD(struct kube_statefulset, pod_management, JSON_STRING, "spec.podManagementPolicy", false),
	JSON_FIELD(struct kube_statefulset, update_strategy, JSON_STRING, "spec.updateStrategy.type", false),
	JSON_FIELD(struct kube_statefulset, partition, JSON_INT, "spec.updateStrategy.rollingUpdate.partition", false),
	JSON_FIELD(struct kube_statefulset, replicas, JSON_INT, "spec.replicas", false),
	JSON_FIELD(struct kube_statefulset, ordinal_start, JSON_INT, "spec.ordinals.start", false),
	JSON_FIELD(struct kube_statefulset, grace_seconds, JSON_INT, "spec.template.spec.terminationGracePeriodSeconds",
	           false),
	JSON_FIELD(struct kube_statefulset, observed_generation, JSON_INT, "status.observedGeneration", false),
	JSON_FIELD(struct kube_statefulset, status_replicas, JSON_INT, "status.replicas", false),
	JSON_FIELD(struct kube_statefulset, ready_replicas, JSON_INT, "status.readyReplicas", false),
	JSON_FIELD(struct kube_statefulset, updated_replicas, JSON_INT, "status.updatedReplicas", false),
	JSON_FIELD(struct kube_statefulset, current_revision, JSON_STRING, "status.currentRevision", false),
	JSON_FIELD(struct kube_statefulset, update_revision, JSON_STRING, "status.updateRevision", false),
	JSON_FIELD(struct kube_statefulset, max_unavailable, JSON_TEXT,
	           "spec.updateStrategy.rollingUpdate.maxUnavailable", false),
	JSON_FIELD(struct kube_statefulset, created_at, JSON_TIME, "metadata.creationTimestamp", false),
	JSON_FIELD(struct kube_statefulset, managed_by, JSON_STRING, "metadata.labels|app.kubernetes.io/managed-by",
	           false),
	JSON_FIELD(struct kube_statefulset, label_app, JSON_STRING, "metadata.labels|app", false),
	JSON_FIELD(struct kube_statefulset, label_name, JSON_STRING, "metadata.labels|app.kubernetes.io/name", false),
	JSON_FIELD(struct kube_statefulset, label_component, JSON_STRING, "metadata.labels|component", false),
	{ 0 },
};

/* Formats matchLabels as "a=b,c=d". The labels are sorted, so that equal selectors always produce the same text. */
static int decode_selector(const cJSON *json, struct kube_statefulset *set, struct err *err)
{
	const cJSON *labels = json_at(json, "spec.selector.matchLabels"), *expressions;
	_cleanup_strv_ struct strv parts = STRV_INIT;

	if (list_at(json, "spec.selector.matchExpressions", &expressions, err) < 0)
		return -1;
	if (labels && !cJSON_IsNull(labels) && !cJSON_IsObject(labels))
		return err_set(err, ERR_INVALID, "spec.selector.matchLabels is not an object");
	JSON_FOR_EACH (label, labels) {
		if (!cJSON_IsString(label))
			return err_set(err, ERR_INVALID,
			               "spec.selector.matchLabels contains a value that is not a string");
		strv_addf(&parts, "%s=%s", label->string, label->valuestring);
	}
	strv_sort(&parts);
	replace_string(&set->selector, strv_join(&parts, ",", ","));
	set->selector_exact = !expressions || !expressions->child;
	return 0;
}

/* Rejects numbers that are negative or large enough to cause an overflow in other modules. */
static int check_numbers(const struct kube_statefulset *set, struct err *err)
{
	if (set->replicas < 0 || set->replicas > INT32_MAX)
		return err_set(err, ERR_INVALID, "spec.replicas is out of range");
	if (set->ordinal_start < 0 || set->ordinal_start > INT32_MAX)
		return err_set(err, ERR_INVALID, "spec.ordinals.start is out of range");
	return 0;
}

/*
 * Decodes the volumes. The volumeClaimTemplates come first so that, as in Kubernetes, they override volumes with the
 * same name.
 */
static int decode_volumes(const cJSON *json, struct kube_statefulset *set, struct err *err)
{
	if (add_strings(json, "spec.volumeClaimTemplates", "metadata.name", &set->claim_templates, err) < 0)
		return -1;
	set->volumes = xcalloc(set->claim_templates.count, sizeof(*set->volumes));
	for (size_t i = 0; i < set->claim_templates.count; i++)
		set->volumes[set->volume_count++].name = xstrdup(set->claim_templates.items[i]);
	return add_volumes(json, "spec.template.spec.volumes", &set->volumes, &set->volume_count, err);
}

static int decode(const cJSON *json, struct kube_statefulset *set, struct err *err)
{
	if (json_decode(json, fields, set, err) < 0)
		return -1;
	if (set->workload == KUBE_DAEMONSET)
		set->replicas = json_int_at(json, "status.desiredNumberScheduled", 0);
	if (check_numbers(set, err) < 0 || decode_selector(json, set, err) < 0 ||
	    decode_containers(json, "spec.template.spec.containers", NULL, &set->containers, &set->container_count,
	                      err) < 0 ||
	    decode_volumes(json, set, err) < 0)
		return -1;
	ARRAY_FOR_EACH (volume, set->volumes, set->volume_count)
		ARRAY_FOR_EACH (from, volume->config_files, volume->config_files_count)
			if (str_equal(from->kind, "secret"))
				strv_add(&set->secrets, from->name);
	if (!set->pod_management)
		set->pod_management = xstrdup("OrderedReady");
	if (!set->update_strategy)
		set->update_strategy = xstrdup("RollingUpdate");
	set->claims_go =
	    str_equal(json_string_at(json, "spec.persistentVolumeClaimRetentionPolicy.whenScaled"), "Delete");
	set->owns_claims =
	    str_equal(json_string_at(json, "spec.persistentVolumeClaimRetentionPolicy.whenDeleted"), "Delete");
	return 0;
}

int kube_workload_decode(const cJSON *json, enum kube_workload workload, struct kube_statefulset *ret, struct err *err)
{
	ret->workload = workload;
	if (check_kind(json, kube_workload_kind(workload), err) < 0 || decode(json, ret, err) < 0)
		return wrap_error(json, kube_workload_word(workload), err);
	if (workload != KUBE_STATEFULSET)
		replace_string(&ret->pod_management, xstrdup("Parallel"));
	return 0;
}

int kube_statefulset_decode(const cJSON *json, struct kube_statefulset *ret, struct err *err)
{
	return kube_workload_decode(json, KUBE_STATEFULSET, ret, err);
}

/* Source: kubernetes pkg/controller/statefulset, getStatefulSetMaxUnavailable and recreateDeleteAndWait. */
int64_t kube_statefulset_at_once(const struct kube_statefulset *set)
{
	int64_t number = set->max_unavailable ? kube_scaled_value(set->max_unavailable, set->replicas, false) : 1;

	if (str_equal(set->update_strategy, "OnDelete"))
		return 0;
	if (str_equal(set->update_strategy, "Recreate") || number > set->replicas)
		return set->replicas;
	return number > 1 ? number : 1;
}

void kube_statefulset_release(struct kube_statefulset *set)
{
	json_release(fields, set);
	free(set->selector);
	release_containers(set->containers, set->container_count);
	release_volumes(set->volumes, set->volume_count);
	strv_release(&set->claim_templates);
	strv_release(&set->secrets);
	*set = (struct kube_statefulset)KUBE_STATEFULSET_INIT;
}

bool kube_statefulset_updates_all(const struct kube_statefulset *set)
{
	return !str_equal(set->update_strategy, "OnDelete") && set->partition == 0;
}

bool kube_statefulset_is_newest(const struct kube_statefulset *set, const struct kube_pod *pod)
{
	return !kube_statefulset_updates_all(set) || !pod->revision || !set->update_revision ||
	       str_equal(pod->revision, set->update_revision);
}

const cJSON *kube_find_named(const cJSON *items, const char *name)
{
	JSON_FOR_EACH (item, items)
		if (name && str_equal(json_string_at(item, "metadata.name"), name))
			return item;
	return NULL;
}

bool kube_container_keeps_restarting(const struct kube_container *container, int64_t now_s)
{
	enum { RESTARTS_MIN = 3, RUN_MAX_S = 6 * 3600, MARGIN_S = 30 };
	const int64_t ran_s = container->last_finished_at - container->last_started_at;

	return container->restarts >= RESTARTS_MIN && container->last_started_at > 0 && ran_s <= RUN_MAX_S &&
	       container->running && now_s - container->started_at <= 2 * ran_s + MARGIN_S;
}
