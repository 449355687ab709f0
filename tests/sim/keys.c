/* See keys.h: the Secrets, and what the servers have loaded from them. */
#include "keys.h"

#include "consul/model/labels.h"
#include "consul/model/tls/client_copy.h"
#include "rules.h"
#include "util/base64.h"
#include "util/clock.h"

#define SECRETS_PATH "/api/v1/namespaces/sim/secrets/"

void tls_files_release(struct tls_files *files)
{
	free(files->bundle);
	free(files->certificate);
	*files = (struct tls_files){ 0 };
}

/* ------------------------------------------------------------------------------------------------ Secrets */

int64_t keys_tick(struct keys *keys)
{
	keys->now_ms += SECONDS(2);
	return keys->real_s + keys->now_ms / 1000;
}

cJSON *keys_secret(struct keys *keys, const char *name)
{
	_cleanup_free_ char *path = xasprintf(SECRETS_PATH "%s", name);
	cJSON *own = json_member(keys->objects, name);

	return own || keys->is_chart ? own : json_member(keys->api->objects, path);
}

char *keys_text(struct keys *keys, const char *name, const char *key)
{
	const cJSON *secret = keys_secret(keys, name);
	_cleanup_err_ struct err err = ERR_INIT;
	char *text = NULL;

	return secret && secret_text(secret, key, &text, &err) == 0 ? text : NULL;
}

void keys_put(struct keys *keys, cJSON *secret, const char *key, const char *text)
{
	_cleanup_free_ char *encoded = text ? base64_encode(text, strlen(text)) : NULL;
	_cleanup_free_ char *time = clock_format_rfc3339(keys_tick(keys)), *field = xasprintf("f:%s", key);
	cJSON *metadata = json_member(secret, "metadata");

	json_set(json_member(secret, "data"), key, json_string(encoded));
	/* The Secrets of deploy keep the field managers that deploy_api.c has given them. */
	if (!json_get(keys->objects, json_string_at(metadata, "name")))
		return;
	json_set(
	    metadata, "managedFields",
	    json_array(json_object("manager", json_string(MANIFEST_MANAGED_BY), "time", json_string(time), "fieldsV1",
	                           json_object("f:data", json_object(field, cJSON_CreateObject(), NULL), NULL), NULL)));
}

bool keys_uses_tls(struct keys *keys)
{
	return keys->is_chart || api_revision(keys->api, keys->model->set.template)->tls != MANIFEST_TLS_OFF;
}

struct tls_files keys_stored_files(struct keys *keys)
{
	if (keys->is_chart)
		return (struct tls_files){ keys_text(keys, "consul-ca-cert", "tls.crt"),
			                   keys_text(keys, "consul-server-cert", "tls.crt") };
	return (struct tls_files){ keys_text(keys, "consul-tls", "ca.crt"), keys_text(keys, "consul-tls", "tls.crt") };
}

/* ------------------------------------------------------------------------------------------------- gossip */

char *keys_stored_gossip_key(struct keys *keys)
{
	_cleanup_free_ char *text = keys_text(keys, "consul-gossip", keys->is_chart ? "key" : MANIFEST_GOSSIP_FILE);
	_cleanup_json_ cJSON *file = cJSON_Parse(text);

	return keys->is_chart ? TAKE(text) : xstrdup_null(json_string_at(file, "encrypt"));
}

int keys_gossip_index(struct keys *keys, const char *key)
{
	strv_add_once(&keys->gossip_keys, key);
	for (int i = 0;; i++)
		if (str_equal(keys->gossip_keys.items[i], key))
			return i;
}

