/* This file performs the steps of the ACL setup. acl_next.c decides which step is next. */
#include "acl_setup.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "consul/agent/http.h"
#include "consul/agent/pod_command.h"
#include "consul/model/labels.h"
#include "consul/security/retired_secrets.h"
#include "consul/security/server_tokens.h"
#include "kube/objects/secret.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/random.h"
#include "util/str.h"

/*
 * One run resets the ACL bootstrap at most this many times. Retries are needed because the leader can change between
 * the reset and the bootstrap request.
 */
enum { RESETS_MAX = 3 };
/*
 * Saving a new management token fails with a conflict if another client changes the Secret at the same time. The token
 * must not be lost, so the plugin tries up to this many times.
 */
enum { KEEP_TRIES = 5 };

#define KEY_TOKEN "token"

struct acl_setup {
	struct kube_client *client;
	const struct cluster_state *state;
	struct access *access;
	struct progress progress;
	int64_t deadline_ms;

	const struct server *leader;
	cJSON *servers;     /* the Secret NAME-acl */
	char *name;         /* the name of the Secret NAME-acl-bootstrap */
	cJSON *secret;      /* the Secret NAME-acl-bootstrap */
	struct err missing; /* why NAME-acl-bootstrap could not be read */
	char *management;   /* the management token; secret, like `former` and `tokens` */
	char *former;       /* the token in the Secret, if Consul generated a different token */
	char *tokens[ACL_TOKENS];
	char *chosen_path; /* the API path of the token that Consul generated during the bootstrap */
	int64_t reset_index;
	int resets;
	bool *reset; /* points to the `reset` flag of acl_setup's caller; NULL if this run does not bootstrap */
	bool has_bootstrapped; /* one line has reported the whole setup */
	struct retired_check
	    retired; /* Read only before a token is created or copied, so a complete setup needs no request. */
	bool had_retired_files; /* The Secret NAME-acl had a revoked token, which a server may have loaded. */
	struct acl_state acls;
	int which; /* the policy or token that the current step applies to */
};

/* ---------------------------------------------------------------------------------------- Secrets */

typedef int decode_token_fn(const char *text, char **ret_token, struct err *err);

static int read_token(const cJSON *secret, const char *key, decode_token_fn *decode, char **ret_token, struct err *err)
{
	_cleanup_secret_ char *text = NULL;

	if (secret_text(secret, key, &text, err) < 0)
		return -1;
	return decode(text ? text : "", ret_token, err);
}

static int read_server_tokens(struct acl_setup *setup, struct err *err)
{
	const struct cluster_state *state = setup->state;
	_cleanup_free_ char *name = xasprintf("%s-acl", state->set.name);

	if (secret_read(setup->client, state->namespace_name, name, setup->deadline_ms, &setup->servers, err) < 0) {
		if (err->kind == ERR_NOT_FOUND)
			printed_hint(err, cluster_state_target(state), "create it again: kubectl consul deploy {set}");
		return -1;
	}
	if (read_token(setup->servers, MANIFEST_AGENT_FILE, acl_decode_agent, &setup->tokens[ACL_AGENT], err) < 0 ||
	    read_token(setup->servers, MANIFEST_KEY_PROBE, acl_decode_probe, &setup->tokens[ACL_PROBE], err) < 0)
		return err_wrap(err, "secret/%s", name);
	return 0;
}

/* Reads the Secret NAME-acl-bootstrap, replacing any copy that was read earlier. */
static int acl_read_secret(struct acl_setup *setup, struct err *err)
{
	json_free_secret(TAKE(setup->secret));
	return secret_read(setup->client, setup->state->namespace_name, setup->name, setup->deadline_ms, &setup->secret,
	                   err);
}

/*
 * Loads the management token. Uses the token that the user passed, or else reads the token from the Secret. If the
 * Secret does not exist or reading it is forbidden, the error is saved in setup->missing. That error is reported only
 * if a later step needs the token.
 */
