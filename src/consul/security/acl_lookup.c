#include "consul/security/acl_lookup.h"

#include "acl_batch.h"

/* With more requests, further connections save more time than their TLS handshakes take. */
enum { FEW_REQUESTS = 16 };

static int send_requests(const struct acl_caller *caller, struct acl_batch *lookup, struct err *err)
{
	if (lookup->count > FEW_REQUESTS)
		lookup->calls->all_at_once = true;
	return agent_call_all(caller->client, caller->access, lookup->calls, lookup->count, caller->deadline_ms, err);
}

/* Leaves *ret_json unchanged if Consul does not have the object. */
static int parse_response(const struct agent_call *call, const char *what, cJSON **ret_json, struct err *err)
{
	const enum acl_response response = acl_batch_response(call);

	if (response == ACL_RESPONSE_UNKNOWN_TOKEN && !err_is_set(&call->err))
		return 0;
	if (agent_json(call, what, "acl = \"read\"", ret_json, err) == 0)
		return 0;
	if (response == ACL_RESPONSE_NOT_YET && !err_is_set(&call->err))
		err->kind = ERR_UNAVAILABLE;
	return -1;
}

int acl_lookup_policies(const struct acl_caller *caller, const struct strv *names, struct token_record *record,
                        struct err *err)
{
	_cleanup_(acl_batch_release) struct acl_batch lookup = { 0 };
	_cleanup_(str_index_release) struct str_index seen = { 0 };
	_cleanup_strv_ struct strv wanted = STRV_INIT;

	ARRAY_FOR_EACH (name, names->items, names->count) {
		if (token_record_policy(record, *name) || str_index_find(&seen, *name, NULL))
			continue;
		str_index_set(&seen, *name, wanted.count);
		strv_add(&wanted, *name);
		acl_batch_add(&lookup, caller, acl_path("policy/name", *name), NULL);
	}
	if (send_requests(caller, &lookup, err) < 0)
		return -1;
	for (size_t i = 0; i < lookup.count; i++) {
		_cleanup_json_ cJSON *policy = NULL;

		if (parse_response(&lookup.calls[i], "read an ACL policy", &policy, err) < 0)
			return -1;
		if (policy)
			token_record_add_policy(record, wanted.items[i], TAKE(policy));
	}
	return 0;
}

int acl_lookup_accessors(const struct acl_caller *caller, const struct strv *secrets, struct strv *ret_accessors,
                         struct err *err)
{
	_cleanup_(acl_batch_release) struct acl_batch lookup = { 0 };

	ARRAY_FOR_EACH (secret, secrets->items, secrets->count)
		acl_batch_add(&lookup, caller, xstrdup("/v1/acl/token/self"), NULL)->token = *secret;
	if (send_requests(caller, &lookup, err) < 0)
		return -1;
	ARRAY_FOR_EACH (call, lookup.calls, lookup.count) {
		_cleanup_json_secret_ cJSON *token = NULL;

		if (parse_response(call, "read ACL tokens", &token, err) < 0)
			return -1;
		strv_add(ret_accessors, json_string_or(token, "AccessorID", ""));
	}
	return 0;
}
