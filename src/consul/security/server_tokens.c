#include "consul/security/server_tokens.h"

#include "consul/agent/http.h"
#include "consul/agent/pod_command.h"
#include "consul/model/labels.h"
#include "consul/run/state_annotations.h"
#include "kube/rest/resource.h"
#include "util/random.h"

/* The kubelet updates the files from a Secret within two minutes. */
#define SPREADS_MS ((int64_t)180 * 1000)

/* The pods of the earliest format have no file for the probe. */
static const char check_script[] =
    TOKEN_FILE_FUNCTION "has_token /consul/config/" MANIFEST_AGENT_FILE "\n"
                        "has_token /consul/config/" MANIFEST_AGENT_FILE "\n"
                        "[ ! -d /consul/acl ] || has_token /consul/acl/" MANIFEST_KEY_PROBE;

/* Annotating a pod makes the kubelet update its files sooner. If that fails, the update only takes longer. */
static int hurry(const struct acl_caller *caller, const struct cluster_state *state, struct err *err)
{
	_cleanup_free_ char *value = NULL;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (random_uuid(&value, err) < 0)
		return -1;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		_cleanup_free_ char *path = kube_object_path(KUBE_PODS, state->namespace_name, server->name);

		if (!server->has_pod)
			continue;
		if (lease_check(&caller->lease, err) < 0)
			return -1;
		if (state_annotation_set(caller->client, path, MANIFEST_ANNOTATION_HURRY, value,
		                         kube_deadline(caller->client, REQUEST_LEASED, caller->deadline_ms),
		                         &failure) < 0 &&
		    failure.kind == ERR_INTERRUPTED)
			return err_move(err, &failure);
		err_release(&failure);
	}
	return 0;
}

static int check_files(const struct acl_caller *caller, const struct server_tokens *tokens, bool *ret_are_new,
                       struct err *err)
{
	const char *const lines[] = { tokens->agent, tokens->recovery, tokens->probe };
	_cleanup_pod_command_ struct pod_command command = pod_script(caller->server, check_script, NULL);

	command.is_repeatable = true;
	command.purpose = "checking its token files";
	for (size_t i = 0; i < ARRAY_SIZE(lines); i++)
		buf_addf(&command.input, "%s\n", lines[i] ? lines[i] : "");
	if (pod_run(caller->client, &command, kube_deadline(caller->client, REQUEST_LEASED, caller->deadline_ms), err) <
	    0)
		return -1;
	*ret_are_new = command.exit_code == 0;
	if (*ret_are_new || command.exit_code == TOKEN_FILE_IS_OLD)
		return 0;
	return err_set(err, ERR_FAILED, "cannot read the token files in pod %s: %s", caller->server->name,
	               command.last_error);
}

static int await_files(const struct acl_caller *caller, const struct server_tokens *tokens,
                       const struct progress *progress, struct err *err)
{
	struct poller poller = acl_poller(caller, progress, SPREADS_MS);
	bool are_new = false;

	while (poller_next(&poller, err)) {
		if (check_files(caller, tokens, &are_new, err) < 0)
			return -1;
		if (are_new)
			return 0;
		if (poller_is_late(&poller))
			return err_set(err, ERR_TIMEOUT, "pod %s still has the old token files", caller->server->name);
	}
	return -1;
}

static int send_call(const struct acl_caller *caller, struct agent_call *call, struct err *err)
{
	return agent_call(caller->client, caller->server, caller->access, call,
	                  kube_deadline(caller->client, REQUEST_LEASED, caller->deadline_ms), err);
}

static int try_recovery_token(const struct acl_caller *caller, const char *token, bool is_new, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.path = "/v1/agent/self", .token = token);

	if (!token)
		return 0;
	if (send_call(caller, &call, err) < 0)
		return -1;
	if (call.http_status == (is_new ? 200 : 403))
		return 0;
	if (call.http_status != 200 && call.http_status != 403)
		return agent_refused(&call, caller->server, "check a recovery token", "agent:read", err);
	err_set(err, ERR_FAILED, "%s %s recovery token after a reload", caller->server->name,
	        is_new ? "refuses the new" : "accepts the old");
	return err_hint(err, "check whether the servers' own configuration sets acl.tokens, or whether a token was "
	                     "persisted with enable_token_persistence");
}

static int reload(const struct acl_caller *caller, const struct server_tokens *tokens, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_PUT, .path = "/v1/agent/reload");

	if (lease_check(&caller->lease, err) < 0)
		return -1;
	if (send_call(caller, &call, err) < 0)
		return -1;
	if (call.http_status != 200)
		return agent_refused(&call, caller->server, "reload", "agent:write", err);
	if (try_recovery_token(caller, tokens->recovery, true, err) < 0)
		return -1;
	return try_recovery_token(caller, tokens->old_recovery, false, err);
}

int server_tokens_load(const struct acl_caller *caller, const struct cluster_state *state,
                       const struct server_tokens *tokens, const struct progress *progress, struct err *err)
{
	struct acl_caller each = *caller;

	if (hurry(caller, state, err) < 0)
		return -1;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		each.server = server;
		if (!server_is_running(server)) {
			progress_notify(progress, "%s is not running, and reads its tokens when it starts",
			                server->name);
			continue;
		}
		if (await_files(&each, tokens, progress, err) < 0)
			return -1;
		if (reload(&each, tokens, err) < 0)
			return -1;
		progress_notify(progress, "%s has loaded its new tokens%s", server->name,
		                tokens->old_recovery ? ", and refuses the old recovery token" : "");
	}
	return 0;
}