static int read_management(struct acl_setup *setup, struct err *err)
{
	if (setup->access->given) {
		setup->acls.given = true;
		setup->management = xstrdup(setup->access->given);
		return 0;
	}
	if (acl_read_secret(setup, err) < 0) {
		if (err->kind != ERR_NOT_FOUND && err->kind != ERR_FORBIDDEN)
			return -1;
		err_move(&setup->missing, err);
		setup->acls.missing = true;
		return 0;
	}
	if (secret_text(setup->secret, KEY_TOKEN, &setup->management, err) < 0)
		return -1;
	if (!setup->management) {
		setup->acls.management = ACL_NO;
		setup->acls.revives = false;
		return 0;
	}
	return access_check_token(setup->management, err) < 0 ? err_wrap(err, "secret/%s", setup->name) : 0;
}

/* --------------------------------------------------------------------------------- revoked secrets */

static struct acl_caller caller_of(const struct acl_setup *setup)
{
	return (struct acl_caller){ setup->client, setup->leader, setup->access, setup->deadline_ms,
		                    setup->progress.lease };
}

/* Replaces *token, in the Secret too, if it was revoked. */
static int avoid_retired(struct acl_setup *setup, enum own_token kind, cJSON **secret, char **token, struct err *err)
{
	const struct acl_caller caller = caller_of(setup);
	const int replaced = retired_check_avoid(&setup->retired, &caller, kind, secret, token, err);

	setup->had_retired_files |= replaced > 0 && secret == &setup->servers;
	return replaced < 0 ? -1 : 0;
}

/* The servers also read the new tokens when they restart, so only an interruption is a failure. */
static int reload_retired_files(struct acl_setup *setup, struct err *err)
{
	_cleanup_secret_ char *recovery = own_token_read(OWN_RECOVERY, setup->servers);
	const struct server_tokens tokens = { setup->tokens[ACL_AGENT], setup->tokens[ACL_PROBE], recovery, NULL };
	const struct acl_caller caller = caller_of(setup);
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_free_ char *command = NULL;

	if (!setup->had_retired_files ||
	    server_tokens_load(&caller, setup->state, &tokens, &setup->progress, &failure) == 0)
		return 0;
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	command = printed_command(cluster_state_target(setup->state), "restart");
	progress_notify(&setup->progress, "Warning: a server may still accept a revoked recovery token: %s",
	                failure.message);
	progress_notify(&setup->progress, "To load the new tokens: %s", command);
	return 0;
}

/* ------------------------------------------------------------------------------- the recovery token */

static int add_agent_file(struct kube_client *client, cJSON **secret, int64_t deadline_ms, struct err *err)
{
	_cleanup_secret_ char *agent = own_token_read(OWN_SERVERS, *secret), *present = NULL;
	_cleanup_json_secret_ cJSON *texts = agent ? own_token_texts(OWN_SERVERS, *secret, agent) : NULL;
	const struct secret_change change = { MANIFEST_AGENT_FILE_1_11,
		                              cJSON_GetStringValue(json_get(texts, MANIFEST_AGENT_FILE_1_11)) };

	if (secret_text(*secret, MANIFEST_AGENT_FILE_1_11, &present, err) < 0)
		return -1;
	if (!change.text || str_equal(change.text, present))
		return 0;
	return secret_patch(client, MANIFEST_MANAGED_BY, secret, &change, 1, false, deadline_ms, err);
}

int acl_add_agent_file(struct kube_client *client, const char *namespace_name, const char *set_name,
                       int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s-acl", set_name);
	_cleanup_json_secret_ cJSON *secret = NULL;
	_cleanup_err_ struct err cause = ERR_INIT;

	if (secret_read(client, namespace_name, name, deadline_ms, &secret, &cause) < 0 ||
	    add_agent_file(client, &secret, deadline_ms, &cause) < 0)
		return cause.kind == ERR_INTERRUPTED ? err_move(err, &cause) : 0;
	return 0;
}

static int change_secret(struct acl_setup *setup, cJSON **secret, const struct secret_change *changes, size_t count,
                         struct err *err)
{
	if (lease_check(&setup->progress.lease, err) < 0)
		return -1;
	return secret_patch(setup->client, MANIFEST_MANAGED_BY, secret, changes, count, false, setup->deadline_ms, err);
}

/* Writes the recovery token to both of the servers' configuration files in the Secret NAME-acl. */
static int change_served(struct acl_setup *setup, const char *recovery, struct err *err)
{
	_cleanup_json_secret_ cJSON *texts = own_token_texts(OWN_RECOVERY, setup->servers, recovery);

	if (lease_check(&setup->progress.lease, err) < 0)
		return -1;
	return secret_patch_texts(setup->client, MANIFEST_MANAGED_BY, &setup->servers, texts, setup->deadline_ms, err);
}

