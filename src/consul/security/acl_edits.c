#include "consul/security/acl_edits.h"

#include "acl_batch.h"

/* ---------------------------------------------------------------------------------------------- policies */

/* Returns a new object that maps the name of each of the plugin's policies to its rules. */
static cJSON *list_own_policies(struct token_edit *const *edits, size_t count)
{
	_cleanup_(str_index_release) struct str_index seen = { 0 };
	cJSON *all = cJSON_CreateObject();

	ARRAY_FOR_EACH (edit, edits, count)
		JSON_FOR_EACH (rules, (*edit)->rules) {
			if (str_index_find(&seen, rules->string, NULL))
				continue;
			str_index_set(&seen, rules->string, 0);
			cJSON_AddItemToObject(all, rules->string, cJSON_Duplicate(rules, true));
		}
	return all;
}

/* Adds the names of the policies that exist with other rules to ret_edited. */
static int create_policies(const struct acl_caller *caller, const cJSON *rules, struct strv *ret_edited,
                           struct err *err)
{
	_cleanup_(acl_batch_release) struct acl_batch reads = { 0 }, writes = { 0 };
	size_t position = 0;

	JSON_FOR_EACH (wanted, rules)
		acl_batch_add(&reads, caller, acl_path("policy/name", wanted->string), NULL);
	if (acl_batch_send(caller, &reads, err) < 0)
		return -1;
	JSON_FOR_EACH (wanted, rules) {
		const struct agent_call *call = &reads.calls[position++];
		_cleanup_json_ cJSON *policy = NULL;

		if (acl_batch_response(call) != ACL_RESPONSE_UNKNOWN_TOKEN &&
		    agent_json(call, "read an ACL policy", ACL_BATCH_RIGHT, &policy, err) < 0)
			return -1;
		if (!json_get(policy, "Rules"))
			acl_batch_add(
			    &writes, caller, xstrdup("/v1/acl/policy"),
			    acl_policy_json(&(struct acl_grant){ wanted->string, wanted->valuestring, NULL }));
		else if (!str_equal(json_string_at(policy, "Rules"), wanted->valuestring))
			strv_add(ret_edited, wanted->string);
	}
	if (acl_batch_send(caller, &writes, err) < 0)
		return -1;
	ARRAY_FOR_EACH (call, writes.calls, writes.count)
		if (call->http_status != 200 && acl_batch_response(call) != ACL_RESPONSE_TAKEN)
			return agent_refused(call, caller->server, "create an ACL policy", ACL_BATCH_RIGHT, err);
	return 0;
}

int acl_edits_replace_policies(const struct acl_caller *caller, const cJSON *policies, struct err *err)
{
	_cleanup_(acl_batch_release) struct acl_batch writes = { 0 };
	size_t position = 0;

	JSON_FOR_EACH (policy, policies)
		acl_batch_add(&writes, caller, acl_path("policy", json_string_or(policy, "ID", "")),
		              cJSON_Duplicate(policy, true));
	if (acl_batch_send(caller, &writes, err) < 0)
		return -1;
	JSON_FOR_EACH (policy, policies) {
		const struct agent_call *call = &writes.calls[position++];

		if (call->http_status == 200)
			continue;
		agent_refused(call, caller->server, "change an ACL policy", ACL_BATCH_RIGHT, err);
		return err_wrap(err, "cannot restore the rules of the ACL policy %s", json_string_at(policy, "Name"));
	}
	return 0;
}

/* ------------------------------------------------------------------------------------------------ tokens */

static void add_token(struct acl_batch *writes, const struct acl_caller *caller, struct token_edit *edit,
                      const struct strv *edited)
{
	const char *accessor = json_string_or(edit->token, "AccessorID", "");

	JSON_FOR_EACH (rules, edit->rules)
		if (strv_contains(edited, rules->string)) {
			err_set(&edit->err, ERR_REFUSED, "the ACL policy %s has been edited", rules->string);
			return;
		}
	acl_batch_add(writes, caller, edit->is_new ? xstrdup("/v1/acl/token") : acl_path("token", accessor),
	              cJSON_Duplicate(edit->token, true));
}

/* If the transport has repeated a request, its first attempt may have created the token. */
static void check_write(const struct acl_caller *caller, const struct agent_call *call, struct token_edit *edit)
{
	if (call->http_status == 200 || (edit->is_new && acl_batch_response(call) == ACL_RESPONSE_TAKEN))
		return;
	agent_refused(call, caller->server, edit->is_new ? "create an ACL token" : "write an ACL token",
	              ACL_BATCH_RIGHT, &edit->err);
}

int acl_edits_write(const struct acl_caller *caller, struct token_edit *const *edits, size_t count, struct err *err)
{
	_cleanup_json_ cJSON *rules = list_own_policies(edits, count);
	_cleanup_(acl_batch_release) struct acl_batch writes = { 0 };
	_cleanup_strv_ struct strv edited = STRV_INIT;
	size_t position = 0;

	if (create_policies(caller, rules, &edited, err) < 0)
		return -1;
	ARRAY_FOR_EACH (edit, edits, count)
		add_token(&writes, caller, *edit, &edited);
	if (acl_batch_send(caller, &writes, err) < 0)
		return -1;
	ARRAY_FOR_EACH (edit, edits, count)
		if (!err_is_set(&(*edit)->err))
			check_write(caller, &writes.calls[position++], *edit);
	return 0;
}

int acl_edits_delete(const struct acl_caller *caller, const struct strv *accessors, struct err *err)
{
	_cleanup_(acl_batch_release) struct acl_batch deletions = { 0 };

	ARRAY_FOR_EACH (accessor, accessors->items, accessors->count) {
		acl_batch_add(&deletions, caller, acl_path("token", *accessor), NULL);
		deletions.calls[deletions.count - 1].method = KUBE_DELETE;
	}
	if (acl_batch_send(caller, &deletions, err) < 0)
		return err_wrap(err, "cannot revoke the ACL token with the accessor ID %s", accessors->items[0]);
	for (size_t i = 0; i < deletions.count; i++) {
		const enum acl_response response = acl_batch_response(&deletions.calls[i]);

		if (response == ACL_RESPONSE_FINE || response == ACL_RESPONSE_UNKNOWN_TOKEN)
			continue;
		agent_refused(&deletions.calls[i], caller->server, "delete an ACL token", ACL_BATCH_RIGHT, err);
		return err_wrap(err, "cannot revoke the ACL token with the accessor ID %s", accessors->items[i]);
	}
	return 0;
}
