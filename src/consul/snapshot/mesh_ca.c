#include "consul/snapshot/mesh_ca.h"

#include <inttypes.h>

#include "consul/agent/http.h"
#include "consul/run/poller.h"
#include "util/clock.h"
#include "util/json.h"

#define ROOTS_PATH        "/v1/connect/ca/roots"
#define CACHED_ROOTS_PATH "/v1/agent/connect/ca/roots"
#define CONFIG_PATH       "/v1/connect/ca/configuration"
#define OPERATOR_WRITE    "operator = \"write\""

/* Consul ignores a write that changes nothing, and its built-in CA ignores settings that it does not know. */
#define IGNORED_SETTING "KubectlConsulReload"

#define AGAIN_MS   ((int64_t)1000)
#define REQUEST_MS ((int64_t)15 * 1000)
/* After a restore, the leader initializes the CA again, and an election may follow. */
#define SETTLE_MS ((int64_t)60 * 1000)

static int get(const struct acl_caller *caller, const char *path, const char *what, cJSON **ret_json, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.path = path);
	const int64_t deadline_ms = clock_sooner(caller->deadline_ms, REQUEST_MS);

	if (agent_call(caller->client, caller->server, caller->access, &call, deadline_ms, err) < 0)
		return -1;
	return agent_json(&call, what, OPERATOR_WRITE, ret_json, err);
}

int mesh_ca_read(const struct acl_caller *caller, const struct snapshot_credentials *saved, struct mesh_ca *ret_mesh,
                 struct err *err)
{
	_cleanup_json_ cJSON *roots = NULL;
	const char *active;

	*ret_mesh = (struct mesh_ca){ .is_enabled = caller->server->view.self.has_mesh };
	if (!ret_mesh->is_enabled)
		return 0;
	if (get(caller, ROOTS_PATH, "list the roots of the mesh CA", &roots, &ret_mesh->unchecked) < 0)
		return ret_mesh->unchecked.kind == ERR_INTERRUPTED ? err_move(err, &ret_mesh->unchecked) : 0;
	active = json_string_at(roots, "ActiveRootID");
	ret_mesh->trust_domain = xstrdup_null(json_string_at(roots, "TrustDomain"));
	ret_mesh->is_replaced = !str_is_empty(active) && !strv_contains(&saved->root_ids, active);
	return 0;
}

void mesh_ca_release(struct mesh_ca *mesh)
{
	free(mesh->trust_domain);
	strv_release(&mesh->stale_servers);
	err_release(&mesh->failure);
	err_release(&mesh->unchecked);
	*mesh = (struct mesh_ca){ 0 };
}

/* ----------------------------------------------------------------------------------- after the restore */

enum reload { RELOAD_NOT_TRIED, RELOAD_DONE, RELOAD_IMPOSSIBLE };

struct mesh_repair {
	const struct acl_caller *caller;
	const struct cluster_state *state;
	const struct progress *progress;
	struct mesh_ca *mesh;
	enum reload reload;
};

static bool has_other_ca(const struct agent_call *call, const cJSON *roots)
{
	_cleanup_json_ cJSON *cached = NULL;

	if (call->http_status != 200)
		return false;
	cached = json_parse_or_null(buf_text(&call->answer), call->answer.len);
	return !str_equal(json_string_at(cached, "TrustDomain"), json_string_at(roots, "TrustDomain")) ||
	       !str_equal(json_string_at(cached, "ActiveRootID"), json_string_at(roots, "ActiveRootID"));
}

/* A server that does not respond is skipped, because the final verdict reports it. */
static int find_stale_servers(const struct mesh_repair *repair, struct err *err)
{
	const struct cluster_state *state = repair->state;
	const struct acl_caller *caller = repair->caller;
	_cleanup_free_ struct agent_call *calls = xcalloc(state->server_count + 1, sizeof(*calls));
	_cleanup_json_ cJSON *roots = NULL;
	int status;

	strv_release(&repair->mesh->stale_servers);
	if (get(caller, ROOTS_PATH, "list the roots of the mesh CA", &roots, err) < 0)
		return -1;
	for (size_t i = 0; i < state->server_count; i++)
		if (state->servers[i].view.self_known)
			calls[i] = (struct agent_call){ .server = &state->servers[i], .path = CACHED_ROOTS_PATH };
	status = agent_call_all(caller->client, caller->access, calls, state->server_count,
	                        clock_sooner(caller->deadline_ms, REQUEST_MS), err);
	for (size_t i = 0; i < state->server_count; i++)
		if (has_other_ca(&calls[i], roots))
			strv_add(&repair->mesh->stale_servers, state->servers[i].name);
	agent_calls_release(calls, state->server_count);
	return status;
}

/*
 * The request must not contain ModifyIndex. Consul would compare it, and after a mismatch it deletes the private key of
 * its built-in CA (observed with 1.14.11).
 */