static void drop_if_retired(const struct acl_setup *setup, char **token)
{
	if (retired_secrets_have(&setup->retired.list, *token))
		free_secret(TAKE(*token));
}

/*
 * Chooses the recovery token: the token in the servers' configuration, or else the saved token, or else a new token.
 * The token is saved before it is added to the servers' configuration, so that the next run uses the same token after
 * an interruption.
 */
static int read_and_store(struct acl_setup *setup, struct err *err)
{
	_cleanup_secret_ char *served = own_token_read(OWN_RECOVERY, setup->servers);
	_cleanup_secret_ char *kept = own_token_read_key(setup->secret, MANIFEST_KEY_RECOVERY);
	const struct acl_caller caller = caller_of(setup);
	bool is_new;

	if (!str_equal(served, kept) && retired_check_read(&setup->retired, &caller, err) < 0)
		return -1;
	setup->had_retired_files |= retired_secrets_have(&setup->retired.list, served);
	drop_if_retired(setup, &served);
	drop_if_retired(setup, &kept);
	is_new = !served;
	if (is_new)
		served = xstrdup_null(kept);
	if (!served && random_uuid(&served, err) < 0)
		return -1;
	if (!str_equal(kept, served) &&
	    change_secret(setup, &setup->secret, &(struct secret_change){ MANIFEST_KEY_RECOVERY, served }, 1, err) < 0)
		return -1;
	if (is_new && change_served(setup, served, err) < 0)
		return -1;
	if (is_new)
		progress_notify(
		    &setup->progress,
		    "recovery token created and stored in secret/%s; each server loads it at its next start",
		    setup->name);
	access_take_recovery(setup->access, TAKE(served));
	return 0;
}

/*
 * Writes the same recovery token to the Secrets NAME-acl and NAME-acl-bootstrap, and stores it in setup->access.
 * Creates the token if the cluster has none. Does nothing if NAME-acl-bootstrap cannot be read. Fails only if it is
 * interrupted. Other failures are reported as progress messages.
 */
static int acl_store_recovery(struct acl_setup *setup, struct err *err)
{
	_cleanup_err_ struct err cause = ERR_INIT;

	if (!setup->secret && acl_read_secret(setup, &cause) < 0)
		return cause.kind == ERR_INTERRUPTED ? err_move(err, &cause) : 0;
	if (read_and_store(setup, &cause) == 0)
		return 0;
	if (cause.kind == ERR_INTERRUPTED)
		return err_move(err, &cause);
	progress_notify(&setup->progress, "could not store the recovery token: %s", cause.message);
	return 0;
}

/* ----------------------------------------------------------------------------------------- the leader */

/*
 * Returns the server with this address, or NULL. The address is a JSON string, such as "10.244.0.7:8300", including the
 * quotes.
 */
static const struct server *server_at(const struct cluster_state *state, const char *address)
{
	_cleanup_free_ char *plain = xstrndup(address + (*address == '"'), strcspn(address + (*address == '"'), "\""));

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->has_pod && server_has_address(server, plain))
			return server;
	return NULL;
}

/*
 * Sets setup->leader to the leader that this server reports. Sets it to NULL if there is no leader, or if the leader is
 * not one of the observed pods. The request needs no token.
 */
static int ask_leader(struct acl_setup *setup, const struct server *server, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_GET, .path = "/v1/status/leader", .token = "");

	if (agent_call(setup->client, server, setup->access, &call, setup->deadline_ms, err) < 0)
		return -1;
	if (call.http_status >= 500)
		return agent_refused(&call, server, "report the leader", "to be valid", err);
	setup->leader = call.http_status == 200 ? server_at(setup->state, buf_text(&call.answer)) : NULL;
	return 0;
}

/*
 * Finds the leader. The ACL setup sends all requests to the leader, because resetting the ACL bootstrap requires
 * writing a file on that server.
 */
