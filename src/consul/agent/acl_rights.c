#include "consul/agent/acl_rights.h"

#include "util/json.h"

static char *request_for(const struct acl_right *rights, size_t count)
{
	cJSON *list = cJSON_CreateArray();

	ARRAY_FOR_EACH (right, rights, count)
		cJSON_AddItemToArray(list,
		                     json_object("Resource", json_string(right->resource), "Segment",
		                                 json_string(right->name), "Access", json_string(right->access), NULL));
	return json_text_take(list);
}

int acl_rights_ask(struct kube_client *client, const struct server *server, const struct access *access,
                   const char *token, struct acl_right *rights, size_t count, int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ char *body = request_for(rights, count);
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_POST, .path = "/v1/internal/acl/authorize", .body = body, .token = token);
	_cleanup_json_ cJSON *answers = NULL;

	if (agent_call(client, server, access, &call, deadline_ms, err) < 0 ||
	    agent_json(&call, "report the token's permissions", "to be valid", &answers, err) < 0)
		return -1;
	for (size_t i = 0; i < count; i++) {
		const cJSON *allow = json_get(cJSON_GetArrayItem(answers, (int)i), "Allow");

		if (!cJSON_IsBool(allow))
			return err_set(err, ERR_PROTOCOL, "%s did not report all of the token's permissions",
			               server->name);
		rights[i].is_granted = cJSON_IsTrue(allow);
	}
	return 0;
}
