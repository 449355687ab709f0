/* The ACL token of scheduled snapshots. */
#include "consul/security/acl.h"

#include "acl_setup.h"
#include "consul/agent/http.h"
#include "consul/model/labels.h"
#include "kube/objects/secret.h"
#include "util/json.h"
#include "util/mem.h"

#define POLICY      "kubectl-consul-snapshot"
#define DESCRIPTION "scheduled snapshots, made by kubectl-consul"
#define RULES       "acl = \"write\""
#define SELF_PATH   "/v1/acl/token/self"

struct token_run {
	struct kube_client *client;
	const struct server *server;
	const struct access *access;
	int64_t deadline_ms;
	struct lease_check lease;
};

/* NULL: there is no such Secret. Freed by free_secret. */
static int read_token(struct kube_client *client, const struct cluster_state *state, int64_t deadline_ms,
                      char **ret_token, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s-snapshot", state->set.name);
	_cleanup_json_secret_ cJSON *secret = NULL;

	*ret_token = NULL;
	if (secret_read(client, state->namespace_name, name, deadline_ms, &secret, err) < 0) {
		if (err->kind != ERR_NOT_FOUND)
			return -1;
		err_release(err);
		return 0;
	}
	return secret_text(secret, MANIFEST_KEY_TOKEN, ret_token, err);
}

/* Fails unless the answer is a success or allowed. */
static int ask(const struct token_run *run, struct agent_call *call, enum acl_response allowed, const char *what,
               enum acl_response *ret_word, struct err *err)
{
	int64_t index;

	if (call->method != KUBE_GET && lease_check(&run->lease, err) < 0)
		return -1;
	if (agent_call(run->client, run->server, run->access, call, run->deadline_ms, err) < 0)
		return -1;
	*ret_word = acl_read(call->http_status, buf_text(&call->answer), &index);
	return *ret_word == ACL_RESPONSE_FINE || *ret_word == allowed
	           ? 0
	           : agent_refused(call, run->server, what, RULES, err);
}

/* *ret_accessor: its public id; NULL: Consul does not know the token. */
static int find(const struct token_run *run, const char *token, char **ret_accessor, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_GET, .path = SELF_PATH, .token = token);
	_cleanup_json_secret_ cJSON *json = NULL;
	_cleanup_err_ struct err cause = ERR_INIT;
	enum acl_response word;

	*ret_accessor = NULL;
	if (ask(run, &call, ACL_RESPONSE_UNKNOWN_TOKEN, "read the token of the schedule", &word, err) < 0)
		return -1;
	if (word == ACL_RESPONSE_FINE && json_parse(buf_text(&call.answer), call.answer.len, &json, &cause) == 0)
		*ret_accessor = xstrdup_null(json_string_at(json, "AccessorID"));
	return 0;
}

static int put(const struct token_run *run, const char *path, cJSON *json, const char *what, struct err *err)
{
	_cleanup_secret_ char *body = json_text_take(json);
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_PUT, .path = path, .body = body);
	enum acl_response word;

	return ask(run, &call, ACL_RESPONSE_TAKEN, what, &word, err);
}

static int create(const struct token_run *run, const char *token, struct err *err)
{
	if (put(run, "/v1/acl/policy",
	        json_object("Name", json_string(POLICY), "Description", json_string(DESCRIPTION), "Rules",
	                    json_string(RULES), NULL),
	        "create an ACL policy", err) < 0)
		return -1;
	return put(run, "/v1/acl/token",
	           json_object("SecretID", json_string(token), "Description", json_string(DESCRIPTION), "Policies",
	                       json_array(json_object("Name", json_string(POLICY), NULL)), NULL),
	           "create an ACL token", err);
}

int snapshot_token_add(struct kube_client *client, const struct cluster_state *state, const struct server *leader,
                       const struct access *access, const struct lease_check *lease, int64_t deadline_ms,
                       struct err *err)
{
	const struct token_run run = { client, leader, access, deadline_ms, *lease };
	_cleanup_free_ char *accessor = NULL;
	char *token = NULL;
	int status = read_token(client, state, deadline_ms, &token, err);

	if (status == 0 && token)
		status = find(&run, token, &accessor, err);
	if (status == 0 && token && !accessor)
		status = create(&run, token, err);
	free_secret(token);
	return status;
}

int snapshot_token_remove(struct kube_client *client, const struct cluster_state *state, const struct server *leader,
                          const struct access *access, int64_t deadline_ms, struct err *err)
{
	const struct token_run run = { client, leader, access, deadline_ms, { 0 } };
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL();
	_cleanup_free_ char *accessor = NULL, *path = NULL;
	enum acl_response word;
	char *token = NULL;
	int status = read_token(client, state, deadline_ms, &token, err);

	if (status == 0 && token)
		status = find(&run, token, &accessor, err);
	free_secret(token);
	if (status < 0 || !accessor)
		return status;
	path = xasprintf("/v1/acl/token/%s", accessor);
	call.method = KUBE_DELETE;
	call.path = path;
	return ask(&run, &call, ACL_RESPONSE_UNKNOWN_TOKEN, "delete the token of the schedule", &word, err);
}