static int find_leader(struct acl_setup *setup, struct err *err)
{
	const struct cluster_state *state = setup->state;
	_cleanup_err_ struct err cause = ERR_INIT;

	setup->leader = NULL;
	for (size_t i = 0; i < state->server_count && !setup->leader; i++) {
		if (!state->servers[i].has_pod || !state->servers[i].container)
			continue;
		err_release(&cause);
		if (ask_leader(setup, &state->servers[i], &cause) < 0 &&
		    (cause.kind == ERR_INTERRUPTED || cause.kind == ERR_FORBIDDEN || cause.kind == ERR_TIMEOUT))
			return err_move(err, &cause);
	}
	if (setup->leader)
		return 0;
	return err_set(err, ERR_UNAVAILABLE, "ACLs cannot be set up: %s",
	               err_is_set(&cause) ? cause.message : "the servers have no leader yet");
}

static int refused(const struct acl_setup *setup, const struct agent_call *call, enum acl_response word,
                   const char *what, struct err *err)
{
	const char *name = setup->leader->name;
	_cleanup_free_ char *words = agent_message(call);

	if (word == ACL_RESPONSE_OFF)
		return err_set(err, ERR_UNAVAILABLE, "ACLs are not enabled on %s yet", name);
	if (word == ACL_RESPONSE_NOT_YET)
		return err_set(err, ERR_UNAVAILABLE, "Consul on %s cannot %s yet: %s", name, what, words);
	if (word == ACL_RESPONSE_TOO_OLD)
		return err_set(err, ERR_FAILED, "Consul on %s cannot %s: that needs Consul 1.4 or newer", name, what);
	return agent_refused(call, setup->leader, what, "acl:write", err);
}

/*
 * Sends call to the leader, using the management token unless call has its own token. The caller sets *word to one kind
 * of error response that should count as success, or to ACL_RESPONSE_FINE if there is none. On return, *word is the
 * kind of response that Consul gave. `what` describes the request in error messages, for example "list ACL policies".
 */
static int ask(struct acl_setup *setup, struct agent_call *call, const char *what, enum acl_response *word,
               struct err *err)
{
	enum acl_response allowed = *word;

	if (!call->token)
		call->token = setup->management;
	if (agent_call(setup->client, setup->leader, setup->access, call, setup->deadline_ms, err) < 0)
		return -1;
	*word = acl_read(call->http_status, buf_text(&call->answer), &setup->reset_index);
	return *word == ACL_RESPONSE_FINE || *word == allowed ? 0 : refused(setup, call, *word, what, err);
}

/* Like ask, but for a request that changes something. The request is sent only while the Lease is held. */
static int write_acl(struct acl_setup *setup, struct agent_call *call, const char *what, enum acl_response *word,
                     struct err *err)
{
	return lease_check(&setup->progress.lease, err) < 0 ? -1 : ask(setup, call, what, word, err);
}

/* Checks whether Consul knows the token. If token is NULL, checks the management token. */
static int ask_known(struct acl_setup *setup, const char *token, const char *what, enum acl_known *ret_known,
                     struct err *err)
{
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_GET, .path = "/v1/acl/token/self", .token = token);
	enum acl_response word = ACL_RESPONSE_UNKNOWN_TOKEN;

	if (ask(setup, &call, what, &word, err) < 0)
		return -1;
	*ret_known = word == ACL_RESPONSE_FINE ? ACL_YES : ACL_NO;
	return 0;
}

/* Creates a policy or token, unless it exists. */
static int put(struct acl_setup *setup, const char *path, const char *body, const char *what, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_PUT, .path = path, .body = body);
	enum acl_response word = ACL_RESPONSE_TAKEN;

	return write_acl(setup, &call, what, &word, err);
}

/* ---------------------------------------------------------------------------------- the management token */

static int ask_management(struct acl_setup *setup, struct err *err)
{
	return ask_known(setup, NULL, "read the management token", &setup->acls.management, err);
}

/*
 * Gives the token that the bootstrap has returned the plugin's description, by which a later reset or rotation finds
 * it. The token works without it, so only an interruption is a failure.
 */
static int describe_bootstrap_token(struct acl_setup *setup, struct err *err)
{
	_cleanup_secret_ char *body = acl_management_body(setup->management);
	_cleanup_err_ struct err failure = ERR_INIT;

	if (put(setup, setup->chosen_path, body, "describe the management token", &failure) == 0)
		return 0;
	return failure.kind == ERR_INTERRUPTED ? err_move(err, &failure) : 0;
}

static void notify_bootstrapped(struct acl_setup *setup)
{
	setup->has_bootstrapped = true;
	progress_notify(&setup->progress, "ACLs bootstrapped; the management token is in secret/%s", setup->name);
}

