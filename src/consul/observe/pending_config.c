/* The reader of an agent's settings knows only ConfigMaps, so it gets each Secret as a ConfigMap named "secret/NAME".
 */
#include "pending_config.h"

#include "consul/model/labels.h"
#include "kube/objects/secret.h"

#define SECRET      "secret/"
#define ANNOTATIONS "pod/annotations"

/* Returns the pod's annotations as a ConfigMap. `deploy` passes most settings through the downward API. */
static cJSON *annotations_of(const cJSON *set)
{
	const cJSON *annotations = json_at(set, "spec.template.metadata.annotations");
	cJSON *data = cJSON_CreateObject();

	JSON_FOR_EACH (item, cJSON_IsObject(annotations) ? annotations : NULL) {
		_cleanup_free_ char *key = xasprintf("metadata.annotations['%s']", item->string);

		json_set(data, key, cJSON_Duplicate(item, false));
	}
	return json_object("metadata", json_object("name", json_string(ANNOTATIONS), NULL), "data", data, NULL);
}

static void convert_downward(cJSON *source)
{
	cJSON *downward = cJSON_DetachItemFromObjectCaseSensitive(source, "downwardAPI"), *item;

	if (!downward)
		return;
	json_set(downward, "name", json_string(ANNOTATIONS));
	cJSON_ArrayForEach (item, json_member(downward, "items"))
		json_set(item, "key", json_string(json_string_at(item, "fieldRef.fieldPath")));
	json_set(source, "configMap", downward);
}

/* Converts a volume, or a source of a projected volume. */
static void convert_source(cJSON *source)
{
	cJSON *secret = cJSON_DetachItemFromObjectCaseSensitive(source, "secret"), *part;
	const char *name = json_string_at(secret, json_get(secret, "secretName") ? "secretName" : "name");

	if (name)
		json_set(secret, "name", json_stringf(SECRET "%s", name));
	if (secret)
		json_set(source, "configMap", secret);
	convert_downward(source);
	cJSON_ArrayForEach (part, json_member(json_member(source, "projected"), "sources"))
		convert_source(part);
}

static int decode_converted(const cJSON *set, enum kube_workload kind, struct kube_statefulset *ret, struct err *err)
{
	_cleanup_json_ cJSON *copy = cJSON_Duplicate(set, true);
	const cJSON *volumes = json_at(copy, "spec.template.spec.volumes");
	cJSON *volume;

	cJSON_ArrayForEach (volume, volumes)
		convert_source(volume);
	return kube_workload_decode(copy, kind, ret, err);
}

static char *object_of(const char *source)
{
	return xasprintf("%s%s", str_starts_with(source, SECRET) ? "" : "configmap/", source);
}

static bool is_comparable(const struct cluster_state *state, const struct server *server)
{
	return !server->other && server_is_running(server) && server->container->started_at > 0 &&
	       !cluster_state_has_old_pod(state, server);
}

/* Returns whether a source was changed after a server started. The plugin activates its own changes. */
static bool find_changed(const struct strv *sources, struct cluster_state *state)
{
	bool is_changed = false;

	ARRAY_FOR_EACH (source, sources->items, sources->count) {
		_cleanup_free_ char *object = object_of(*source);
		const struct object_change *change = investigation_change_of(&state->diagnostics.investigation, object);

		if (!change || (change->manager && str_starts_with(change->manager, MANIFEST_MANAGED_BY)))
			continue;
		ARRAY_FOR_EACH (server, state->servers, state->server_count) {
			if (!is_comparable(state, server) || change->at <= server->container->started_at)
				continue;
			strv_add(&server->diagnostics.pending.objects, object);
			is_changed = true;
		}
	}
	return is_changed;
}

static void add_source(const char *source, const cJSON *object, cJSON *maps)
{
	cJSON *data = cJSON_CreateObject();

	JSON_FOR_EACH (item, cJSON_IsObject(json_get(object, "data")) ? json_get(object, "data") : NULL) {
		_cleanup_err_ struct err not_text = ERR_INIT;
		_cleanup_secret_ char *text = NULL;

		if (!str_starts_with(source, SECRET))
			json_set(data, item->string, cJSON_Duplicate(item, false));
		else if (secret_text(object, item->string, &text, &not_text) == 0)
			json_set(data, item->string, json_string(text));
	}
	cJSON_AddItemToArray(
	    maps, json_object("metadata", json_object("name", json_string(source), NULL), "data", data, NULL));
}

static int read_sources(struct kube_batch *batch, const char *namespace_name, const struct strv *sources, cJSON *maps,
                        struct err *err)
{
	_cleanup_free_ struct kube_call **calls = xcalloc(sources->count, sizeof(*calls));

	for (size_t i = 0; i < sources->count; i++) {
		const char *name = sources->items[i];

		if (str_starts_with(name, SECRET))
			calls[i] = kube_batch_get(
			    batch, kube_object_path(KUBE_SECRETS, namespace_name, name + strlen(SECRET)));
		else if (!kube_find_named(maps, name))
			calls[i] = kube_batch_get(batch, kube_object_path(KUBE_CONFIGMAPS, namespace_name, name));
	}
	if (kube_batch_wait(batch, err) < 0)
		return -1;
	for (size_t i = 0; i < sources->count; i++) {
		if (!calls[i] || err_is_set(&calls[i]->err))
			continue;
		add_source(sources->items[i], calls[i]->json, maps);
		json_free_secret(TAKE(calls[i]->json));
	}
	return 0;
}

static void compare(const cJSON *settings, bool is_complete, const struct strv *sources, struct server *server)
{
	struct pending_config *pending = &server->diagnostics.pending;
	const bool is_changed = pending->objects.count > 0;

	if (is_changed)
		pending_config_compare(settings, &server->view.self, pending);
	if (is_complete)
		pending_config_find_removed(settings, &server->view.self, pending);
	else if (is_changed)
		strv_add(&pending->doubts, "part of the configuration could not be read or parsed");
	/* Kubernetes records no time for the removal of a key, so any of the sources may have had the setting. */
	for (size_t i = 0; !is_changed && pending->differences.count > 0 && i < sources->count; i++)
		strv_take(&pending->objects, object_of(sources->items[i]));
}

int pending_config_read(struct kube_batch *batch, const cJSON *set, const cJSON *config_maps,
                        struct cluster_state *state, struct err *err)
{
	_cleanup_(kube_statefulset_release) struct kube_statefulset converted = KUBE_STATEFULSET_INIT;
	_cleanup_agent_settings_ struct agent_settings agent = AGENT_SETTINGS_INIT;
	_cleanup_json_secret_ cJSON *maps = json_array(annotations_of(set));
	_cleanup_json_secret_ cJSON *settings = NULL;
	const struct strv *sources = &agent.missing;
	bool is_complete;

	if (decode_converted(set, state->set.workload, &converted, err) < 0)
		return -1;
	agent_settings_of_set(&converted, maps, &agent);
	if (!agent.container || sources->count == 0 || state->set.observed_generation < state->set.generation)
		return 0;
	JSON_FOR_EACH (map, config_maps)
		cJSON_AddItemToArray(maps, cJSON_Duplicate(map, true));
	if (find_changed(sources, state) && read_sources(batch, state->namespace_name, sources, maps, err) < 0)
		return -1;
	settings = agent_settings_list(&converted, agent.container, maps, &is_complete);
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (is_comparable(state, server))
			compare(settings, is_complete, sources, server);
	return 0;
}
