#include "acl_batch.h"

void acl_batch_release(struct acl_batch *batch)
{
	agent_calls_release(batch->calls, batch->count);
	free(batch->calls);
	strv_release_secret(&batch->texts);
}

struct agent_call *acl_batch_add(struct acl_batch *batch, const struct acl_caller *caller, char *path, cJSON *body)
{
	struct agent_call *call = ARRAY_PUSH(batch->calls, batch->count);
	char *text = body ? json_text_take(body) : NULL;

	*call = (struct agent_call)AGENT_CALL(.server = caller->server, .method = text ? KUBE_PUT : KUBE_GET,
	                                      .path = path, .body = text);
	strv_take(&batch->texts, path);
	if (text)
		strv_take(&batch->texts, text);
	return call;
}

enum acl_response acl_batch_response(const struct agent_call *call)
{
	int64_t index;

	return acl_read(call->http_status, buf_text(&call->answer), &index);
}

int acl_batch_send(const struct acl_caller *caller, struct acl_batch *batch, struct err *err)
{
	if (batch->count == 0)
		return 0;
	if (lease_check(&caller->lease, err) < 0)
		return -1;
	if (agent_call_all(caller->client, caller->access, batch->calls, batch->count, caller->deadline_ms, err) < 0)
		return -1;
	ARRAY_FOR_EACH (call, batch->calls, batch->count) {
		if (err_move(err, &call->err) < 0)
			return -1;
		if (acl_batch_response(call) != ACL_RESPONSE_NOT_YET)
			continue;
		agent_refused(call, caller->server, "change its ACLs", ACL_BATCH_RIGHT, err);
		err->kind = ERR_UNAVAILABLE;
		return -1;
	}
	return 0;
}
