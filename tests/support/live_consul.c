/* See live.h: the servers' starts and stops, and what an agent knows by itself: settings, members and the keyring. */
#include "live.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "script.h"
#include "util/json.h"

enum { STATUS_ALIVE = 1, STATUS_FAILED = 4, FIRST_TERM = 3 };

/* ------------------------------------------------------------------------------------- starts and stops */

const cJSON *live_server_pod(const struct live *live, size_t index)
{
	_cleanup_free_ char *path = xasprintf(LIVE_CORE "pods/%s", live->names[index]);

	return json_get(live->objects, path);
}

static cJSON *settings_of(const struct live *live, size_t index)
{
	return cJSON_Parse(json_string_at(live_server_pod(live, index), "metadata.annotations|kubectl-consul/server"));
}

bool live_has_acls(const struct live *live, size_t index)
{
	_cleanup_json_ cJSON *settings = settings_of(live, index);

	return json_bool_at(settings, "acl.enabled", false);
}

static void load_certificate(struct live *live, size_t index)
{
	_cleanup_free_ char *certificate = live_secret(live, "consul-tls", "tls.crt");
	_cleanup_free_ char *key = live_secret(live, "consul-tls", "tls.key");
	const bool has_tls = json_named(json_at(live_server_pod(live, index), "spec.volumes"), "tls") && key;

	json_set(json_member(live->runtime, "certificates"), live->names[index],
	         has_tls ? json_object("certificate", json_string(certificate), "key", json_string(key), NULL) : NULL);
	live->options.verifies = has_tls;
}

/* A server reads these files when it starts, and when it is reloaded. */
static void load_files(struct live *live, size_t index)
{
	_cleanup_free_ char *text = live_secret(live, "consul-acl", "agent.json");
	_cleanup_json_ cJSON *file = text ? cJSON_Parse(text) : NULL;

	if (!json_get(live->runtime, "tokens"))
		json_set(live->runtime, "tokens", cJSON_CreateObject());
	json_set(json_member(live->runtime, "tokens"), live->names[index], json_copy_at(file, "acl.tokens"));
	load_certificate(live, index);
}

/* As in Consul, the configured key counts only while there is no keyring. */
static void load_gossip_key(struct live *live)
{
	_cleanup_free_ char *text = live_secret(live, "consul-gossip", "gossip.json");
	_cleanup_json_ cJSON *file = cJSON_Parse(text);
	cJSON *keyring = json_member(live->runtime, "keyring");

	if (!json_first(keyring) && json_string_at(file, "encrypt"))
		json_set(keyring, json_string_at(file, "encrypt"), json_bool(true));
}

void live_start_server(struct live *live, size_t index)
{
	const char *image =
	    json_string_at(json_first(json_at(live_server_pod(live, index), "spec.containers")), "image");
	struct cluster_server *server = &live->servers[index];

	snprintf(live->versions[index], LIVE_VERSION_MAX, "%s", strrchr(image, ':') + 1);
	*server =
	    (struct cluster_server){ .version = live->versions[index], .leaves_on_term = true, .term = server->term };
	if (live->state.leader < 0)
		live->state.leader = (int)index;
	load_files(live, index);
	load_gossip_key(live);
}

void live_stop_server(struct live *live, size_t index)
{
	live->servers[index].no_pod = true;
	live->servers[index].member = 'l';
	live->servers[index].peer = '-';
	if (live->state.leader != (int)index)
		return;
	live->state.leader = -1;
	for (size_t i = LIVE_SERVERS; i-- > 0;) {
		struct cluster_server *server = &live->servers[i];

		server->term = (server->term ? server->term : FIRST_TERM) + 1;
		if (cluster_runs(&live->state, i))
			live->state.leader = (int)i;
	}
}

/* ------------------------------------------------------------------------------------------- the agent */

static cJSON *scripted_answer(const struct live *live, size_t index, const char *path)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;

	cluster_agent_answer(&live->state, index, path, &text);
	return cJSON_Parse(buf_text(&text));
}