static int take_bootstrap(struct acl_setup *setup, const struct agent_call *call, struct err *err)
{
	char *token = NULL;

	if (acl_decode_bootstrap(buf_text(&call->answer), call->answer.len, &token, &setup->chosen_path, err) < 0)
		return err_wrap(err, "Consul on %s", setup->leader->name);
	setup->acls.unkept = !str_equal(token, setup->management);
	setup->acls.management = ACL_YES;
	setup->former = setup->management;
	setup->management = token;
	if (setup->acls.unkept)
		return 0;
	notify_bootstrapped(setup);
	return describe_bootstrap_token(setup, err);
}

/*
 * Returns true if the failed bootstrap request might have created a token that the plugin never received. The errors
 * "No cluster leader" and "legacy mode" mean that no token was created.
 */
static bool is_lost(const struct agent_call *call)
{
	const char *text = buf_text(&call->answer);

	if (call->http_status == 0 || call->is_in_doubt)
		return true;
	return call->http_status >= 500 && !strstr(text, "No cluster leader") && !strstr(text, "legacy mode");
}

/*
 * Bootstraps ACLs. The request asks Consul to use the token from the Secret NAME-acl-bootstrap as the management token.
 * Before version 1.15, Consul ignores the requested token and generates a different one.
 */
static int bootstrap(struct acl_setup *setup, struct err *err)
{
	struct secret_change same = { KEY_TOKEN, "" };
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_PUT, .path = "/v1/acl/bootstrap", .token = "");
	enum acl_response word = ACL_RESPONSE_BOOTSTRAPPED;
	_cleanup_secret_ char *body = NULL;

	if (setup->management && avoid_retired(setup, OWN_MANAGEMENT, &setup->secret, &setup->management, err) < 0)
		return -1;
	if (setup->management)
		same.text = setup->management;
	/*
	 * First test with a dry run that the Secret can be written. Otherwise, a token that Consul generates could not
	 * be saved, and would be lost.
	 */
	if (secret_patch(setup->client, MANIFEST_MANAGED_BY, &setup->secret, &same, 1, true, setup->deadline_ms, err) <
	        0 ||
	    lease_check(&setup->progress.lease, err) < 0)
		return -1;
	if (setup->management)
		body = json_text_take(json_object("BootstrapSecret", json_string(setup->management), NULL));
	call.body = body;
	if (ask(setup, &call, "bootstrap ACLs", &word, err) < 0) {
		*setup->reset |= is_lost(&call);
		return -1;
	}
	if (word == ACL_RESPONSE_BOOTSTRAPPED && call.is_in_doubt) {
		*setup->reset = true;
		return err_set(err, ERR_UNAVAILABLE, "the response of %s to the ACL bootstrap was lost",
		               setup->leader->name);
	}
	setup->acls.bootstrapped = word == ACL_RESPONSE_BOOTSTRAPPED;
	return word == ACL_RESPONSE_FINE ? take_bootstrap(setup, &call, err) : 0;
}

static int write_reset_file(const struct acl_caller *caller, int64_t index, struct err *err)
{
	const char *directory = caller->server->view.self.data_dir;
	_cleanup_free_ char *text = xasprintf("%" PRId64, index);
	_cleanup_pod_command_ struct pod_command command =
	    pod_program(caller->server, "/bin/sh", "-c", "printf %s \"$1\" >\"$2/acl-bootstrap-reset\"", "sh", text,
	                directory ? directory : "/consul/data", NULL);

	if (pod_run(caller->client, &command, caller->deadline_ms, err) < 0)
		return -1;
	if (command.exit_code != 0)
		return err_set(err, ERR_FAILED, "exit code %d: %s", command.exit_code, buf_text(&command.error_output));
	return 0;
}

static int reset_bootstrap(struct acl_setup *setup, struct err *err)
{
	if (setup->resets == RESETS_MAX)
		return err_set(err, ERR_UNAVAILABLE,
		               "ACLs are still not bootstrapped after %d resets, because the leader keeps changing",
		               RESETS_MAX);
	if ((setup->resets++ > 0 && find_leader(setup, err) < 0) || lease_check(&setup->progress.lease, err) < 0)
		return -1;
	if (write_reset_file(&(struct acl_caller){ .client = setup->client,
	                                           .server = setup->leader,
	                                           .deadline_ms = setup->deadline_ms },
	                     setup->reset_index, err) < 0)
		return err_wrap(err, "cannot reset the ACL bootstrap in pod %s", setup->leader->name);
	progress_notify(&setup->progress,
	                "The ACL bootstrap was reset on the leader %s, because the management token was lost",
	                setup->leader->name);
	setup->acls.bootstrapped = false;
	return 0;
}

