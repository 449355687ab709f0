#include "consul/security/token_batch.h"

#include "acl_batch.h"

static int take_token(void *context, const cJSON *token, struct err *err)
{
	const char *accessor = json_string_at(token, "AccessorID");

	if (!accessor)
		return err_set(err, ERR_PROTOCOL, "Consul listed an ACL token without an AccessorID");
	if (str_is_empty(json_string_at(token, "AuthMethod")) && !str_equal(accessor, ACL_ANONYMOUS_TOKEN))
		cJSON_AddItemToArray(context, cJSON_Duplicate(token, true));
	return 0;
}

/* Adds the token in the response, unless it was deleted since the list. */
static int add_read_token(const struct agent_call *call, cJSON *tokens, struct err *err)
{
	_cleanup_json_secret_ cJSON *token = NULL;

	if (acl_batch_response(call) == ACL_RESPONSE_UNKNOWN_TOKEN)
		return 0;
	if (agent_json(call, "read an ACL token", ACL_BATCH_RIGHT, &token, err) < 0)
		return -1;
	return take_token(tokens, token, err);
}

static int read_each(const struct acl_caller *caller, cJSON **tokens, struct err *err)
{
	_cleanup_(acl_batch_release) struct acl_batch reads = { 0 };

	JSON_FOR_EACH (token, *tokens)
		acl_batch_add(&reads, caller, acl_path("token", json_string_at(token, "AccessorID")), NULL);
	if (acl_batch_send(caller, &reads, err) < 0)
		return -1;
	json_free_secret(*tokens);
	*tokens = cJSON_CreateArray();
	ARRAY_FOR_EACH (call, reads.calls, reads.count)
		if (add_read_token(call, *tokens, err) < 0)
			return -1;
	return 0;
}

int token_batch_list(const struct acl_caller *caller, cJSON **ret_tokens, struct err *err)
{
	_cleanup_json_secret_ cJSON *tokens = cJSON_CreateArray();

	if (acl_token_each(caller, take_token, tokens, err) < 0)
		return -1;
	if (json_first(tokens) && !json_string_at(json_first(tokens), "SecretID") &&
	    read_each(caller, &tokens, err) < 0)
		return -1;
	JSON_FOR_EACH (token, tokens)
		if (str_equal(json_string_or(token, "SecretID", "<hidden>"), "<hidden>")) {
			err_set(err, ERR_FORBIDDEN, "Consul did not return the secrets of its ACL tokens");
			return err_hint(err, "use a token with " ACL_BATCH_RIGHT);
		}
	*ret_tokens = TAKE(tokens);
	return 0;
}

int token_batch_write(const struct acl_caller *caller, const cJSON *tokens, struct err *err)
{
	_cleanup_(acl_batch_release) struct acl_batch writes = { 0 };
	size_t position = 0;

	JSON_FOR_EACH (token, tokens) {
		char *path = json_get(token, "SecretID") ? xstrdup("/v1/acl/token")
		                                         : acl_path("token", json_string_at(token, "AccessorID"));

		acl_batch_add(&writes, caller, path, cJSON_Duplicate(token, true));
	}
	if (acl_batch_send(caller, &writes, err) < 0)
		return -1;
	JSON_FOR_EACH (token, tokens) {
		const struct agent_call *call = &writes.calls[position++];

		if (call->http_status == 200 || acl_batch_response(call) == ACL_RESPONSE_TAKEN)
			continue;
		agent_refused(call, caller->server, "write an ACL token", ACL_BATCH_RIGHT, err);
		return err_wrap(err, "\"%s\"", json_string_or(token, "Description", ""));
	}
	return 0;
}
