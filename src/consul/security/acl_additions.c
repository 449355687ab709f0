#include "consul/security/acl_additions.h"

#include "acl_setup.h"
#include "consul/agent/http.h"

#define MANAGES "acl = \"write\""

/* The requests for one tunnel. */
struct batch {
	struct agent_call *calls;
	size_t count;
	struct strv texts;
};

static void batch_release(struct batch *batch)
{
	agent_calls_release(batch->calls, batch->count);
	free(batch->calls);
	strv_release(&batch->texts);
}

/* Takes ownership of `path` and `body`. A request with a body is a PUT. */
static void add_call(struct batch *batch, const struct acl_caller *caller, char *path, cJSON *body)
{
	struct agent_call *call = ARRAY_PUSH(batch->calls, batch->count);
	char *text = body ? json_text_take(body) : NULL;

	*call = (struct agent_call)AGENT_CALL(.server = caller->server, .method = text ? KUBE_PUT : KUBE_GET,
	                                      .path = path, .body = text);
	strv_take(&batch->texts, path);
	if (text)
		strv_take(&batch->texts, text);
}

static enum acl_response response_of(const struct agent_call *call)
{
	int64_t index;

	return acl_read(call->http_status, buf_text(&call->answer), &index);
}

static int send_batch(const struct acl_caller *caller, struct batch *batch, struct err *err)
{
	if (lease_check(&caller->lease, err) < 0)
		return -1;
	if (agent_call_all(caller->client, caller->access, batch->calls, batch->count, caller->deadline_ms, err) < 0)
		return -1;
	ARRAY_FOR_EACH (call, batch->calls, batch->count) {
		if (err_move(err, &call->err) < 0)
			return -1;
		if (response_of(call) != ACL_RESPONSE_NOT_YET)
			continue;
		agent_refused(call, caller->server, "change its ACLs", MANAGES, err);
		err->kind = ERR_UNAVAILABLE;
		return -1;
	}
	return 0;
}

/* ---------------------------------------------------------------------------------------------- policies */

/* Returns a new object that maps the name of each of the plugin's policies to its rules. */
static cJSON *list_own_policies(const struct token_addition *additions, size_t count)
{
	cJSON *rules = cJSON_CreateObject();

	ARRAY_FOR_EACH (addition, additions, count) {
		_cleanup_strv_ struct strv texts = STRV_INIT;
		_cleanup_free_ struct acl_grant *policies = grants_policies(&addition->missing, &texts);

		ARRAY_FOR_EACH (policy, policies, grants_count(&addition->missing))
			if (policy->rules)
				json_set(rules, policy->policy, json_string(policy->rules));
	}
	return rules;
}

/* Adds the names of the policies that exist with other rules to ret_edited. */
static int create_policies(const struct acl_caller *caller, const cJSON *rules, struct strv *ret_edited,
                           struct err *err)
{
	_cleanup_(batch_release) struct batch reads = { 0 }, writes = { 0 };
	size_t position = 0;

	JSON_FOR_EACH (wanted, rules)
		add_call(&reads, caller, acl_path("policy/name", wanted->string), NULL);
	if (send_batch(caller, &reads, err) < 0)
		return -1;
	JSON_FOR_EACH (wanted, rules) {
		const struct agent_call *call = &reads.calls[position++];
		_cleanup_json_ cJSON *policy = NULL;

		if (response_of(call) != ACL_RESPONSE_UNKNOWN_TOKEN &&
		    agent_json(call, "read an ACL policy", MANAGES, &policy, err) < 0)
			return -1;
		if (!json_get(policy, "Rules"))
			add_call(&writes, caller, xstrdup("/v1/acl/policy"),
			         acl_policy_json(&(struct acl_grant){ wanted->string, wanted->valuestring, NULL }));
		else if (!str_equal(json_string_at(policy, "Rules"), wanted->valuestring))
			strv_add(ret_edited, wanted->string);
	}
	/* If Consul refuses a policy, it also refuses the tokens that name it. */
	return send_batch(caller, &writes, err);
}

/* ------------------------------------------------------------------------------------------------ tokens */

/* Returns the token with its new policies, or NULL after setting the addition's error. */
static cJSON *extend_token(struct token_addition *addition, const struct strv *edited)
{
	_cleanup_strv_ struct strv texts = STRV_INIT;
	_cleanup_free_ struct acl_grant *policies = grants_policies(&addition->missing, &texts);
	_cleanup_json_secret_ cJSON *token = cJSON_Duplicate(addition->entry->listed, true);

	json_free_secret(cJSON_DetachItemFromObjectCaseSensitive(token, "SecretID"));
	if (!cJSON_IsArray(json_get(token, "Policies")))
		json_set(token, "Policies", cJSON_CreateArray());
	ARRAY_FOR_EACH (policy, policies, grants_count(&addition->missing)) {
		if (strv_contains(edited, policy->policy)) {
			err_set(&addition->err, ERR_REFUSED, "the ACL policy %s has been edited", policy->policy);
			return NULL;
		}
		cJSON_AddItemToArray(json_member(token, "Policies"),
		                     json_object("Name", json_string(policy->policy), NULL));
	}
	return TAKE(token);
}

int acl_additions_write(const struct acl_caller *caller, struct token_addition *additions, size_t count,
                        struct err *err)
{
	_cleanup_json_ cJSON *rules = list_own_policies(additions, count);
	_cleanup_(batch_release) struct batch writes = { 0 };
	_cleanup_strv_ struct strv edited = STRV_INIT;
	size_t position = 0;

	if (create_policies(caller, rules, &edited, err) < 0)
		return -1;
	ARRAY_FOR_EACH (addition, additions, count) {
		cJSON *token = extend_token(addition, &edited);

		if (token)
			add_call(&writes, caller, acl_path("token", addition->entry->accessor), token);
	}
	if (send_batch(caller, &writes, err) < 0)
		return -1;
	ARRAY_FOR_EACH (addition, additions, count) {
		const struct agent_call *call = err_is_set(&addition->err) ? NULL : &writes.calls[position++];

		if (call && call->http_status != 200)
			agent_refused(call, caller->server, "write an ACL token", MANAGES, &addition->err);
	}
	return 0;
}
