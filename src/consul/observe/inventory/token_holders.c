#include "consul/observe/inventory/token_holders.h"

#include "consul/agent/acl_anonymous.h"
#include "consul/model/inventory/client_secrets.h"
#include "consul/model/labels.h"
#include "consul/model/tokens/record.h"
#include "kube/objects/pod_sources.h"
#include "kube/objects/secret.h"
#include "kube/rest/resource.h"
#include "util/json_stream.h"

/* If this many workloads have really lost a token, the cause is not a rollout, and no further pods are read again. */
enum { CONFIRMED_MAX = 8 };

/* Holds a token that is stored in a Secret created by the `client` command. */
struct stored_token {
	char *secret;
	struct lost_secret holder;
};

struct holders_check {
	struct kube_client *client;
	const struct access *access;
	const struct server *server;
	int64_t deadline_ms;
	struct login_tokens *logins;
	struct stored_token *stored;
	size_t stored_count;
	struct str_index listed_secrets;
	cJSON *record, *recorded_tokens;
	struct json_index record_index;
};

static void holders_check_release(struct holders_check *check)
{
	ARRAY_FOR_EACH (token, check->stored, check->stored_count) {
		free_secret(token->secret);
		free(token->holder.place);
		free(token->holder.command);
	}
	free(check->stored);
	str_index_release(&check->listed_secrets);
	json_index_release(&check->record_index);
	cJSON_Delete(check->record);
	cJSON_Delete(check->recorded_tokens);
}

/* --------------------------------------------------------------------------------------------- Secrets */

static const char *token_key(const cJSON *secret)
{
	if (json_at(secret, "data|" MANIFEST_AGENT_FILE))
		return MANIFEST_AGENT_FILE;
	return json_at(secret, "data.CONSUL_HTTP_TOKEN") ? "CONSUL_HTTP_TOKEN" : MANIFEST_KEY_TOKEN;
}

char *token_holders_secret_token(const cJSON *secret)
{
	const char *key = token_key(secret), *token;
	_cleanup_err_ struct err unusable = ERR_INIT;
	_cleanup_json_secret_ cJSON *config = NULL;
	_cleanup_secret_ char *text = NULL;

	if (secret_text(secret, key, &text, &unusable) < 0 || !text)
		return NULL;
	token = text;
	if (str_equal(key, MANIFEST_AGENT_FILE)) {
		config = json_parse_or_null(text, strlen(text));
		token = json_string_at(config, "acl.tokens.agent");
	}
	return !str_is_empty(token) && access_check_token(token, &unusable) == 0 ? xstrdup(token) : NULL;
}

static void add_stored(struct holders_check *check, const cJSON *secret, const char *command)
{
	char *token = token_holders_secret_token(secret);

	if (token)
		*ARRAY_PUSH(check->stored, check->stored_count) = (struct stored_token){
			.secret = token,
			.holder = { .place = client_secret_text(secret),
			            .command = xstrdup(command),
			            .written_at = kube_key_written_at(secret, token_key(secret)) },
		};
}

static bool is_in_use(const struct cluster_state *state, const char *secret_name)
{
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		if (str_equal(workload->namespace_name, state->namespace_name) &&
		    str_equal(workload->credentials.token.source.name, secret_name))
			return true;
	return false;
}

/*
 * Reads the token from the Secret NAME-agent or NAME-dataplane. kind is "agent" or "dataplane". A missing Secret is
 * ignored here, because it keeps pods from starting and is reported by another finding.
 */
static int read_own_secret(struct holders_check *check, const struct cluster_state *state, const char *kind,
                           struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s-%s", state->set.name, kind), *words = xasprintf("client %s", kind);
	_cleanup_free_ char *command = printed_command(cluster_state_target(state), words);
	_cleanup_json_secret_ cJSON *secret = NULL;

	if (!is_in_use(state, name))
		return 0;
	if (secret_read(check->client, state->namespace_name, name, check->deadline_ms, &secret, err) < 0) {
		if (err->kind != ERR_NOT_FOUND)
			return -1;
		err_release(err);
	}
	if (manifest_is_ours(secret))
		add_stored(check, secret, command);
	return 0;
}