void keys_read_keyring(const struct keys *keys, struct keyring *ret_ring)
{
	struct keyring_pool *pool = ARRAY_PUSH(ret_ring->pools, ret_ring->pool_count);

	for (int i = 0; i < ORDINALS; i++)
		pool->nodes += keys->model->servers[i].agent.up;
	pool->nodes += keys->model->traits.clients;
	for (int key = 0; key < (int)keys->gossip_keys.count; key++) {
		struct keyring_entry entry = { 0 };
		int64_t servers = 0;

		for (int i = 0; i < ORDINALS; i++) {
			const bool is_up = keys->model->servers[i].agent.up;

			servers += is_up;
			entry.holders += is_up && (keys->servers[i].keyring >> key & 1);
			entry.users += is_up && keys->servers[i].used_key == key;
		}
		if (entry.holders == 0)
			continue;
		/* The model's other members have what all servers have. */
		entry.holders = entry.holders == servers ? pool->nodes : entry.holders;
		entry.users = entry.users == servers ? pool->nodes : entry.users;
		entry.key = xstrdup(keys->gossip_keys.items[key]);
		*ARRAY_PUSH(ret_ring->entries, ret_ring->entry_count) = entry;
	}
}

/* Returns a running server whose keyring is from before the starts that are being noticed, or NULL. */
static const struct key_server *find_member(const struct keys *keys)
{
	for (int i = 0; i < ORDINALS; i++) {
		const struct server_truth *truth = &keys->model->servers[i];
		const struct key_server *server = &keys->servers[i];

		if (truth->agent.up && server->data_id == truth->claim.data.id && server->uid)
			return server;
	}
	return NULL;
}

/* A user repairs a server that an incident has left without the key in use, as gossip_steps.h describes. */
static void join_gossip(struct keys *keys, int ordinal, const struct key_server *member, bool is_by_plugin)
{
	const struct server_truth *truth = &keys->model->servers[ordinal];
	struct key_server *server = &keys->servers[ordinal];
	_cleanup_free_ char *stored = keys_stored_gossip_key(keys);
	_cleanup_free_ char *next = keys_text(keys, "consul-gossip", "next");

	if (stored && server->data_id != truth->claim.data.id) {
		keys->has_lost_keyring |= next && (!is_by_plugin || truth->hurt);
		server->used_key = keys_gossip_index(keys, stored);
		server->keyring = (uint64_t)1 << server->used_key;
	}
	server->data_id = truth->claim.data.id;
	if (!member || ((server->keyring >> member->used_key & 1) && (member->keyring >> server->used_key & 1)))
		return;
	if (is_by_plugin && !truth->hurt && !keys->has_lost_keyring)
		rules_violation(keys->model->rules, "gossip", "server %d starts without the key in use", ordinal);
	server->keyring = member->keyring;
	server->used_key = member->used_key;
}

/* ------------------------------------------------------------------------------------------------ servers */

void keys_update_files(struct keys *keys, int ordinal, int permille)
{
	_cleanup_(tls_files_release) struct tls_files stored = keys_stored_files(keys);
	struct tls_files *mounted = &keys->servers[ordinal].mounted;
	const bool has_bundle = random_chance(&keys->random, permille);
	/* The chart mounts two Secrets. */
	const bool has_certificate = keys->is_chart ? random_chance(&keys->random, permille) : has_bundle;

	if (has_bundle && mounted->bundle)
		replace_string(&mounted->bundle, TAKE(stored.bundle));
	if (has_certificate && mounted->certificate)
		replace_string(&mounted->certificate, TAKE(stored.certificate));
}

static void load_files(struct key_server *server)
{
	replace_string(&server->loaded.bundle, xstrdup_null(server->mounted.bundle));
	replace_string(&server->loaded.certificate, xstrdup_null(server->mounted.certificate));
}

void keys_reload(struct keys *keys, int ordinal)
{
	load_files(&keys->servers[ordinal]);
	keys_check_trust(keys);
}

static void start_server(struct keys *keys, int ordinal)
{
	const struct pod *pod = &keys->model->servers[ordinal].pod;
	struct key_server *server = &keys->servers[ordinal];

	tls_files_release(&server->mounted);
	if (keys->is_chart || api_revision(keys->api, pod->revision)->tls != MANIFEST_TLS_OFF)
		server->mounted = keys_stored_files(keys);
	server->uid = pod->uid;
	server->started_at = pod->started_at;
	load_files(server);
}

