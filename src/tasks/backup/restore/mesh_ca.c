#include "tasks/backup/restore/mesh_ca.h"

#include <inttypes.h>

#include "consul/agent/http.h"
#include "consul/run/poller.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"

#define AGAIN_MS ((int64_t)1000)
/* Limits the wait for the CA. After a restore, the leader initializes the CA again, and an election may follow. */
#define SETTLE_MS ((int64_t)60 * 1000)

static int read_roots(const struct acl_caller *caller, cJSON **ret_json, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.path = "/v1/connect/ca/roots");
	const int64_t deadline_ms = kube_deadline(caller->client, REQUEST_VERDICT, caller->deadline_ms);

	if (agent_call(caller->client, caller->server, caller->access, &call, deadline_ms, err) < 0)
		return -1;
	return agent_json(&call, "list the roots of the mesh CA", NULL, ret_json, err);
}

static void add_gap(struct mesh_ca *mesh, const struct err *cause)
{
	gaps_add(&mesh->gaps, GAP_CERTIFICATES, "the mesh CA", cause, NULL);
}

int mesh_ca_read(const struct acl_caller *caller, const struct snapshot_credentials *saved, struct mesh_ca *ret_mesh,
                 struct err *err)
{
	_cleanup_json_ cJSON *roots = NULL;
	_cleanup_err_ struct err failure = ERR_INIT;
	const char *active;

	*ret_mesh = (struct mesh_ca){ .is_enabled = caller->server->view.self.has_mesh };
	if (!ret_mesh->is_enabled)
		return 0;
	if (read_roots(caller, &roots, &failure) < 0) {
		if (failure.kind == ERR_INTERRUPTED)
			return err_move(err, &failure);
		add_gap(ret_mesh, &failure);
		return 0;
	}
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
	gaps_release(&mesh->gaps);
	*mesh = (struct mesh_ca){ 0 };
}

/* ----------------------------------------------------------------------------------- after the restore */

struct mesh_check {
	const struct acl_caller *caller;
	const struct cluster_state *state;
	const struct progress *progress;
	struct mesh_ca *mesh;
};

static bool has_former_trust_domain(const struct agent_call *call)
{
	return call->http_status == 500 && strstr(buf_text(&call->answer), "different trust domain");
}

/*
 * Evaluates each server's response to the request for a test certificate. A server that does not respond is skipped,
 * because the command's final health verdict reports it.
 */
static int judge_responses(const struct mesh_check *check, struct agent_call *calls, struct err *err)
{
	const struct cluster_state *state = check->state;
	struct strv *stale = &check->mesh->stale_servers;
	size_t issued = 0;

	strv_release(stale);
	for (size_t i = 0; i < state->server_count; i++) {
		if (has_former_trust_domain(&calls[i]))
			strv_add(stale, state->servers[i].name);
		else if (calls[i].http_status == 200)
			issued++;
		else if (calls[i].http_status != 0)
			return agent_refused(&calls[i], calls[i].server, "issue a mesh certificate", "service:write",
			                     err);
	}
	if (issued == 0 && stale->count == 0)
		return err_set(err, ERR_UNAVAILABLE, "no server responded to the request for a certificate");
	if (stale->count == 0)
		progress_notify(check->progress, "mesh CA checked: %zu server%s issued a test certificate", issued,
		                PLURAL(issued));
	return 0;
}

/*
 * Requests a certificate from each server, which is the only way to see which CA an agent has cached. Each attempt uses
 * a new service name, because the agent responds from its cache if it has seen the name before.
 */
static int try_to_check(const struct mesh_check *check, struct err *err)
{
	const struct cluster_state *state = check->state;
	const struct acl_caller *caller = check->caller;
	_cleanup_free_ struct agent_call *calls = xcalloc(state->server_count + 1, sizeof(*calls));
	_cleanup_free_ char *path =
	    xasprintf("/v1/agent/connect/ca/leaf/kubectl-consul-check-%" PRId64, clock_wall_s());
	int status;

	for (size_t i = 0; i < state->server_count; i++)
		if (state->servers[i].view.self_known)
			calls[i] = (struct agent_call){ .server = &state->servers[i], .path = path };
	status = agent_call_all(caller->client, caller->access, calls, state->server_count,
	                        kube_deadline(caller->client, REQUEST_VERDICT, caller->deadline_ms), err);
	if (status == 0)
		status = judge_responses(check, calls, err);
	agent_calls_release(calls, state->server_count);
	return status;
}

int mesh_ca_check(const struct acl_caller *caller, const struct cluster_state *state, struct mesh_ca *mesh,
                  const struct progress *progress, struct err *err)
{
	struct poller poller = poller_on_client(caller->client, AGAIN_MS, clock_sooner(caller->deadline_ms, SETTLE_MS));
	struct mesh_check check = { .caller = caller, .state = state, .progress = progress, .mesh = mesh };

	if (!mesh->is_enabled)
		return 0;
	gaps_release(&mesh->gaps);
	poller.lease = progress->lease;
	while (poller_next(&poller, err)) {
		_cleanup_err_ struct err failure = ERR_INIT;
		const bool has_failed = try_to_check(&check, &failure) < 0;

		if (failure.kind == ERR_INTERRUPTED)
			return err_move(err, &failure);
		if (!has_failed)
			return 0;
		if (failure.kind != ERR_FORBIDDEN && !poller_is_last(&poller))
			continue;
		if (failure.kind == ERR_FAILED)
			err_copy(&mesh->failure, &failure);
		else
			add_gap(mesh, &failure);
		return 0;
	}
	return -1;
}
