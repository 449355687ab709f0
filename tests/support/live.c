/* See live.h: creating, copying and serving the state. */
#include "live.h"

#include <stdlib.h>
#include <string.h>

#include "tls.h"
#include "util/base64.h"
#include "util/clock.h"
#include "util/json.h"

enum { HTTPS_PORT = 8501 };

cJSON *live_now(const struct live *live)
{
	_cleanup_free_ char *text = clock_format_rfc3339(clock_wall_s() + live->ahead_s);

	return json_string(text);
}

cJSON *live_next_index(struct live *live)
{
	live->state.index_gain++;
	return json_int(cluster_index(&live->state));
}

void live_answer_text(struct http_answer *answer, int status, const char *text)
{
	answer->status = status;
	answer->scratch.max = BUF_TEXT_MAX;
	buf_clear(&answer->scratch);
	buf_adds(&answer->scratch, text);
	answer->body = buf_text(&answer->scratch);
}

void live_answer_json(struct http_answer *answer, int status, cJSON *json)
{
	_cleanup_free_ char *text = cJSON_PrintUnformatted(json);

	live_answer_text(answer, status, text);
	cJSON_Delete(json);
}

char *live_secret(const struct live *live, const char *name, const char *key)
{
	_cleanup_free_ char *path = xasprintf(LIVE_CORE "secrets/%s", name);
	const char *encoded = cJSON_GetStringValue(json_get(json_get(json_get(live->objects, path), "data"), key));
	_cleanup_err_ struct err err = ERR_INIT;
	struct buf text = BUF_TEXT;

	if (!encoded)
		return NULL;
	if (base64_decode(encoded, &text, &err) < 0)
		abort();
	return buf_detach(&text);
}

/* Points the parts of the state at each other. */
static void link_state(struct live *live)
{
	live->state.options = &live->options;
	live->state.servers = live->servers;
	live->state.names = live->names;
	for (size_t i = 0; i < LIVE_SERVERS; i++) {
		live->names[i] = xasprintf("consul-%zu", i);
		live->servers[i].version = live->versions[i];
	}
}

static void add_infrastructure(struct live *live)
{
	static const char *const objects[] = {
		"{\"apiVersion\":\"v1\",\"kind\":\"Namespace\",\"metadata\":{\"name\":\"" LIVE_NAMESPACE "\"}}",
		"{\"apiVersion\":\"v1\",\"kind\":\"Namespace\",\"metadata\":{\"name\":\"shop\"}}",
		"{\"apiVersion\":\"storage.k8s.io/v1\",\"kind\":\"StorageClass\",\"provisioner\":\"disk.example.com\","
		"\"allowVolumeExpansion\":true,\"metadata\":{\"name\":\"standard\",\"annotations\":"
		"{\"storageclass.kubernetes.io/is-default-class\":\"true\"}}}",
	};

	for (size_t i = 0; i < ARRAY_SIZE(objects); i++)
		live_put(live, cJSON_Parse(objects[i]));
	for (int i = 0; i < LIVE_NODES; i++) {
		_cleanup_free_ char *node = xasprintf(
		    "{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"metadata\":{\"name\":\"node-%d\",\"labels\":"
		    "{\"kubernetes.io/hostname\":\"node-%d\",\"kubernetes.io/os\":\"linux\"}},\"spec\":{},\"status\":"
		    "{\"allocatable\":{\"cpu\":\"8\",\"memory\":\"32Gi\",\"pods\":\"110\"},"
		    "\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"10.0.0.%d\"}],"
		    "\"conditions\":[{\"type\":\"Ready\",\"status\":\"True\"}]}}",
		    i, i, i + 1);

		live_put(live, cJSON_Parse(node));
	}
}

struct live *live_new(void)
{
	struct live *live = xcalloc(1, sizeof(*live));

	live->objects = cJSON_CreateObject();
	live->applied = cJSON_CreateObject();
	live->data = live_empty_data();
	live->runtime = cJSON_Parse("{\"keyring\":{},\"certificates\":{},\"failed\":{},\"copies\":{}}");
	live->state = (struct cluster_state){ .namespace_name = LIVE_NAMESPACE,
		                              .set = "consul",
		                              .container = "consul",
		                              .count = LIVE_SERVERS,
		                              .leader = -1,
		                              .autopilot_index = 1 };
	for (size_t i = 0; i < LIVE_SERVERS; i++)
		live->servers[i] = (struct cluster_server){ .no_pod = true, .member = '-', .peer = '-' };
	link_state(live);
	add_infrastructure(live);
	return live;
}