/* The annotations go with their objects. Without its Secrets, the cluster and its clients start again. */
static void notice_deletions(struct keys *keys)
{
	const cJSON *config_map =
	    api_get(keys->api, "/api/v1/namespaces/sim/configmaps/consul" AUTHORITY_CONFIGMAP_SUFFIX);
	const char *published = json_string_at(config_map, "data|" MANIFEST_KEY_AUTHORITY);

	if (keys->is_chart)
		return;
	if (keys->model->set.is_deleted || keys->model->set.created_at != keys->set_created_at) {
		_cleanup_free_ char *next = keys_text(keys, "consul-ca", "next.crt");

		keys->has_lost_record |= keys->marks->child != NULL;
		cJSON_Delete(keys->marks);
		keys->marks = cJSON_CreateObject();
		free(TAKE(keys->token_mark));
		keys->set_created_at = keys->model->set.created_at;
		keys->owes_pause &= next != NULL;
	}
	if (!published)
		json_set(keys->objects, CA_CHANGE_ANNOTATION, NULL);
	if (!str_equal(published, keys->published)) {
		replace_string(&keys->published, xstrdup_null(published));
		keys->published_s = keys_tick(keys);
	}
}

void keys_notice_starts(struct keys *keys, bool are_by_plugin)
{
	const struct key_server *found = find_member(keys);
	const struct key_server member = found ? *found : (struct key_server){ 0 };

	notice_deletions(keys);
	for (int i = 0; i < ORDINALS; i++) {
		const struct server_truth *truth = &keys->model->servers[i];
		struct key_server *server = &keys->servers[i];

		if (!truth->agent.up) {
			tls_files_release(&server->loaded);
			server->uid = 0;
		} else if (server->uid != truth->pod.uid || server->started_at != truth->pod.started_at) {
			start_server(keys, i);
			join_gossip(keys, i, found ? &member : NULL, are_by_plugin);
		}
	}
	if (!keys->signing_ca)
		keys->signing_ca = keys_text(keys, keys->is_chart ? "consul-ca-cert" : "consul-ca", "tls.crt");
	/* The user sets up the clients when TLS is enabled. deploy_clients.c simulates that change. */
	for (enum key_client_id id = 0; id < KEY_CLIENTS; id++) {
		struct key_client *client = &keys->clients[id];

		if (!keys_uses_tls(keys) || keys->model->set.is_deleted)
			tls_files_release(&client->loaded);
		else if (client->exists && !client->loaded.bundle)
			keys_restart_client(keys, id);
	}
	keys_check_trust(keys);
}

void keys_view(struct keys *keys, struct cluster_state *state)
{
	_cleanup_json_ cJSON *set = keys->is_chart ? cJSON_Parse("{\"metadata\":{\"annotations\":{}}}")
	                                           : cJSON_Duplicate(api_get(keys->api, API_SET_PATH), true);

	JSON_FOR_EACH (mark, keys->marks)
		json_set(json_member(json_member(set, "metadata"), "annotations"), mark->string,
		         cJSON_Duplicate(mark, true));
	if (keys->token_mark)
		json_set(json_member(json_member(set, "metadata"), "annotations"), MANIFEST_ANNOTATION_ROTATES_TOKENS,
		         json_string(keys->token_mark));
	state->unfinished = unfinished_changes_of(set);
	if (!keys->is_chart) {
		replace_string(&state->set.managed_by, xstrdup(MANIFEST_MANAGED_BY));
		if (keys_uses_tls(keys))
			strv_add_once(&state->set.secrets, "consul-tls");
		return;
	}
	state->owner = (struct owner){ .kind = OWNER_HELM,
		                       .title = xstrdup("Helm release m"),
		                       .release = xstrdup("m"),
		                       .chart_version = xstrdup("2.0.3"),
		                       .is_chart = true };
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		server->view.self.cert_files[CERT_USE_RPC] = xstrdup("/consul/tls/server/tls.crt");
		server->view.self.cert_files[CERT_USE_HTTPS] = xstrdup("/consul/tls/server/tls.crt");
	}
}

