#include "consul/security/acl_lists.h"

#include "acl_setup.h"
#include "consul/agent/http.h"
#include "consul/model/labels.h"
#include "consul/observe/inventory/token_holders.h"
#include "kube/objects/secret.h"
#include "kube/rest/batch.h"

static const struct {
	enum acl_kind kind;
	const char *path;
} endpoints[] = {
	{ ACL_KIND_TOKEN, "/v1/acl/tokens" },       { ACL_KIND_POLICY, "/v1/acl/policies" },
	{ ACL_KIND_ROLE, "/v1/acl/roles" },         { ACL_KIND_METHOD, "/v1/acl/auth-methods" },
	{ ACL_KIND_RULE, "/v1/acl/binding-rules" },
};

struct list_reader {
	struct acl_set *set;
	enum acl_kind kind;
	struct json_stream stream;
};

static int take_item(void *context, const cJSON *json, struct err *err)
{
	const struct list_reader *reader = context;

	(void)err;
	acl_set_add_listed(reader->set, reader->kind, json);
	return 0;
}

static int check_list(struct agent_call *call, const struct list_reader *reader, struct err *err)
{
	int64_t index;
	const enum acl_response response = acl_read(call->http_status, buf_text(&call->answer), &index);

	if (err_move(err, &call->err) < 0)
		return -1;
	if (response == ACL_RESPONSE_FINE)
		return json_stream_finish(&reader->stream, err);
	/* A secondary datacenter that does not replicate tokens has no auth methods (agent/consul/acl_endpoint.go). */
	if (strstr(buf_text(&call->answer), "Token replication is required")) {
		reader->set->has_remote_tokens = true;
		return 0;
	}
	/* Consul has had roles and auth methods since 1.5. */
	if (response == ACL_RESPONSE_OFF || response == ACL_RESPONSE_TOO_OLD)
		return 0;
	agent_refused(call, call->server, "list its ACLs", "acl = \"write\"", err);
	if (response == ACL_RESPONSE_NOT_YET)
		err->kind = ERR_UNAVAILABLE;
	return -1;
}

int acl_lists_read(const struct acl_caller *caller, struct acl_lists *ret, struct err *err)
{
	struct agent_call calls[ARRAY_SIZE(endpoints)];
	struct list_reader readers[ARRAY_SIZE(endpoints)];
	int status;

	acl_lists_release(ret);
	for (size_t i = 0; i < ARRAY_SIZE(endpoints); i++) {
		readers[i] = (struct list_reader){ &ret->set, endpoints[i].kind,
			                           JSON_STREAM(.take_item = take_item, .context = &readers[i]) };
		calls[i] = (struct agent_call)AGENT_CALL(.server = caller->server, .path = endpoints[i].path,
		                                         .sink = json_stream_feed, .sink_context = &readers[i].stream);
	}
	status = agent_call_all(caller->client, caller->access, calls, ARRAY_SIZE(calls),
	                        kube_deadline(caller->client, REQUEST_REQUIRED, caller->deadline_ms), err);
	for (size_t i = 0; i < ARRAY_SIZE(endpoints); i++) {
		if (status == 0 && check_list(&calls[i], &readers[i], err) < 0)
			status = err_wrap(err, "cannot read %s", endpoints[i].path);
		json_stream_release(&readers[i].stream);
	}
	ret->are_enabled = calls[0].http_status == 200;
	ret->read_at = calls[0].answered_at;
	agent_calls_release(calls, ARRAY_SIZE(calls));
	acl_set_sort(&ret->set);
	return status;
}

void acl_lists_release(struct acl_lists *lists)
{
	acl_set_release(&lists->set);
	*lists = (struct acl_lists){ 0 };
}

/* ----------------------------------------------------------------------------------------------- Secrets */

static void add_tokens(const cJSON *secret, struct strv *secrets)
{
	_cleanup_err_ struct err unusable = ERR_INIT;
	_cleanup_secret_ char *header = NULL;
	char *token = token_holders_secret_token(secret), *probe = NULL;

	if (token)
		strv_take(secrets, token);
	if (secret_text(secret, MANIFEST_KEY_PROBE, &header, &unusable) == 0 && header &&
	    acl_decode_probe(header, &probe, &unusable) == 0)
		strv_take(secrets, probe);
}

static int take_secret(struct kube_call *call, struct strv *secrets, struct gaps *gaps, struct err *err)
{
	const char *name = strrchr(call->path, '/') + 1;

	if (!err_is_set(&call->err)) {
		add_tokens(call->json, secrets);
		json_free_secret(TAKE(call->json));
	} else if (call->err.kind == ERR_FORBIDDEN) {
		gaps_addf(gaps, GAP_CLIENTS, &call->err, "permission denied",
		          "whether the token in secret/%s keeps working", name);
	} else if (call->err.kind != ERR_NOT_FOUND) {
		(void)err_move(err, &call->err);
		return err_wrap(err, "cannot read secret/%s", name);
	}
	return 0;
}

int acl_lists_read_held(const struct acl_caller *caller, const struct cluster_state *state, struct strv *ret_secrets,
                        struct gaps *gaps, struct err *err)
{
	static const char *const suffixes[] = { "acl", "agent", "dataplane", "snapshot" };
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(caller->client, kube_deadline(caller->client, REQUEST_REQUIRED, caller->deadline_ms));
	_cleanup_strv_ struct strv names = STRV_INIT;

	strv_take(&names, access_secret(&state->set, &state->owner));
	ARRAY_FOR_EACH (suffix, suffixes, ARRAY_SIZE(suffixes))
		strv_addf(&names, "%s-%s", state->set.name, *suffix);
	ARRAY_FOR_EACH (name, names.items, names.count)
		kube_batch_get(&batch, kube_object_path(KUBE_SECRETS, state->namespace_name, *name));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < batch.count; i++)
		if (take_secret(batch.calls[i], ret_secrets, gaps, err) < 0)
			return -1;
	JSON_FOR_EACH (secret, state->inventory.secrets)
		add_tokens(secret, ret_secrets);
	strv_sort(ret_secrets);
	return 0;
}