struct live *live_copy(const struct live *live)
{
	struct live *copy = xcalloc(1, sizeof(*copy));

	copy->objects = cJSON_Duplicate(live->objects, true);
	copy->applied = cJSON_Duplicate(live->applied, true);
	copy->data = cJSON_Duplicate(live->data, true);
	copy->runtime = cJSON_Duplicate(live->runtime, true);
	memcpy(copy->servers, live->servers, sizeof(copy->servers));
	memcpy(copy->versions, live->versions, sizeof(copy->versions));
	copy->state = live->state;
	copy->options = live->options;
	copy->serial = live->serial;
	link_state(copy);
	return copy;
}

static void present(struct live *live, size_t index, const cJSON *loaded)
{
	struct pki_pair *pair = &live->certificates[index];

	if (str_equal(pair->certificate, json_string_at(loaded, "certificate")))
		return;
	replace_string(&pair->certificate, xstrdup(json_string_at(loaded, "certificate")));
	replace_string(&pair->key, xstrdup(json_string_at(loaded, "key")));
	SSL_CTX_free(live->ports[index].tls);
	live->ports[index].tls = tls_context_new(NULL, pair, TLS_CLIENT_IGNORED);
}

static enum port_kind choose_port(void *context, const char *pod, uint16_t port)
{
	struct live *live = context;
	const int index = cluster_find(&live->state, pod);
	const cJSON *loaded = json_get(json_get(live->runtime, "certificates"), pod);

	if (!cluster_runs(&live->state, (size_t)index) || live->servers[index].agent == AGENT_DOWN)
		return PORT_ERROR;
	if (port != HTTPS_PORT)
		return PORT_HTTP;
	if (!loaded)
		return PORT_ERROR;
	present(live, (size_t)index, loaded);
	return PORT_HTTPS;
}

static void show_request(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct live *live = context;

	answer->status = HTTP_PASS;
	if (live->on_request)
		live->on_request(live->on_request_context, request, answer);
}

void live_serve(struct live *live, const char *directory, const struct apiserver_route *first)
{
	live->directory = directory;
	live->routes[0] = (struct apiserver_route){ .path = "*", .make = show_request, .context = live };
	live->routes[1] = (struct apiserver_route){ .pod = "*", .make = show_request, .context = live };
	live->routes[2] = (struct apiserver_route){ .path = "*", .make = live_answer_kubernetes, .context = live };
	live->routes[3] = (struct apiserver_route){ .pod = "*", .make = live_answer_consul, .context = live };
	live->execs[0] = (struct apiserver_exec){ .pod = "*", .command = "* sh hold", .answer.end = EXEC_HANG };
	live->execs[1] = (struct apiserver_exec){
		.pod = "*", .command = "* store_*_copy *", .make = live_run_command, .context = live, .input_bytes = 1
	};
	live->execs[2] =
	    (struct apiserver_exec){ .pod = "*", .make = live_run_command, .context = live, .input_until = "" };
	for (size_t i = 0; i < LIVE_SERVERS; i++)
		live->ports[i] =
		    (struct apiserver_port){ .pod = live->names[i], .choose = choose_port, .context = live };
	live->api = apiserver_start(
	    &(struct apiserver_options){ .routes = live->routes, .execs = live->execs, .ports = live->ports });
	apiserver_add(live->api, first, NULL, NULL);
	live->kubeconfig = kubeconfig_text(
	    &(struct kubeconfig){ .server = apiserver_url(live->api), .namespace_name = LIVE_NAMESPACE });
}

void live_free(struct live *live)
{
	if (!live)
		return;
	apiserver_stop(live->api);
	cJSON_Delete(live->objects);
	cJSON_Delete(live->applied);
	cJSON_Delete(live->data);
	cJSON_Delete(live->runtime);
	strv_release(&live->events);
	strv_release(&live->unscripted);
	for (size_t i = 0; i < LIVE_SERVERS; i++) {
		free(live->names[i]);
		pki_pair_release(&live->certificates[i]);
		SSL_CTX_free(live->ports[i].tls);
	}
	free(live->sent);
	free(live->kubeconfig);
	free(live);
}