static int put_config(const struct acl_caller *caller, const cJSON *config, struct err *err)
{
	_cleanup_secret_ char *body = json_text_take(json_object(
	    "Provider", json_string("consul"), "Config", cJSON_Duplicate(json_get(config, "Config"), true),
	    "ForceWithoutCrossSigning", json_bool(json_bool_at(config, "ForceWithoutCrossSigning", false)), NULL));
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_PUT, .path = CONFIG_PATH, .body = body);

	if (lease_check(&caller->lease, err) < 0 ||
	    agent_call(caller->client, caller->server, caller->access, &call, caller->deadline_ms, err) < 0)
		return -1;
	if (call.http_status != 200)
		return agent_refused(&call, caller->server, "write the mesh CA's configuration", OPERATOR_WRITE, err);
	return 0;
}

/*
 * Another provider or a secondary datacenter can request a new intermediate certificate when it is configured. Some
 * Consul versions hide a user's private key in the response, so that configuration cannot be written back.
 */
static bool can_write_back(const cJSON *config, const struct self *self)
{
	return str_equal(json_string_at(config, "Provider"), "consul") && cJSON_IsObject(json_get(config, "Config")) &&
	       str_is_empty(json_string_at(config, "Config.PrivateKey")) &&
	       (!self->primary_datacenter || str_equal(self->primary_datacenter, self->datacenter));
}

static int reload(struct mesh_repair *repair, struct err *err)
{
	const struct acl_caller *caller = repair->caller;
	_cleanup_json_secret_ cJSON *config = NULL;

	if (get(caller, CONFIG_PATH, "send the mesh CA's configuration", &config, err) < 0)
		return -1;
	if (!can_write_back(config, &caller->server->view.self)) {
		repair->reload = RELOAD_IMPOSSIBLE;
		return 0;
	}
	json_set(json_member(config, "Config"), IGNORED_SETTING, json_bool(true));
	if (put_config(caller, config, err) < 0)
		return -1;
	json_set(json_member(config, "Config"), IGNORED_SETTING, NULL);
	if (put_config(caller, config, err) < 0)
		return -1;
	repair->reload = RELOAD_DONE;
	progress_notify(repair->progress, "mesh CA configuration written again, so that all agents reload the CA");
	return 0;
}

/* The name is new for each run, because the agent answers from its cache for a name that it knows. */
static int request_certificate(const struct mesh_repair *repair, struct err *err)
{
	const struct acl_caller *caller = repair->caller;
	_cleanup_free_ char *path =
	    xasprintf("/v1/agent/connect/ca/leaf/kubectl-consul-check-%" PRId64, repair->state->taken_at);
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.path = path);

	if (agent_call(caller->client, caller->server, caller->access, &call,
	               clock_sooner(caller->deadline_ms, REQUEST_MS), err) < 0)
		return -1;
	if (call.http_status != 200)
		return agent_refused(&call, caller->server, "issue a mesh certificate", "service:write", err);
	progress_notify(repair->progress, "mesh CA checked: %s issued a test certificate", caller->server->name);
	return 0;
}

/* Succeeds also if servers are stale. Client agents can be stale when no server is, so a new CA is always reloaded. */
static int try_to_repair(struct mesh_repair *repair, struct err *err)
{
	const struct mesh_ca *mesh = repair->mesh;

	if (find_stale_servers(repair, err) < 0)
		return -1;
	if (repair->reload == RELOAD_NOT_TRIED && (mesh->is_replaced || mesh->stale_servers.count > 0) &&
	    reload(repair, err) < 0) {
		if (err->kind != ERR_FAILED && err->kind != ERR_FORBIDDEN)
			return -1;
		progress_notify(repair->progress,
		                "Warning: cannot make the agents reload the mesh CA: %s. If the CA issues no "
		                "certificates after a restart of the servers, repeat the restore.",
		                err->message);
		err_release(err);
		repair->reload = RELOAD_IMPOSSIBLE;
	}
	return mesh->stale_servers.count > 0 ? 0 : request_certificate(repair, err);
}

int mesh_ca_repair(const struct acl_caller *caller, const struct cluster_state *state, struct mesh_ca *mesh,
                   const struct progress *progress, struct err *err)
{
	struct poller poller = poller_on_client(caller->client, AGAIN_MS, clock_sooner(caller->deadline_ms, SETTLE_MS));
	struct mesh_repair repair = { .caller = caller, .state = state, .progress = progress, .mesh = mesh };

	if (!mesh->is_enabled)
		return 0;
	err_release(&mesh->unchecked);
	poller.lease = progress->lease;
	while (poller_next(&poller, err)) {
		_cleanup_err_ struct err failure = ERR_INIT;
		const bool has_failed = try_to_repair(&repair, &failure) < 0;

		if (failure.kind == ERR_INTERRUPTED)
			return err_move(err, &failure);
		if (!has_failed && (mesh->stale_servers.count == 0 || repair.reload == RELOAD_IMPOSSIBLE))
			return 0;
		if (failure.kind != ERR_FORBIDDEN && !poller_is_last(&poller))
			continue;
		if (has_failed)
			err_copy(failure.kind == ERR_FAILED ? &mesh->failure : &mesh->unchecked, &failure);
		return 0;
	}
	return -1;
}
