#include "consul/agent/acl_anonymous.h"

#include "consul/model/acl_summary.h"
#include "util/format.h"
#include "util/json.h"

#define READS_ACLS "acl = \"read\""

static int expand_policies(struct kube_client *client, const struct server *server, const struct access *access,
                           int64_t deadline_ms, cJSON *token, struct err *err)
{
	_cleanup_strv_ struct strv paths = STRV_INIT;
	_cleanup_free_ struct agent_call *calls = NULL;
	cJSON *policies = cJSON_AddArrayToObject(token, "ExpandedPolicies");
	size_t count = 0;
	int status;

	JSON_FOR_EACH (link, json_get(token, "Policies"))
		strv_take(&paths, format_url("/v1/acl/policy/", json_string_or(link, "ID", ""), ""));
	ARRAY_FOR_EACH (path, paths.items, paths.count)
		*ARRAY_PUSH(calls, count) = (struct agent_call)AGENT_CALL(.server = server, .path = *path);
	status = agent_call_all(client, access, calls, count, deadline_ms, err);
	for (size_t i = 0; status == 0 && i < count; i++) {
		cJSON *policy = NULL;

		status = agent_json(&calls[i], "read an ACL policy", READS_ACLS, &policy, err);
		cJSON_AddItemToArray(policies, policy);
	}
	agent_calls_release(calls, count);
	return status;
}

int acl_anonymous_read(struct kube_client *client, const struct server *server, const struct access *access,
                       int64_t deadline_ms, cJSON **ret_token, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.path = "/v1/acl/token/" ACL_ANONYMOUS_TOKEN "?expanded=true");
	_cleanup_json_ cJSON *token = NULL;

	if (agent_call(client, server, access, &call, deadline_ms, err) < 0)
		return -1;
	if (agent_json(&call, "read the anonymous token", READS_ACLS, &token, err) < 0)
		return -1;
	if (!cJSON_IsObject(token))
		return err_set(err, ERR_PROTOCOL, "the response from %s is not an ACL token", server->name);
	if (!json_get(token, "ExpandedPolicies") &&
	    expand_policies(client, server, access, deadline_ms, token, err) < 0)
		return -1;
	*ret_token = TAKE(token);
	return 0;
}