/* ---------------------------------------------------------------------------------------------- the chart */

bool keys_issue_as_chart(struct keys *keys, const char *name, struct key_pair *ret)
{
	_cleanup_(key_pair_release) struct key_pair ca = { keys_text(keys, "consul-ca-cert", "tls.crt"),
		                                           keys_text(keys, "consul-ca-key", "tls.key") };
	_cleanup_strv_ struct strv names = STRV_INIT;
	const struct certificate_request request = { .common_name = name,
		                                     .names = &names,
		                                     .days = CHART_CERTIFICATE_DAYS };
	_cleanup_err_ struct err err = ERR_INIT;

	strv_add(&names, name);
	return certificate_issue(&ca, &request, keys->real_s, ret, &err) == 0;
}

void keys_upgrade_chart(struct keys *keys)
{
	_cleanup_(key_pair_release) struct key_pair server = KEY_PAIR_INIT;

	if (!keys_issue_as_chart(keys, "server.dc1.consul", &server)) {
		rules_violation(keys->model->rules, "trust",
		                "the chart's hook fails, because its key does not match its CA");
		return;
	}
	keys_put(keys, keys_secret(keys, "consul-server-cert"), "tls.crt", server.certificate);
	keys_put(keys, keys_secret(keys, "consul-server-cert"), "tls.key", server.key);
	keys_check_pause(keys);
	for (int i = 0; i < ORDINALS; i++)
		if (keys->servers[i].uid) {
			start_server(keys, i);
			keys_check_trust(keys);
		}
}

static cJSON *add_secret(struct keys *keys, const char *name)
{
	json_set(keys->objects, name,
	         json_object("metadata",
	                     json_object("name", json_string(name), "annotations", cJSON_CreateObject(), NULL), "data",
	                     cJSON_CreateObject(), NULL));
	return keys_secret(keys, name);
}

static void install_chart(struct keys *keys)
{
	_cleanup_(key_pair_release) struct key_pair ca = KEY_PAIR_INIT;
	_cleanup_err_ struct err err = ERR_INIT;

	if (certificate_make_authority("Consul Agent CA", keys->real_s, CERTIFICATE_AUTHORITY_DAYS, &ca, &err) < 0)
		rules_violation(keys->model->rules, "trust", "the chart gets no CA: %s", err.message);
	keys_put(keys, add_secret(keys, "consul-ca-cert"), "tls.crt", ca.certificate);
	keys_put(keys, add_secret(keys, "consul-ca-key"), "tls.key", ca.key);
	keys_put(keys, add_secret(keys, "consul-gossip"), "key", "Zmlyc3QtZmlyc3QtZmlyc3QtZmlyc3QtZmlyc3QtZmk=");
	add_secret(keys, "consul-server-cert");
	keys_upgrade_chart(keys);
}

void keys_init(struct keys *keys, struct api *api, bool is_chart)
{
	*keys = (struct keys){ .api = api,
		               .model = api->model,
		               .random = { api->model->seed ^ 0x6b657973 },
		               .is_chart = is_chart,
		               .objects = cJSON_CreateObject(),
		               .marks = cJSON_CreateObject(),
		               .set_created_at = api->model->set.created_at,
		               .real_s = clock_wall_s(),
		               .verified = cJSON_CreateObject() };
	if (is_chart)
		install_chart(keys);
}

void keys_release(struct keys *keys)
{
	ARRAY_FOR_EACH (server, keys->servers, ORDINALS) {
		tls_files_release(&server->mounted);
		tls_files_release(&server->loaded);
	}
	ARRAY_FOR_EACH (client, keys->clients, KEY_CLIENTS)
		tls_files_release(&client->loaded);
	cJSON_Delete(keys->objects);
	free(keys->token_mark);
	cJSON_Delete(keys->marks);
	cJSON_Delete(keys->verified);
	strv_release(&keys->gossip_keys);
	free(keys->published);
	free(keys->signing_ca);
}