static int read_record(struct holders_check *check, const struct cluster_state *state, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s" CLIENTS_SUFFIX, state->set.name);
	_cleanup_free_ char *path = kube_object_path(KUBE_CONFIGMAPS, state->namespace_name, name);
	_cleanup_json_ cJSON *config_map = NULL;

	if (kube_client_get(check->client, path, check->deadline_ms, &config_map, err) < 0 &&
	    err->kind != ERR_NOT_FOUND)
		return -1;
	err_release(err);
	if (!manifest_is_ours(config_map) || !json_get(config_map, "data"))
		return 0;
	check->record = cJSON_Duplicate(json_get(config_map, "data"), true);
	check->record_index = json_index_of(check->record);
	check->recorded_tokens = cJSON_CreateArray();
	return 0;
}

/* ---------------------------------------------------------------------------------------------- Consul */

static void take_recorded_token(struct holders_check *check, const cJSON *json)
{
	const char *accessor = json_string_at(json, "AccessorID");
	_cleanup_free_ char *client = client_key_described(json_string_at(json, "Description"));
	cJSON *copy;

	if (!check->record || (!client && !json_index_get(&check->record_index, accessor)))
		return;
	copy = cJSON_Duplicate(json, true);
	json_free_secret(cJSON_DetachItemFromObjectCaseSensitive(copy, "SecretID"));
	cJSON_AddItemToArray(check->recorded_tokens, copy);
}

static int take_token(void *context, const cJSON *json, struct err *err)
{
	struct holders_check *check = context;
	const char *secret = json_string_at(json, "SecretID");

	if (secret && check->stored_count > 0 && str_is_empty(json_string_at(json, "AuthMethod")))
		str_index_set(&check->listed_secrets, secret, 0);
	take_recorded_token(check, json);
	login_tokens_take(check->logins, json);
	if (check->logins->count > CATALOG_MAX)
		return err_set(err, ERR_TOO_LARGE, "there are more than %d login tokens", CATALOG_MAX);
	return 0;
}

static int list_tokens(struct holders_check *check, struct err *err)
{
	_cleanup_(json_stream_release) struct json_stream stream =
	    JSON_STREAM(.take_item = take_token, .context = check);
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.path = "/v1/acl/tokens", .sink = json_stream_feed, .sink_context = &stream);

	if (agent_call(check->client, check->server, check->access, &call, check->deadline_ms, err) < 0)
		return -1;
	if (call.http_status != 200)
		return agent_refused(&call, check->server, "list the ACL tokens", "acl = \"read\"", err);
	return json_stream_finish(&stream, err);
}

/*
 * Checks whether Consul knows the stored tokens that were not found in its token list. Tokens are matched by secret ID,
 * and the list hides the secret IDs unless the caller has acl:write. A token that was not found may therefore still
 * exist, so this function sends a request with each such token.
 */
static int confirm_unlisted(struct holders_check *check, struct token_holders *holders, struct err *err)
{
	ARRAY_FOR_EACH (token, check->stored, check->stored_count) {
		_cleanup_agent_call_ struct agent_call call =
		    AGENT_CALL(.path = "/v1/acl/token/self", .token = token->secret);

		if (str_index_find(&check->listed_secrets, token->secret, NULL))
			continue;
		if (agent_call(check->client, check->server, check->access, &call, check->deadline_ms, err) < 0)
			return -1;
		if (call.http_status == 200)
			continue;
		if (call.http_status != 403 || !strstr(buf_text(&call.answer), "ACL not found"))
			return agent_refused(&call, check->server, "look up the token of a client", "acl = \"read\"",
			                     err);
		*ARRAY_PUSH(holders->lost_secrets, holders->lost_secret_count) = token->holder;
		token->holder = (struct lost_secret){ 0 };
	}
	return 0;
}

/* -------------------------------------------------------------------------------------------- the step */

static bool has_logins(const struct inventory *inventory)
{
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (workload->credentials.token.kind == CREDENTIAL_LOGIN && workload->pod_count > 0)
			return true;
	return false;
}

/* Keeps the first failure as the reason why something was not checked. Fails only for an interruption. */
static int note_failure(struct token_holders *holders, struct err *err)
{
	if (err->kind == ERR_INTERRUPTED)
		return -1;
	if (!err_is_set(&holders->err))
		err_copy(&holders->err, err);
	err_release(err);
	return 0;
}

/*
 * Reads the pods again that seem to have no token. A pod logs out when it stops, which may have happened between the
 * list of pods and the list of tokens. Returns 1 at the first pod that still runs, and 0 if there is none.
 */
