/* This file manages the ACL tokens of clients, and the token for scheduled snapshots (consul/security/acl.h). */
#include "consul/security/acl_token.h"

#include "acl_setup.h"
#include "consul/agent/http.h"
#include "consul/model/labels.h"
#include "consul/model/migrations.h"
#include "consul/model/tokens/own_policies.h"
#include "consul/security/retired_secrets.h"
#include "kube/objects/secret.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define MANAGES        "acl = \"write\""
#define POLICY_PATH    "/v1/acl/policy/name/"
#define ANONYMOUS_PATH "/v1/acl/token/" ACL_ANONYMOUS_TOKEN
#define AGAIN_MS       ((int64_t)1000)

struct poller acl_poller(const struct acl_caller *caller, const struct progress *progress, int64_t timeout_ms)
{
	struct poller poller =
	    poller_on_client(caller->client, AGAIN_MS, clock_sooner(caller->deadline_ms, timeout_ms));

	poller.lease = progress->lease;
	return poller;
}

/* Sends the request. Two responses count as success: ACL_RESPONSE_FINE and `allowed`. */
static int ask(const struct acl_caller *caller, struct agent_call *call, enum acl_response allowed, const char *what,
               struct err *err)
{
	enum acl_response word;
	int64_t index;

	if (call->method != KUBE_GET && lease_check(&caller->lease, err) < 0)
		return -1;
	if (agent_call(caller->client, caller->server, caller->access, call, caller->deadline_ms, err) < 0)
		return -1;
	word = acl_read(call->http_status, buf_text(&call->answer), &index);
	if (word == ACL_RESPONSE_FINE || word == allowed)
		return 0;
	agent_refused(call, caller->server, what, MANAGES, err);
	if (word == ACL_RESPONSE_NOT_YET)
		err->kind = ERR_UNAVAILABLE;
	return -1;
}

int acl_get(const struct acl_caller *caller, const char *path, const char *token, cJSON **ret_json, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_GET, .path = path, .token = token);
	_cleanup_err_ struct err cause = ERR_INIT;
	const bool may_lack = token || str_starts_with(path, POLICY_PATH);

	if (ask(caller, &call, may_lack ? ACL_RESPONSE_UNKNOWN_TOKEN : ACL_RESPONSE_FINE, "read ACL tokens", err) < 0)
		return -1;
	/* The error must not quote the response, which might contain a secret. */
	if (call.http_status == 200 && json_parse(buf_text(&call.answer), call.answer.len, ret_json, &cause) < 0)
		return err_set(err, ERR_PROTOCOL, "the response from %s for %s is not JSON", caller->server->name,
		               path);
	return 0;
}

int acl_put(const struct acl_caller *caller, const char *path, cJSON *json, const char *what, struct err *err)
{
	_cleanup_secret_ char *body = json_text_take(json);
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_PUT, .path = path, .body = body);

	return ask(caller, &call, ACL_RESPONSE_TAKEN, what, err);
}

cJSON *acl_policy_json(const struct acl_grant *grant)
{
	return json_object("Name", json_string(grant->policy), "Description", json_string("made by kubectl-consul"),
	                   "Rules", json_string(grant->rules), NULL);
}

int acl_policy_create(const struct acl_caller *caller, const struct acl_grant *grant, struct err *err)
{
	return acl_put(caller, "/v1/acl/policy", acl_policy_json(grant), "create an ACL policy", err);
}

int acl_policy_read(const struct acl_caller *caller, const char *name, cJSON **ret_json, struct err *err)
{
	_cleanup_free_ char *path = acl_path("policy/name", name);

	return acl_get(caller, path, NULL, ret_json, err);
}

int acl_policy_check(const struct acl_caller *caller, const struct acl_grant *grant, struct err *err)
{
	_cleanup_json_ cJSON *policy = NULL;

	if (acl_policy_read(caller, grant->policy, &policy, err) < 0)
		return -1;
	if (!grant->rules && !policy) {
		err_set(err, ERR_NOT_FOUND, "Consul has no ACL policy named %s", grant->policy);
		return err_hint(err, "create it first, as this page shows: kubectl consul explain access");
	}
	if (!grant->rules || !json_get(policy, "Rules") || str_equal(json_string_at(policy, "Rules"), grant->rules))
		return 0;
	err_set(err, ERR_REFUSED,
	        "the ACL policy %s already exists, with different rules than this command would create", grant->policy);
	return err_hint(err, "rename or delete that policy, and run this command again");
}

/* Consul returns "<hidden>" in place of the secret to a caller that has only acl = "read". */
int acl_token_secret(const struct acl_caller *caller, const char *accessor, char **ret_token, struct err *err)
{
	_cleanup_free_ char *path = acl_path("token", accessor);
	_cleanup_json_secret_ cJSON *token = NULL;
	const char *secret;

	if (acl_get(caller, path, NULL, &token, err) < 0)
		return -1;
	secret = json_string_at(token, "SecretID");
	if (secret && !str_equal(secret, "<hidden>"))
		return access_parse_token(secret, strlen(secret), ret_token, err);
	err_set(err, ERR_FORBIDDEN, "Consul did not return the secret of the ACL token %s", accessor);
	return err_hint(err, "use a token with " MANAGES);
}

int acl_token_read(const struct acl_caller *caller, const char *token, cJSON **ret_json, struct err *err)
{
	return acl_get(caller, "/v1/acl/token/self", token, ret_json, err);
}

int acl_token_find(const struct acl_caller *caller, const char *token, char **ret_accessor, struct err *err)
{
	_cleanup_json_secret_ cJSON *self = NULL;

	if (acl_token_read(caller, token, &self, err) < 0)
		return -1;
	*ret_accessor = xstrdup_null(json_string_at(self, "AccessorID"));
	return 0;
}

