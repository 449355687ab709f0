#include "consul/snapshot/mesh_ca.h"

#include <inttypes.h>

#include "consul/agent/http.h"
#include "consul/run/poller.h"
#include "util/clock.h"
#include "util/json.h"

#define ROOTS_PATH        "/v1/connect/ca/roots"
#define CACHED_ROOTS_PATH "/v1/agent/connect/ca/roots"

#define AGAIN_MS   ((int64_t)1000)
#define REQUEST_MS ((int64_t)15 * 1000)
/* After a restore, the leader initializes the CA again, and an election may follow. */
#define SETTLE_MS ((int64_t)60 * 1000)
/* A server that notices the new CA by itself does so within this time. */
#define NOTICE_MS ((int64_t)10 * 1000)

static int get(const struct acl_caller *caller, const char *path, const char *what, cJSON **ret_json, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.path = path);
	const int64_t deadline_ms = clock_sooner(caller->deadline_ms, REQUEST_MS);

	if (agent_call(caller->client, caller->server, caller->access, &call, deadline_ms, err) < 0)
		return -1;
	return agent_json(&call, what, NULL, ret_json, err);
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

struct mesh_check {
	const struct acl_caller *caller;
	const struct cluster_state *state;
	const struct progress *progress;
	struct mesh_ca *mesh;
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
static int find_stale_servers(const struct mesh_check *check, struct err *err)
{
	const struct cluster_state *state = check->state;
	const struct acl_caller *caller = check->caller;
	_cleanup_free_ struct agent_call *calls = xcalloc(state->server_count + 1, sizeof(*calls));
	_cleanup_json_ cJSON *roots = NULL;
	int status;

	strv_release(&check->mesh->stale_servers);
	if (get(caller, ROOTS_PATH, "list the roots of the mesh CA", &roots, err) < 0)
		return -1;
	for (size_t i = 0; i < state->server_count; i++)
		if (state->servers[i].view.self_known)
			calls[i] = (struct agent_call){ .server = &state->servers[i], .path = CACHED_ROOTS_PATH };
	status = agent_call_all(caller->client, caller->access, calls, state->server_count,
	                        clock_sooner(caller->deadline_ms, REQUEST_MS), err);
	for (size_t i = 0; i < state->server_count; i++)
		if (has_other_ca(&calls[i], roots))
			strv_add(&check->mesh->stale_servers, state->servers[i].name);
	agent_calls_release(calls, state->server_count);
	return status;
}

/* The name is new for each run, because the agent answers from its cache for a name that it knows. */
static int request_certificate(const struct mesh_check *check, struct err *err)
{
	const struct acl_caller *caller = check->caller;
	_cleanup_free_ char *path =
	    xasprintf("/v1/agent/connect/ca/leaf/kubectl-consul-check-%" PRId64, check->state->taken_at);
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.path = path);

	if (agent_call(caller->client, caller->server, caller->access, &call,
	               clock_sooner(caller->deadline_ms, REQUEST_MS), err) < 0)
		return -1;
	if (call.http_status != 200)
		return agent_refused(&call, caller->server, "issue a mesh certificate", "service:write", err);
	progress_notify(check->progress, "mesh CA checked: %s issued a test certificate", caller->server->name);
	return 0;
}

/* Succeeds also if servers are stale. */
static int try_to_check(const struct mesh_check *check, struct err *err)
{
	if (find_stale_servers(check, err) < 0)
		return -1;
	return check->mesh->stale_servers.count > 0 ? 0 : request_certificate(check, err);
}

int mesh_ca_check(const struct acl_caller *caller, const struct cluster_state *state, struct mesh_ca *mesh,
                  const struct progress *progress, struct err *err)
{
	struct poller poller = poller_on_client(caller->client, AGAIN_MS, clock_sooner(caller->deadline_ms, SETTLE_MS));
	struct mesh_check check = { .caller = caller, .state = state, .progress = progress, .mesh = mesh };
	const int64_t noticed_ms = clock_monotonic_ms() + NOTICE_MS;

	if (!mesh->is_enabled)
		return 0;
	err_release(&mesh->unchecked);
	poller.lease = progress->lease;
	while (poller_next(&poller, err)) {
		_cleanup_err_ struct err failure = ERR_INIT;
		const bool has_failed = try_to_check(&check, &failure) < 0;

		if (failure.kind == ERR_INTERRUPTED)
			return err_move(err, &failure);
		if (!has_failed && (mesh->stale_servers.count == 0 || clock_monotonic_ms() >= noticed_ms))
			return 0;
		if (failure.kind != ERR_FORBIDDEN && !poller_is_last(&poller))
			continue;
		if (has_failed)
			err_copy(failure.kind == ERR_FAILED ? &mesh->failure : &mesh->unchecked, &failure);
		return 0;
	}
	return -1;
}