static cJSON *client_member(const char *name, const char *address, int status)
{
	return json_object("Name", json_string(name), "Addr", json_string(address), "Port", json_int(8301), "Status",
	                   json_int(status), "Tags",
	                   cJSON_Parse("{\"role\":\"node\",\"dc\":\"dc1\",\"build\":\"2.0.0:\"}"), NULL);
}

cJSON *live_members(const struct live *live, size_t viewer)
{
	cJSON *members = scripted_answer(live, viewer, "/v1/agent/members");

	JSON_FOR_EACH (pod, live->objects)
		if (json_find(json_at(pod, "metadata.ownerReferences"), "kind", "DaemonSet"))
			cJSON_AddItemToArray(members, client_member(json_string_at(pod, "spec.nodeName"),
			                                            json_string_at(pod, "status.podIP"), STATUS_ALIVE));
	JSON_FOR_EACH (agent, json_get(live->runtime, "failed"))
		cJSON_AddItemToArray(members, client_member(agent->string, agent->valuestring, STATUS_FAILED));
	return members;
}

static cJSON *self_of(const struct live *live, size_t index)
{
	_cleanup_json_ cJSON *settings = settings_of(live, index);
	cJSON *self = scripted_answer(live, index, "/v1/agent/self"), *config = json_member(self, "DebugConfig");
	const bool has_tls = json_get(json_get(live->runtime, "certificates"), live->names[index]);
	const bool has_acls = live_has_acls(live, index);

	json_set(config, "DNSDomain", json_string("consul."));
	json_set(config, "ConnectEnabled", json_bool(json_bool_at(settings, "connect.enabled", false)));
	json_set(config, "PeeringEnabled", json_copy_at(settings, "connect.enabled"));
	json_set(config, "GRPCTLSPort", json_copy_at(settings, "ports.grpc_tls"));
	if (json_get(settings, "telemetry"))
		json_set(
		    config, "Telemetry",
		    cJSON_Parse(
		        "{\"PrometheusRetentionTime\":\"1m\",\"DisableHostname\":true,\"MetricsPrefix\":\"consul\"}"));
	json_set(config, "DataDir", json_string("/consul/data"));
	json_set(config, "BootstrapExpect", json_copy_at(settings, "bootstrap_expect"));
	json_set(config, "ACLsEnabled", json_bool(has_acls));
	json_set(config, "ACLDefaultPolicy", json_string(json_string_or(settings, "acl.default_policy", "allow")));
	json_set(json_member(json_member(self, "Stats"), "consul"), "acl",
	         json_string(has_acls ? "enabled" : "disabled"));
	json_set(config, "VerifyIncoming", NULL);
	json_set(config, "VerifyIncomingRPC", json_bool(has_tls));
	json_set(config, "VerifyOutgoing", json_bool(has_tls));
	json_set(config, "VerifyServerHostname", json_bool(has_tls));
	if (has_tls) {
		json_set(config, "HTTPSPort", json_int(8501));
		json_set(config, "CAFile", json_string("/consul/tls/ca.crt"));
		json_set(config, "CertFile", json_string("/consul/tls/tls.crt"));
	}
	return self;
}

static cJSON *autopilot_state(const struct live *live)
{
	cJSON *servers = cJSON_CreateObject();

	for (size_t i = 0; i < LIVE_SERVERS; i++) {
		_cleanup_buf_ struct buf id = BUF_TEXT;

		cluster_node_id(&live->state, i, &id);
		if (live->servers[i].peer != '-')
			json_set(servers, buf_text(&id),
			         json_object("NodeType", json_string("voter"), "Healthy",
			                     json_bool(cluster_runs(&live->state, i)), "StableSince",
			                     json_string("2020-01-01T00:00:00Z"), NULL));
	}
	return json_object("Servers", servers, NULL);
}

/* -------------------------------------------------------------------------------------------- keyring */

