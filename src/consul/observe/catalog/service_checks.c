/* This file finds the services that have no healthy instance, and the output of their checks. */
#include "consul/observe/inventory/client_access.h"

#include "consul/agent/http.h"
#include "consul/model/redact.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "util/format.h"
#include "util/json.h"

#define SERVICES_MAX ((size_t)8)

/*
 * Returns the name of the service if the check is a critical service check, and otherwise NULL. Maintenance checks are
 * ignored, because they are critical on purpose.
 */
static const char *failing_service(const cJSON *check)
{
	const char *id = json_string_at(check, "CheckID"), *name = json_string_at(check, "ServiceName");

	if (!id || str_is_empty(name) || str_starts_with(id, "_service_maintenance"))
		return NULL;
	return str_equal(json_string_at(check, "Status"), "critical") ? name : NULL;
}

/* Returns the JSON of a successful response, or NULL. */
static cJSON *answer_of(const struct agent_call *call)
{
	return call->http_status == 200 ? json_parse_or_null(buf_text(&call->answer), call->answer.len) : NULL;
}

static void take_outputs(const cJSON *checks, struct client_access *clients)
{
	JSON_FOR_EACH (check, checks)
		ARRAY_FOR_EACH (service, clients->unhealthy, clients->unhealthy_count)
			if (str_equal(failing_service(check), service->name) &&
			    !str_is_empty(json_string_at(check, "Output")))
				replace_string(&service->output, redact_quote(json_string_at(check, "Output")));
}

/*
 * Returns whether the instance has a critical check. Warnings are ignored, because such instances are still returned by
 * DNS.
 */
static bool is_critical(const cJSON *instance)
{
	return json_find(json_get(instance, "Checks"), "Status", "critical") != NULL;
}

static void take_instances(const struct agent_call *call, const char *name, struct client_access *clients)
{
	_cleanup_json_ cJSON *instances = answer_of(call);
	size_t count = 0;

	JSON_FOR_EACH (instance, instances) {
		if (!is_critical(instance))
			return;
		count++;
	}
	if (count > 0 && !call->is_filtered)
		*ARRAY_PUSH(clients->unhealthy, clients->unhealthy_count) =
		    (struct unhealthy_service){ .name = xstrdup(name), .instances = count };
}

/*
 * Reads the instances of the failing services, and the checks that are registered on the servers. The checks are read
 * from the servers' agents because the catalog may not have a check's latest output until the check's status changes.
 */
static int ask_services(struct kube_client *client, const struct access *access, struct cluster_state *state,
                        const cJSON *critical, int64_t deadline_ms, struct err *err)
{
	struct agent_call calls[SERVICES_MAX + DIAGNOSTICS_SERVERS_MAX] = { 0 }, *of_servers = calls + SERVICES_MAX;
	struct client_access *clients = &state->diagnostics.clients;
	_cleanup_strv_ struct strv names = STRV_INIT, paths = STRV_INIT;
	int status;

	JSON_FOR_EACH (check, critical)
		if (failing_service(check) && names.count <= SERVICES_MAX)
			strv_add_once(&names, failing_service(check));
	if (names.count > SERVICES_MAX)
		err_set(&clients->unhealthy_err, ERR_TOO_LARGE, "more than %zu services have a critical check",
		        SERVICES_MAX);
	for (size_t i = 0; i < names.count && i < SERVICES_MAX; i++) {
		strv_take(&paths, format_url("/v1/health/service/", names.items[i], ""));
		calls[i] = (struct agent_call){ .server = cluster_state_claimed_leader(state), .path = paths.items[i] };
	}
	for (size_t i = 0; paths.count > 0 && i < state->server_count && i < DIAGNOSTICS_SERVERS_MAX; i++)
		if (state->servers[i].view.self_known)
			of_servers[i] = (struct agent_call){ .server = &state->servers[i], .path = "/v1/agent/checks" };
	status = agent_call_all(client, access, calls, ARRAY_SIZE(calls), deadline_ms, err);
	for (size_t i = 0; i < paths.count; i++) {
		take_instances(&calls[i], names.items[i], clients);
		if (!err_is_set(&clients->unhealthy_err))
			err_move(&clients->unhealthy_err, &calls[i].err);
	}
	take_outputs(critical, clients);
	for (size_t i = 0; i < DIAGNOSTICS_SERVERS_MAX; i++) {
		_cleanup_json_ cJSON *checks = answer_of(&of_servers[i]);

		take_outputs(checks, clients);
	}
	agent_calls_release(calls, ARRAY_SIZE(calls));
	return status;
}

int client_access_ask_checks(struct kube_client *client, const struct access *access, struct cluster_state *state,
                             int64_t deadline_ms, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = { .server = cluster_state_claimed_leader(state),
		                                        .path = "/v1/health/state/critical" };
	struct err *unread = &state->diagnostics.clients.unhealthy_err;
	_cleanup_json_ cJSON *critical = NULL;

	if (!call.server)
		return 0;
	if (call.server->view.via != VIA_TUNNEL) {
		err_set(unread, ERR_FAILED, "this check needs port forwarding, but %s was queried through exec",
		        call.server->name);
		return 0;
	}
	if (agent_call_all(client, access, &call, 1, deadline_ms, err) < 0)
		return -1;
	if (agent_json(&call, "list the critical checks", "service:read and node:read", &critical, unread) < 0)
		return 0;
	return ask_services(client, access, state, critical, deadline_ms, err);
}