/*
 * Creates the Secret's token in Consul, because a rendered manifest or a user might have a copy of that token. Then
 * deletes the token that Consul generated.
 *
 * If the Secret's token cannot be created, there are two cases:
 *  - If the run may reset the bootstrap and Consul did not respond with "Invalid Token", the function fails so that the
 *    setup can be retried. Consul gives that response if the token is not a UUID, for example.
 *  - Otherwise it succeeds, and the next step saves the generated token in the Secret, so that it is not lost.
 */
static int recreate_token(struct acl_setup *setup, struct err *err)
{
	_cleanup_secret_ char *body = acl_management_body(setup->former);
	_cleanup_agent_call_ struct agent_call add =
	    AGENT_CALL(.method = KUBE_PUT, .path = "/v1/acl/token", .body = body);
	_cleanup_agent_call_ struct agent_call drop = AGENT_CALL(.method = KUBE_DELETE, .path = setup->chosen_path);
	_cleanup_err_ struct err failure = ERR_INIT;
	enum acl_response word = ACL_RESPONSE_TAKEN;

	if (write_acl(setup, &add, "create the management token", &word, &failure) < 0) {
		if (setup->acls.may_reset && !strstr(buf_text(&add.answer), "Invalid Token"))
			return err_move(err, &failure);
		progress_notify(&setup->progress,
		                "the token in secret/%s could not be recreated in Consul, so the Secret will be "
		                "updated with a different token: %s",
		                setup->name, failure.message);
		setup->acls.revives = false;
		return 0;
	}
	free_secret(setup->management);
	setup->management = TAKE(setup->former);
	setup->acls.unkept = false;
	notify_bootstrapped(setup);
	word = ACL_RESPONSE_UNKNOWN_TOKEN;
	if (write_acl(setup, &drop, "delete an ACL token", &word, &failure) == 0)
		return 0;
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	progress_notify(&setup->progress,
	                "could not delete the extra management token that the ACL bootstrap created; it is not needed, "
	                "and may still be valid: %s",
	                failure.message);
	return 0;
}

/* Saves the management token to its Secret. The Lease is not checked, because the token would otherwise be lost. */
static int store(struct acl_setup *setup, struct err *err)
{
	const struct secret_change change = { KEY_TOKEN, setup->management };
	_cleanup_free_ char *command = printed_command(cluster_state_target(setup->state), "deploy --reset-acls");
	int status;

	for (int tries = 1;; tries++) {
		status = secret_patch(setup->client, MANIFEST_MANAGED_BY, &setup->secret, &change, 1, false,
		                      setup->deadline_ms, err);
		if (status == 0 || err->kind != ERR_CONFLICT || tries == KEEP_TRIES)
			break;
		err_release(err);
		status = acl_read_secret(setup, err);
		if (status < 0)
			break;
	}
	if (status < 0)
		return err_hint(err, "Consul's new management token could not be saved; create another one: %s",
		                command);
	setup->acls.unkept = false;
	notify_bootstrapped(setup);
	return describe_bootstrap_token(setup, err);
}

/* ------------------------------------------------------------------------------- policies and tokens */

static int ask_policies(struct acl_setup *setup, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_GET, .path = "/v1/acl/policies");
	enum acl_response word = ACL_RESPONSE_FINE;

	if (ask(setup, &call, "list ACL policies", &word, err) < 0 ||
	    acl_decode_policies(buf_text(&call.answer), call.answer.len, setup->acls.policy, err) < 0)
		return -1;
	setup->acls.policies_asked = true;
	return 0;
}

static int add_policy(struct acl_setup *setup, struct err *err)
{
	_cleanup_free_ char *body = acl_policy_body(setup->which);

	if (put(setup, "/v1/acl/policy", body, "create an ACL policy", err) < 0)
		return -1;
	setup->acls.policy[setup->which] = true;
	if (!setup->has_bootstrapped)
		progress_notify(&setup->progress, "ACL policy %s created", acl_policy_name(setup->which));
	return 0;
}