static cJSON *pool_of(const struct live *live, size_t index, bool is_wan)
{
	_cleanup_json_ cJSON *members = live_members(live, index);
	cJSON *keys = cJSON_CreateObject(), *primary = cJSON_CreateObject();
	int64_t nodes = 0;

	JSON_FOR_EACH (member, members)
		if (json_int_at(member, "Status", 0) == STATUS_ALIVE)
			nodes += !is_wan || str_equal(json_string_at(member, "Tags.role"), "consul");
	JSON_FOR_EACH (key, json_get(live->runtime, "keyring")) {
		json_set(keys, key->string, json_int(nodes));
		if (cJSON_IsTrue(key))
			json_set(primary, key->string, json_int(nodes));
	}
	return json_object("WAN", json_bool(is_wan), "Datacenter", json_string("dc1"), "Keys", keys, "PrimaryKeys",
	                   primary, "NumNodes", json_int(nodes), NULL);
}

/* The keyring maps each key to whether it is the primary key. */
static void answer_keyring(struct live *live, size_t index, const struct apiserver_request *request,
                           struct http_answer *answer)
{
	_cleanup_json_ cJSON *body = cJSON_Parse(request->body);
	cJSON *keyring = json_member(live->runtime, "keyring"), *other;
	const char *key = json_string_at(body, "Key");

	if (str_equal(request->method, "GET")) {
		live_answer_json(answer, 200, json_array(pool_of(live, index, true), pool_of(live, index, false)));
	} else if (str_equal(request->method, "POST") && !json_get(keyring, key)) {
		json_set(keyring, key, json_bool(false));
	} else if (str_equal(request->method, "PUT")) {
		cJSON_ArrayForEach (other, keyring)
			other->type = str_equal(other->string, key) ? cJSON_True : cJSON_False;
	} else if (str_equal(request->method, "DELETE") && json_get(keyring, key)) {
		strv_add(&live->events, "removed a gossip key");
		json_set(keyring, key, NULL);
	}
}

/* ---------------------------------------------------------------------------------------------- routing */

static bool removes_failed_agent(struct live *live, const struct apiserver_request *request)
{
	const char *name = strrchr(request->path, '/') + 1;

	if (!strstr(request->path, "/force-leave/") || !json_get(json_get(live->runtime, "failed"), name))
		return false;
	strv_addf(&live->events, "removed the agent %s", name);
	json_set(json_member(live->runtime, "failed"), name, NULL);
	return true;
}

static void answer_as_scripted(struct live *live, size_t index, const struct apiserver_request *request,
                               struct http_answer *answer)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;
	int status;

	if (!cluster_order(&live->state, index, request, &text, &status))
		status = cluster_agent_answer(&live->state, index, request->path, &text);
	if (status == 404)
		strv_addf(&live->unscripted, "%s %s", request->method, request->path);
	live_answer_text(answer, status, buf_text(&text));
}

void live_answer_consul(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct live *live = context;
	const int server = cluster_find(&live->state, request->pod);
	const size_t index = server < 0 ? 0 : (size_t)server; /* A client agent answers like the first server. */
	const char *path = request->path;

	if (!live_server_pod(live, index)) {
		answer->fault = FAULT_CLOSE;
		return;
	}
	if (!live_check_token(live, index, request, answer) || live_answer_data(live, index, request, answer) ||
	    removes_failed_agent(live, request))
		return;
	if (strstr(path, "/acl/"))
		live_answer_acl(live, request, answer);
	else if (str_equal(path, "/v1/agent/self"))
		live_answer_json(answer, 200, self_of(live, index));
	else if (str_equal(path, "/v1/agent/members"))
		live_answer_json(answer, 200, live_members(live, index));
	else if (str_equal(path, "/v1/connect/ca/roots"))
		live_answer_text(answer, 200, "{\"Roots\":[]}");
	else if (str_equal(path, "/v1/peerings"))
		live_answer_text(answer, 200, "[]");
	else if (str_equal(path, "/v1/agent/services") && json_get(live->runtime, "services"))
		live_answer_json(answer, 200, json_copy_at(live->runtime, "services"));
	else if (str_equal(path, "/v1/agent/reload"))
		load_files(live, index);
	else if (str_equal(path, "/v1/operator/autopilot/state"))
		live_answer_json(answer, 200, autopilot_state(live));
	else if (str_equal(path, "/v1/operator/keyring"))
		answer_keyring(live, index, request, answer);
	else
		answer_as_scripted(live, index, request, answer);
}
