/* See keys.h: the clients, as the plugin's inventory finds them, and the user who restarts them. */
#include "consul/model/inventory/collect.h"
#include "consul/model/labels.h"
#include "consul/model/tls/client_copy.h"
#include "keys.h"
#include "rules.h"
#include "util/clock.h"

static const struct {
	const char *kind, *name, *workload;
	const char *secret; /* of `client app`, or NULL */
} clients[KEY_CLIENTS] = {
	[KEY_CLIENT_DIRECT] = { "StatefulSet", "web", "statefulset/web", "consul-app-web" },
	[KEY_CLIENT_MOUNTING] = { "StatefulSet", "cache", "statefulset/cache", NULL },
	[KEY_CLIENT_OF_AGENT] = { "StatefulSet", "shop", "statefulset/shop", "consul-app-shop" },
	[KEY_CLIENT_AGENTS] = { "DaemonSet", "consul-client", "daemonset/consul-client", NULL },
};

/* ---------------------------------------------------------------------------------------------- the truth */

void keys_publish_to_clients(struct keys *keys, enum key_client_id id, const char *bundle)
{
	const char *name = clients[id].secret;

	if (!name || !keys->clients[id].exists)
		return;
	if (!json_get(keys->objects, name)) {
		cJSON *metadata = json_object("name", json_string(name), "namespace", json_string("sim"), NULL);

		json_set(metadata, "labels", json_object(CLIENT_LABEL_KIND, json_string("app"), NULL));
		json_set(metadata, "annotations",
		         json_object(CLIENT_ANNOTATION_NAME, json_string(clients[id].name), CLIENT_ANNOTATION_THROUGH,
		                     json_string(id == KEY_CLIENT_OF_AGENT ? CLIENT_THROUGH_AGENT : NULL), NULL));
		json_set(keys->objects, name, json_object("metadata", metadata, "data", cJSON_CreateObject(), NULL));
	}
	keys_put(keys, keys_secret(keys, name), MANIFEST_KEY_AUTHORITY, bundle);
}

/* The agents of `client agent` keep the certificate in their Secret. Those of the chart issue a new one. */
static bool issue_for_agents(struct keys *keys, struct key_client *agents)
{
	_cleanup_(key_pair_release) struct key_pair pair = KEY_PAIR_INIT;

	if (!keys->is_chart && !agents->loaded.certificate)
		agents->loaded.certificate = keys_text(keys, "consul-tls", "tls.crt");
	if (!keys->is_chart)
		return true;
	if (!keys_issue_as_chart(keys, "client.dc1.consul", &pair))
		return false;
	replace_string(&agents->loaded.certificate, TAKE(pair.certificate));
	return true;
}

void keys_restart_client(struct keys *keys, enum key_client_id id)
{
	_cleanup_(tls_files_release) struct tls_files stored = keys_stored_files(keys);
	struct key_client *client = &keys->clients[id];
	const bool is_new = !client->loaded.bundle;

	/* A new pod of the chart's agents does not start between two writes of a rotation, and the old one stays. */
	if (!stored.bundle || (id == KEY_CLIENT_AGENTS && !issue_for_agents(keys, client)))
		return;
	if (is_new)
		keys_publish_to_clients(keys, id, stored.bundle);
	if (clients[id].secret)
		replace_string(&client->loaded.bundle, keys_text(keys, clients[id].secret, MANIFEST_KEY_AUTHORITY));
	else if (id == KEY_CLIENT_MOUNTING && !keys->is_chart)
		replace_string(&client->loaded.bundle, xstrdup_null(keys->published));
	else if (keys->is_chart || is_new)
		replace_string(&client->loaded.bundle, TAKE(stored.bundle));
	trace(keys->model, "%s starts", clients[id].workload);
	client->started_s = keys_tick(keys);
	client->is_named = false;
	client->works &= !is_new;
}

/* ----------------------------------------------------------------------------------------------- the view */

static cJSON *volume_of(const struct keys *keys, enum key_client_id id)
{
	const char *secret = clients[id].secret ? clients[id].secret : "consul-ca-cert";

	if (!clients[id].secret && !keys->is_chart)
		return json_object("name", json_string("ca"), "configMap",
		                   json_object("name", json_string("consul-ca"), NULL), NULL);
	return json_object("name", json_string("ca"), "secret", json_object("secretName", json_string(secret), NULL),
	                   NULL);
}

static cJSON *labels_of(const struct keys *keys, enum key_client_id id)
{
	if (id != KEY_CLIENT_AGENTS)
		return cJSON_CreateObject();
	if (keys->is_chart)
		return cJSON_Parse("{\"chart\":\"consul-helm\",\"component\":\"client\",\"release\":\"m\"}");
	return cJSON_Parse("{\"app.kubernetes.io/name\":\"" CLIENT_AGENT_NAME "\","
	                   "\"app.kubernetes.io/component\":\"client\",\"app.kubernetes.io/instance\":\"consul\"}");
}