/*
 * Updates the policy if it still has the rules of an earlier release. Does nothing if the policy does not exist, or if
 * the token in setup->management has no permission to read it.
 */
static int update_policy(struct acl_setup *setup, int which, struct err *err)
{
	_cleanup_free_ char *by_name = xasprintf("/v1/acl/policy/name/%s", acl_policy_name(which));
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_GET, .path = by_name, .token = setup->management);
	_cleanup_free_ char *path = NULL, *body = NULL;

	if (agent_call(setup->client, setup->leader, setup->access, &call, setup->deadline_ms, err) < 0)
		return -1;
	if (call.http_status == 200)
		body = acl_policy_update(which, buf_text(&call.answer), call.answer.len, &path);
	if (!body)
		return 0;
	if (put(setup, path, body, "update an ACL policy", err) < 0)
		return -1;
	progress_notify(&setup->progress, "ACL policy %s updated", acl_policy_name(which));
	return 0;
}

/* The servers also work with the former rules, so this function fails only when interrupted. */
static int migrate_client_rules(struct acl_setup *setup, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!setup->management || update_policy(setup, ACL_CLIENT, &failure) == 0)
		return 0;
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	progress_notify(&setup->progress,
	                "could not check or update ACL policy %s, so it may still have the rules from an "
	                "earlier release of the plugin: %s",
	                acl_policy_name(ACL_CLIENT), failure.message);
	return 0;
}

static int ask_token(struct acl_setup *setup, struct err *err)
{
	return ask_known(setup, setup->tokens[setup->which], "read an ACL token", &setup->acls.token[setup->which],
	                 err);
}

static int add_token(struct acl_setup *setup, struct err *err)
{
	const enum own_token kind = setup->which == ACL_PROBE ? OWN_PROBE : OWN_SERVERS;
	_cleanup_secret_ char *body = NULL;

	if (avoid_retired(setup, kind, &setup->servers, &setup->tokens[setup->which], err) < 0)
		return -1;
	body = acl_token_body(setup->which, setup->tokens[setup->which]);
	if (put(setup, "/v1/acl/token", body, "create an ACL token", err) < 0)
		return -1;
	setup->acls.token[setup->which] = ACL_YES;
	if (!setup->has_bootstrapped)
		progress_notify(&setup->progress, "ACL token created, with policy %s", acl_policy_name(setup->which));
	return 0;
}

/* --------------------------------------------------------------------------------------------- errors */

static int lost(struct acl_setup *setup, struct err *err)
{
	_cleanup_free_ char *command = printed_command(cluster_state_target(setup->state), "deploy --reset-acls");

	err_set(err, ERR_REFUSED, "ACLs are already bootstrapped, but Consul does not know the token in secret/%s",
	        setup->name);
	return err_hint(err,
	                "if you have a management token, pass it with --token-file, or write it to that Secret under "
	                "the key \"" KEY_TOKEN
	                "\"; if it is lost, create a new one (other tokens and policies are kept): %s",
	                command);
}

static int missing(struct acl_setup *setup, struct err *err)
{
	_cleanup_free_ char *command = printed_command(cluster_state_target(setup->state), "deploy --reset-acls");
	bool is_gone = setup->missing.kind == ERR_NOT_FOUND;

	err_move(err, &setup->missing);
	err_wrap(
	    err,
	    "Consul does not recognize the servers' ACL tokens, and a management token is required to create them");
	if (!is_gone)
		return -1;
	return err_hint(err, "pass your management token with --token-file; if it is lost, create a new one: %s",
	                command);
}

static int not_given(struct acl_setup *setup, struct err *err)
{
	return err_set(err, ERR_FORBIDDEN, "Consul on %s does not know the ACL token that you passed",
	               setup->leader->name);
}

/* ------------------------------------------------------------------------------------------------ all */

static int (*const steps[])(struct acl_setup *setup, struct err *err) = {
	[ACL_STEP_ASK_MANAGEMENT] = ask_management,
	[ACL_STEP_BOOTSTRAP] = bootstrap,
	[ACL_STEP_RESET] = reset_bootstrap,
	[ACL_STEP_RECREATE_TOKEN] = recreate_token,
	[ACL_STEP_STORE] = store,
	[ACL_STEP_ASK_POLICIES] = ask_policies,
	[ACL_STEP_ADD_POLICY] = add_policy,
	[ACL_STEP_ASK_TOKEN] = ask_token,
	[ACL_STEP_ADD_TOKEN] = add_token,
	[ACL_STEP_MISSING] = missing,
	[ACL_STEP_LOST] = lost,
	[ACL_STEP_NOT_GIVEN] = not_given,
};