int acl_token_each(const struct acl_caller *caller, json_stream_fn *take, void *context, struct err *err)
{
	_cleanup_(json_stream_release) struct json_stream stream = JSON_STREAM(.take_item = take, .context = context);
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.path = "/v1/acl/tokens", .sink = json_stream_feed, .sink_context = &stream);

	return ask(caller, &call, ACL_RESPONSE_FINE, "read ACL tokens", err) < 0 ? -1
	                                                                         : json_stream_finish(&stream, err);
}

int acl_token_delete(const struct acl_caller *caller, const char *accessor, struct err *err)
{
	_cleanup_free_ char *path = acl_path("token", accessor);
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_DELETE, .path = path);

	return ask(caller, &call, ACL_RESPONSE_UNKNOWN_TOKEN, "delete an ACL token", err);
}

/* ------------------------------------------------------------------------------------ the anonymous token */

int acl_anonymous_set(const struct acl_caller *caller, const struct acl_grant *grant, bool has, bool dry_run,
                      bool *ret_had, struct err *err)
{
	_cleanup_json_ cJSON *token = NULL;
	cJSON *links;

	if (acl_get(caller, ANONYMOUS_PATH, NULL, &token, err) < 0)
		return -1;
	if (!cJSON_IsObject(token))
		return err_set(err, ERR_PROTOCOL, "the response from %s is not an ACL token", caller->server->name);
	*ret_had = grants_is_attached(token, grant->policy);
	links = json_array(has ? json_object("Name", json_string(grant->policy), NULL) : NULL);
	JSON_FOR_EACH (link, json_get(token, "Policies"))
		if (!str_equal(json_string_at(link, "Name"), grant->policy))
			cJSON_AddItemToArray(links, cJSON_Duplicate(link, true));
	json_set(token, "Policies", links);
	if (dry_run || has == *ret_had)
		return 0;
	if (has && acl_policy_create(caller, grant, err) < 0)
		return -1;
	return acl_put(caller, ANONYMOUS_PATH, TAKE(token), "change the anonymous token", err);
}

/* ------------------------------------------------------------------------------------ scheduled snapshots */

/*
 * Reads the token for scheduled snapshots, and looks up its accessor ID. Leaves the results unchanged if the Secret
 * does not exist. Free the token with free_secret.
 */
static int find_scheduled(const struct acl_caller *caller, const struct cluster_state *state, cJSON **ret_secret,
                          char **ret_token, char **ret_accessor, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s-snapshot", state->set.name);

	if (secret_read(caller->client, state->namespace_name, name, caller->deadline_ms, ret_secret, err) < 0)
		return err_ignore(err, ERR_NOT_FOUND);
	if (secret_text(*ret_secret, MANIFEST_KEY_TOKEN, ret_token, err) < 0)
		return -1;
	return *ret_token ? acl_token_find(caller, *ret_token, ret_accessor, err) : 0;
}

static int renew_policy(const struct acl_caller *caller, const struct acl_grant *grant, struct err *err)
{
	_cleanup_free_ char *path = NULL;
	_cleanup_json_ cJSON *policy = NULL;

	if (acl_policy_read(caller, grant->policy, &policy, err) < 0)
		return -1;
	if (!migration_is_pending(MIGRATION_SNAPSHOT_RULES, policy) || !json_string_at(policy, "ID"))
		return 0;
	path = xasprintf("/v1/acl/policy/%s", json_string_at(policy, "ID"));
	json_set(policy, "Rules", json_string(grant->rules));
	return acl_put(caller, path, TAKE(policy), "change an ACL policy", err);
}

int snapshot_token_add(struct kube_client *client, const struct cluster_state *state, const struct server *leader,
                       const struct access *access, const struct lease_check *lease, int64_t deadline_ms,
                       struct err *err)
{
	static const struct acl_grant grant = { .policy = "kubectl-consul-snapshot", .rules = OWN_RULES_OF_SNAPSHOTS };
	const struct acl_caller caller = { client, leader, access, deadline_ms, *lease };
	_cleanup_(retired_check_release) struct retired_check retired = { .state = state,
		                                                          .progress = &(struct progress){ 0 } };
	_cleanup_free_ char *accessor = NULL;
	_cleanup_json_secret_ cJSON *secret = NULL;
	_cleanup_secret_ char *token = NULL;

	if (find_scheduled(&caller, state, &secret, &token, &accessor, err) < 0 ||
	    (token && renew_policy(&caller, &grant, err) < 0))
		return -1;
	if (!token || accessor)
		return 0;
	if (retired_check_avoid(&retired, &caller, OWN_SNAPSHOT, &secret, &token, err) < 0)
		return -1;
	if (acl_policy_create(&caller, &grant, err) < 0)
		return -1;
	return acl_put(&caller, "/v1/acl/token",
	               json_object("SecretID", json_string(token), "Description",
	                           json_string("scheduled snapshots" CLIENT_DESCRIPTION_END), "Policies",
	                           json_array(json_object("Name", json_string(grant.policy), NULL)), NULL),
	               "create an ACL token", err);
}

int snapshot_token_remove(struct kube_client *client, const struct cluster_state *state, const struct server *leader,
                          const struct access *access, int64_t deadline_ms, struct err *err)
{
	const struct acl_caller caller = { client, leader, access, deadline_ms, { 0 } };
	_cleanup_free_ char *accessor = NULL;
	_cleanup_json_secret_ cJSON *secret = NULL;
	_cleanup_secret_ char *token = NULL;

	if (find_scheduled(&caller, state, &secret, &token, &accessor, err) < 0)
		return -1;
	return accessor ? acl_token_delete(&caller, accessor, err) : 0;
}