static int confirm_pods(const struct holders_check *check, struct inventory_workload *workload, int64_t now_s,
                        struct err *err)
{
	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count) {
		_cleanup_(kube_pod_release) struct kube_pod current = KUBE_POD_INIT;
		_cleanup_json_secret_ cJSON *list = NULL;
		_cleanup_free_ char *query = NULL, *path = NULL;
		const cJSON *json;

		if (!fact_is_no(login_tokens_cover(check->logins, workload, pod, now_s)))
			continue;
		query = xasprintf("fieldSelector=metadata.name%%3D%s", pod->name);
		path = kube_list_path(KUBE_PODS, workload->namespace_name, query);
		if (kube_client_get(check->client, path, check->deadline_ms, &list, err) < 0)
			return -1;
		json = kube_find_named(json_get(list, "items"), pod->name);
		if (json && kube_pod_decode(json, &current, err) < 0)
			return -1;
		if (current.ready && !current.deleting && str_equal(current.uid, pod->uid))
			return 1;
		pod->deleting = true;
	}
	return 0;
}

static int read_logins(struct holders_check *check, struct cluster_state *state, struct err *err)
{
	struct token_holders *holders = &state->diagnostics.tokens;
	int confirmed = 0;
	const char *version = check->server->view.self.version;

	if (list_tokens(check, err) < 0)
		return -1;
	holders->record = TAKE(check->record);
	holders->recorded_tokens = TAKE(check->recorded_tokens);
	if (version && strstr(version, "+ent"))
		return err_set(err, ERR_REFUSED,
		               "login tokens cannot be checked on Consul Enterprise, because its token list covers "
		               "only one Consul namespace");
	login_tokens_sort(&holders->logins);
	for (size_t i = 0; i < state->inventory.count && confirmed < CONFIRMED_MAX; i++) {
		const int status = confirm_pods(check, &state->inventory.workloads[i], state->taken_at, err);

		if (status < 0)
			return -1;
		confirmed += status;
	}
	holders->are_logins_known = true;
	return 0;
}

int token_holders_read(struct kube_client *client, const struct access *access, struct cluster_state *state,
                       int64_t deadline_ms, struct err *err)
{
	struct token_holders *holders = &state->diagnostics.tokens;
	_cleanup_(holders_check_release) struct holders_check check = { .client = client,
		                                                        .access = access,
		                                                        .server = cluster_state_claimed_leader(state),
		                                                        .deadline_ms = deadline_ms,
		                                                        .logins = &holders->logins };

	if (!check.server || check.server->view.self.acls_enabled != 1)
		return 0;
	JSON_FOR_EACH (secret, state->inventory.secrets) {
		_cleanup_free_ char *command = client_secret_command(cluster_state_target(state), secret);

		if (!client_secret_has_expired(secret, state->taken_at))
			add_stored(&check, secret, command);
	}
	if ((read_own_secret(&check, state, "agent", err) < 0 && note_failure(holders, err) < 0) ||
	    (read_own_secret(&check, state, "dataplane", err) < 0 && note_failure(holders, err) < 0))
		return -1;
	if (read_record(&check, state, err) < 0 && note_failure(holders, err) < 0)
		return -1;
	if (check.server->view.via != VIA_TUNNEL) {
		if (check.stored_count == 0 && !check.record && !has_logins(&state->inventory))
			return 0;
		err_set(err, ERR_FAILED, "this check needs port forwarding");
		return note_failure(holders, err);
	}
	if (read_logins(&check, state, err) < 0) {
		if (err->kind != ERR_INTERRUPTED && !check.record && !has_logins(&state->inventory))
			err_release(err);
		else if (note_failure(holders, err) < 0)
			return -1;
	}
	return confirm_unlisted(&check, holders, err) < 0 ? note_failure(holders, err) : 0;
}

int token_holders_read_anonymous(struct kube_client *client, const struct access *access, struct cluster_state *state,
                                 int64_t deadline_ms, struct err *err)
{
	struct token_holders *holders = &state->diagnostics.tokens;
	const struct server *server = cluster_state_claimed_leader(state);

	if (!server || server->view.self.acls_enabled != 1 || server->view.self.acls_allow == 1)
		return 0;
	if (server->view.via != VIA_TUNNEL)
		err_set(&holders->anonymous_err, ERR_REFUSED, "this check needs port forwarding");
	else if (acl_anonymous_read(client, server, access, deadline_ms, &holders->anonymous, err) == 0)
		return 0;
	if (err->kind == ERR_INTERRUPTED)
		return -1;
	if (err_is_set(err))
		err_move(&holders->anonymous_err, err);
	return 0;
}