static void setup_release(struct acl_setup *setup)
{
	for (int i = 0; i < ACL_TOKENS; i++)
		free_secret(setup->tokens[i]);
	free_secret(setup->management);
	free_secret(setup->former);
	free(setup->chosen_path);
	json_free_secret(setup->servers);
	json_free_secret(setup->secret);
	err_release(&setup->missing);
	retired_check_release(&setup->retired);
	free(setup->name);
}

static struct acl_setup setup_of(struct kube_client *client, const struct cluster_state *state, struct access *access,
                                 const struct progress *progress, int64_t deadline_ms)
{
	return (struct acl_setup){
		.client = client,
		.state = state,
		.access = access,
		.progress = *progress,
		.retired = { .state = state, .progress = progress },
		.deadline_ms = deadline_ms,
		.name = xasprintf("%s-acl-bootstrap", state->set.name),
	};
}

int acl_setup(struct kube_client *client, const struct cluster_state *state, struct access *access, bool *reset,
              const struct progress *progress, int64_t deadline_ms, struct err *err)
{
	_cleanup_(setup_release) struct acl_setup setup = setup_of(client, state, access, progress, deadline_ms);
	struct acl_step step;

	setup.reset = reset;
	setup.acls.may_reset = *reset;
	setup.acls.revives = true;
	if (read_server_tokens(&setup, err) < 0 || read_management(&setup, err) < 0 || find_leader(&setup, err) < 0)
		return -1;
	while ((step = acl_next(&setup.acls)).kind != ACL_STEP_DONE) {
		setup.which = step.which;
		if (steps[step.kind](&setup, err) < 0)
			return -1;
	}
	if (acl_store_recovery(&setup, err) < 0 || migrate_client_rules(&setup, err) < 0)
		return -1;
	if (!setup.access->given && setup.management)
		access_take(setup.access, TAKE(setup.management));
	return reload_retired_files(&setup, err);
}

int acl_restore(struct kube_client *client, const struct cluster_state *state, struct access *access,
                const struct progress *progress, int64_t deadline_ms, struct err *err)
{
	bool reset = true;

	return acl_setup(client, state, access, &reset, progress, deadline_ms, err);
}

/* ------------------------------------------------------------------------------------------- clients */

static int create_client(struct acl_setup *setup, const struct acl_client *client, struct err *err)
{
	const enum own_token kind = setup->which == ACL_CLIENT ? OWN_AGENT : OWN_DATAPLANE;
	_cleanup_free_ char *policy = acl_policy_body(setup->which);
	_cleanup_secret_ char *body = NULL;

	if (setup->acls.missing) {
		err_move(err, &setup->missing);
		err_wrap(err, "creating an ACL token for clients needs a management token");
		return err_hint(err, "pass your management token with --token-file");
	}
	if (!client->is_new && avoid_retired(setup, kind, client->secret, client->token, err) < 0)
		return -1;
	body = acl_token_body(setup->which, *client->token);
	if (put(setup, "/v1/acl/policy", policy, "create an ACL policy", err) < 0 ||
	    put(setup, "/v1/acl/token", body, "create an ACL token", err) < 0)
		return -1;
	progress_notify(&setup->progress, "ACL token created, with policy %s", acl_policy_name(setup->which));
	return 0;
}

int acl_add_client(struct kube_client *client, const struct cluster_state *state, struct access *access,
                   const struct acl_client *added, const struct progress *progress, int64_t deadline_ms,
                   struct err *err)
{
	_cleanup_(setup_release) struct acl_setup setup = setup_of(client, state, access, progress, deadline_ms);
	enum acl_known known = ACL_NOT_ASKED;

	setup.which = added->which;
	if (read_management(&setup, err) < 0 || find_leader(&setup, err) < 0 ||
	    ask_known(&setup, *added->token, "read an ACL token", &known, err) < 0 ||
	    (known == ACL_NO && create_client(&setup, added, err) < 0))
		return -1;
	return migrate_client_rules(&setup, err);
}
