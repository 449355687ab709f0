#include "consul/observe/diagnostics/join_failure.h"

#include "consul/agent/gossip_keys.h"
#include "consul/agent/http.h"
#include "kube/rest/resource.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define RING_PATH "/v1/operator/keyring?local-only=true"

/* publishNotReadyAddresses replaced this annotation in Kubernetes 1.11; some manifests have both. */
#define TOLERATE_ANNOTATION "service.alpha.kubernetes.io/tolerate-unready-endpoints"

static bool knows_leader(const struct server *server)
{
	return server->view.self_known && server->view.self.leader_address;
}

/* ---------------------------------------------------------------------------------------- the Service */

/*
 * Returns true if a server is running but not ready, and no server knows a leader. Missing DNS names might then be the
 * cause, because by default a headless Service publishes only the names of ready pods.
 */
static bool may_miss_names(const struct cluster_state *state)
{
	bool is_unready = false;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (knows_leader(server))
			return false;
		is_unready |= server->container && server->container->running && !server->pod.ready;
	}
	return is_unready && !str_is_empty(state->set.service_name);
}

static bool hides_unready(const cJSON *service)
{
	return cJSON_IsObject(json_get(service, "spec")) &&
	       !json_bool_at(service, "spec.publishNotReadyAddresses", false) &&
	       !str_equal(json_string_at(service, "metadata.annotations|" TOLERATE_ANNOTATION), "true");
}

static int check_service(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_SERVICES, state->namespace_name, state->set.service_name);
	_cleanup_json_ cJSON *service = NULL;

	if (kube_get_optional(client, path, deadline_ms, &service, err) < 0)
		return -1;
	state->hides_unready = hides_unready(service);
	return 0;
}

/* --------------------------------------------------------------------------------------- gossip keys */

/*
 * Returns the server that the other servers should have joined. This is a server that knows a leader, or else the first
 * server that reports its members.
 */
static const struct server *find_cluster(const struct cluster_state *state)
{
	const struct server *found = NULL;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (!server->view.members_known)
			continue;
		if (knows_leader(server))
			return server;
		found = found ? found : server;
	}
	return found;
}

int join_failure_read_ring(struct kube_client *client, const struct access *access, const struct server *server,
                           int64_t deadline_ms, struct keyring *ret_ring, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = { .path = RING_PATH };
	_cleanup_err_ struct err failure = ERR_INIT;
	int status;

	/* If gossip encryption is disabled, this query makes Consul log an error. */
	if (server->view.self.gossip_known && !server->view.self.gossip_encrypted)
		return 0;
	status = agent_call(client, server, access, &call, deadline_ms, &failure);
	if (status == 0 && call.http_status == 200)
		status = keyring_decode(buf_text(&call.answer), call.answer.len, ret_ring, &failure);
	return status < 0 && failure.kind == ERR_INTERRUPTED ? err_move(err, &failure) : 0;
}

/* Returns whether b has none of the keys with which a may encrypt. */
static bool is_unreadable(const struct keyring *a, const struct keyring *b)
{
	for (size_t i = 0; i < a->entry_count; i++)
		for (size_t k = 0; k < b->entry_count; k++)
			if (a->entries[i].users != 0 && str_equal(a->entries[i].key, b->entries[k].key))
				return false;
	return a->entry_count > 0 && b->entry_count > 0;
}

static int check_keys(struct kube_client *client, const struct access *access, struct cluster_state *state,
                      int64_t deadline_ms, struct err *err)
{
	const struct server *cluster = find_cluster(state);
	_cleanup_(keyring_release) struct keyring ring = KEYRING_INIT;
	int status = 0;

	for (size_t i = 0; cluster && i < state->server_count && status == 0; i++) {
		struct server *server = &state->servers[i];
		_cleanup_(keyring_release) struct keyring own = KEYRING_INIT;

		if (server == cluster || !server->view.members_known || server_sees_alive(cluster, server) ||
		    server_sees_alive(server, cluster))
			continue;
		if (ring.entry_count == 0)
			status = join_failure_read_ring(client, access, cluster, deadline_ms, &ring, err);
		if (status == 0 && ring.entry_count > 0)
			status = join_failure_read_ring(client, access, server, deadline_ms, &own, err);
		server->other_key = is_unreadable(&ring, &own) || is_unreadable(&own, &ring);
	}
	return status;
}

int join_failure_find(struct kube_client *client, const struct access *access, struct cluster_state *state,
                      int64_t deadline_ms, struct err *err)
{
	if (may_miss_names(state) && check_service(client, state, deadline_ms, err) < 0)
		return -1;
	return check_keys(client, access, state, deadline_ms, err);
}