static cJSON *pod_of(const struct keys *keys, enum key_client_id id)
{
	_cleanup_free_ char *time = clock_format_rfc3339(keys->clients[id].started_s);
	_cleanup_free_ char *text = xasprintf(
	    "{\"metadata\":{\"name\":\"%s-0\",\"namespace\":\"sim\",\"uid\":\"%s\",\"creationTimestamp\":\"%s\","
	    "\"ownerReferences\":[{\"kind\":\"%s\",\"name\":\"%s\",\"uid\":\"owner\",\"controller\":true}]},"
	    "\"spec\":{\"containers\":[{\"name\":\"consul\",\"ports\":[{\"name\":\"https\",\"containerPort\":8501,"
	    "\"hostPort\":8501}],"
	    "\"volumeMounts\":[{\"name\":\"ca\",\"mountPath\":\"/ca\"}]}]},"
	    "\"status\":{\"phase\":\"Running\",\"containerStatuses\":[{\"name\":\"consul\",\"ready\":true,"
	    "\"state\":{\"running\":{\"startedAt\":\"%s\"}}}]}}",
	    clients[id].name, clients[id].name, time, clients[id].kind, clients[id].name, time);
	cJSON *pod = cJSON_Parse(text);

	json_set(json_member(pod, "metadata"), "labels", labels_of(keys, id));
	json_set(json_member(pod, "spec"), "volumes", json_array(volume_of(keys, id)));
	return pod;
}

static void add_copy(struct ca_copies *copies, const char *kind, const char *name, const char *key, const cJSON *object)
{
	_cleanup_(kube_source_release) struct kube_source source = { .kind = kind,
		                                                     .name = xstrdup(name),
		                                                     .key = xstrdup(key) };

	ca_copies_add(copies, "sim", &source, object);
}

static void view_copies(struct keys *keys, struct inventory *inventory)
{
	struct ca_copies *copies = &inventory->ca;
	_cleanup_json_ cJSON *config_map =
	    json_object("data", json_object(MANIFEST_KEY_AUTHORITY, json_string(keys->published), NULL), NULL);

	if (keys->is_chart) {
		add_copy(copies, "secret", "consul-ca-cert", "tls.crt", keys_secret(keys, "consul-ca-cert"));
		ca_copies_read_change(copies, keys_secret(keys, "consul-ca-cert"));
	} else {
		add_copy(copies, "configmap", "consul-ca", MANIFEST_KEY_AUTHORITY, config_map);
		if (copies->count > 0)
			copies->items[0].written_at = keys->published_s;
		ca_copies_read_change(copies, json_get(keys->objects, CA_CHANGE_ANNOTATION));
	}
	JSON_FOR_EACH (secret, inventory->secrets)
		add_copy(copies, "secret", json_string_at(secret, "metadata.name"), MANIFEST_KEY_AUTHORITY, secret);
}

void keys_view_clients(struct keys *keys, struct cluster_state *state)
{
	_cleanup_(tls_files_release) struct tls_files stored = keys_stored_files(keys);
	struct inventory *inventory = &state->inventory;
	_cleanup_json_ cJSON *pods = json_object("items", cJSON_CreateArray(), NULL);
	struct collector collector;

	if (!stored.bundle)
		return;
	inventory->has_holders = true;
	inventory->secrets = cJSON_CreateArray();
	strv_add(&inventory->ca.certificates, stored.certificate);
	inventory->ca.authorities = xstrdup(stored.bundle);
	inventory->ca.source = (struct kube_source){ .kind = "secret",
		                                     .name = xstrdup(keys->is_chart ? "consul-ca-cert" : "consul-tls"),
		                                     .key = xstrdup(keys->is_chart ? "tls.crt" : "ca.crt") };
	for (enum key_client_id id = 0; id < KEY_CLIENTS; id++) {
		if (!keys->clients[id].loaded.bundle)
			continue;
		cJSON_AddItemToArray(json_member(pods, "items"), pod_of(keys, id));
		if (clients[id].secret)
			cJSON_AddItemToArray(inventory->secrets,
			                     cJSON_Duplicate(keys_secret(keys, clients[id].secret), true));
	}
	collector_init(&collector, state);
	collect_pods(&collector, pods);
	collector_finish(&collector);
	view_copies(keys, inventory);
}

/* ----------------------------------------------------------------------------------------------- the user */

void keys_note_names(struct keys *keys, const struct strv *lines)
{
	ARRAY_FOR_EACH (line, lines->items, lines->count) {
		trace(keys->model, "plan: %s", *line);
		for (enum key_client_id id = 0; id < KEY_CLIENTS; id++)
			keys->clients[id].is_named |= strstr(*line, clients[id].workload) != NULL;
	}
}

static bool restarts(const char *line, enum key_client_id id)
{
	if (id == KEY_CLIENT_AGENTS)
		return strstr(line, "kubectl consul restart --agents");
	return strstr(line, "kubectl rollout restart") && strstr(line, clients[id].workload);
}

void keys_follow_steps(struct keys *keys, const struct strv *lines)
{
	ARRAY_FOR_EACH (line, lines->items, lines->count) {
		for (enum key_client_id id = 0; id < KEY_CLIENTS; id++)
			if (restarts(*line, id))
				keys_restart_client(keys, id);
		keys_check_trust(keys);
	}
}
