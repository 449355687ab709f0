/* See live.h: Consul's ACLs. The API lists all kinds of objects, and writes only tokens and policies. */
#include "live.h"

#include <stdlib.h>
#include <string.h>

#include "script.h"
#include "util/clock.h"
#include "util/json.h"

#define MANAGEMENT_ID "00000000-0000-0000-0000-000000000001"
#define ANONYMOUS_ID  "00000000-0000-0000-0000-000000000002"

static cJSON *new_id(struct live *live)
{
	return json_stringf("ac1000%02x-0000-4000-8000-%012d", live->state.generation, ++live->serial);
}

void live_set_acl(struct live *live, const char *kind, const char *key, cJSON *object)
{
	_cleanup_json_ cJSON *index = live_next_index(live);

	if (object)
		json_set(object, "ModifyIndex", TAKE(index));
	json_set(json_member(live->data, kind), key, object);
}

static const cJSON *token_of(const struct live *live, const struct apiserver_request *request)
{
	_cleanup_free_ char *secret = apiserver_request_header(request, "X-Consul-Token");

	return json_find(json_get(live->data, "tokens"), "SecretID", secret ? secret : "anonymous");
}

static bool is_recovery_token(const struct live *live, size_t index, const char *token)
{
	const cJSON *loaded = json_get(json_get(live->runtime, "tokens"), live->names[index]);

	return str_equal(token, json_string_at(loaded, "agent_master"));
}

static bool allows_by_default(const struct live *live, size_t index)
{
	const cJSON *pod = live_server_pod(live, index);

	return strstr(json_string_at(pod, "metadata.annotations|kubectl-consul/server"),
	              "\"default_policy\":\"allow\"");
}

bool live_check_token(struct live *live, size_t index, const struct apiserver_request *request,
                      struct http_answer *answer)
{
	_cleanup_free_ char *token = apiserver_request_header(request, "X-Consul-Token");
	const bool is_of_acls = str_starts_with(request->path, "/v1/acl/");

	if (!live_has_acls(live, index)) {
		if (is_of_acls)
			live_answer_text(answer, 401, "ACL support disabled");
		return !is_of_acls;
	}
	if (str_starts_with(request->path, "/v1/status/") || str_ends_with(request->path, "/bootstrap"))
		return true;
	if (token &&
	    (token_of(live, request) || (strstr(request->path, "/agent/") && is_recovery_token(live, index, token))))
		return true;
	if (!token && (str_ends_with(request->path, "/authorize") || (!is_of_acls && allows_by_default(live, index))))
		return true;
	if (!token && str_ends_with(request->path, "/members"))
		live_answer_text(answer, 200, "[]");
	else
		live_answer_text(answer, 403, token ? "ACL not found" : "Permission denied");
	return false;
}

/* Gives each link to a policy both the ID and the name. Returns false if a policy does not exist. */
static bool resolve_links(const struct live *live, cJSON *token)
{
	const cJSON *policies = json_get(live->data, "policies");
	cJSON *link;

	cJSON_ArrayForEach (link, json_member(token, "Policies")) {
		const char *id = json_string_at(link, "ID");
		const cJSON *policy =
		    id ? json_find(policies, "ID", id) : json_get(policies, json_string_at(link, "Name"));

		if (!policy)
			return false;
		json_set(link, "ID", json_copy_at(policy, "ID"));
		json_set(link, "Name", json_copy_at(policy, "Name"));
	}
	return true;
}

char *live_format_time(int64_t wall_s, int milliseconds)
{
	_cleanup_free_ char *text = clock_format_rfc3339(wall_s);

	return xasprintf("%.*s.%03dZ", (int)strlen(text) - 1, text, milliseconds);
}

/* The tokens of a new Raft log get other milliseconds than those of the lost one, however fast the machine is. */
static void put_token(struct live *live, cJSON *token, bool is_new, struct http_answer *answer)
{
	const cJSON *tokens = json_get(live->data, "tokens");
	const cJSON *present = json_get(tokens, json_string_or(token, "AccessorID", ""));
	_cleanup_free_ char *now = live_format_time(clock_wall_s(), (int)live->state.generation);

	if (!is_new && !present) {
		live_answer_text(answer, 500, "Cannot find token");
		return;
	}
	if (!json_get(token, "SecretID"))
		json_set(token, "SecretID", is_new ? new_id(live) : json_copy_at(present, "SecretID"));
	if (!json_get(token, "AccessorID"))
		json_set(token, "AccessorID", new_id(live));
	if (is_new && json_find(tokens, "SecretID", json_string_at(token, "SecretID"))) {
		live_answer_text(answer, 500, "Invalid Token: SecretID is already in use");
		return;
	}
	if (!resolve_links(live, token)) {
		live_answer_text(answer, 500, "No such ACL policy");
		return;
	}
	if (is_new)
		json_set(token, "CreateTime", json_string(now));
	live_set_acl(live, "tokens", json_string_at(token, "AccessorID"), cJSON_Duplicate(token, true));
	live_answer_json(answer, 200, cJSON_Duplicate(token, true));
}

static void update_token(struct live *live, const char *accessor, cJSON *token, struct http_answer *answer)
{
	const cJSON *present = json_get(json_get(live->data, "tokens"), accessor);

	if (!present) {
		live_answer_text(answer, 500, "Cannot find token");
		return;
	}
	json_set(token, "AccessorID", json_string(accessor));
	json_set(token, "SecretID", json_copy_at(present, "SecretID"));
	json_set(token, "CreateTime", json_copy_at(present, "CreateTime"));
	put_token(live, token, false, answer);
}

static void put_policy(struct live *live, cJSON *policy, bool is_new, struct http_answer *answer)
{
	const cJSON *policies = json_get(live->data, "policies");

	if (is_new && json_get(policies, json_string_at(policy, "Name"))) {
		live_answer_text(answer, 500, "Invalid Policy: A Policy with this Name already exists");
		return;
	}
	if (!json_get(policy, "ID"))
		json_set(policy, "ID", new_id(live));
	live_set_acl(live, "policies", json_string_at(policy, "Name"), cJSON_Duplicate(policy, true));
	live_answer_json(answer, 200, cJSON_Duplicate(policy, true));
}

static void bootstrap(struct live *live, const cJSON *body, struct http_answer *answer)
{
	_cleanup_json_ cJSON *policy = cJSON_Parse("{\"ID\":\"" MANAGEMENT_ID "\",\"Name\":\"global-management\"}");
	_cleanup_json_ cJSON *anonymous = cJSON_Parse(
	    "{\"AccessorID\":\"" ANONYMOUS_ID "\",\"SecretID\":\"anonymous\",\"Description\":\"Anonymous Token\"}");
	_cleanup_json_ cJSON *token = cJSON_Parse(
	    "{\"Description\":\"Bootstrap Token (Global Management)\",\"Policies\":[{\"ID\":\"" MANAGEMENT_ID "\"}]}");

	if (json_get(live->runtime, "reset")) {
		json_set(live->runtime, "reset", NULL);
	} else if (json_first(json_get(live->data, "tokens"))) {
		live_answer_text(answer, 403, "Permission denied: ACL bootstrap no longer allowed (reset index: 11)");
		return;
	}
	put_policy(live, policy, true, answer);
	put_token(live, anonymous, true, answer);
	json_set(token, "SecretID", json_copy_at(body, "BootstrapSecret"));
	put_token(live, token, true, answer);
}

static void answer_list(const cJSON *objects, struct http_answer *answer)
{
	cJSON *list = cJSON_CreateArray();

	JSON_FOR_EACH (object, objects)
		cJSON_AddItemToArray(list, cJSON_Duplicate(object, true));
	live_answer_json(answer, 200, list);
}

static void answer_rights(const struct apiserver_request *request, const cJSON *questions, struct http_answer *answer)
{
	_cleanup_free_ char *token = apiserver_request_header(request, "X-Consul-Token");
	cJSON *list = cJSON_CreateArray();

	JSON_FOR_EACH (question, questions)
		cJSON_AddItemToArray(list,
		                     json_object("Allow", json_bool(token && !str_equal(token, "anonymous")), NULL));
	live_answer_json(answer, 200, list);
}

/* Reads or deletes one token or policy. */
static void answer_object(struct live *live, const struct apiserver_request *request, struct http_answer *answer)
{
	const bool is_token = strstr(request->path, "/token/");
	const char *last = strrchr(request->path, '/') + 1;
	const cJSON *objects = json_get(live->data, is_token ? "tokens" : "policies");
	const cJSON *object = json_get(objects, last) ? json_get(objects, last) : json_find(objects, "ID", last);

	if (str_equal(last, "self"))
		object = token_of(live, request);
	if (!object) {
		live_answer_text(answer, is_token ? 403 : 404, "ACL not found");
	} else if (str_equal(request->method, "GET")) {
		live_answer_json(answer, 200, cJSON_Duplicate(object, true));
	} else {
		strv_addf(&live->events, "deleted the ACL object %s",
		          json_string_or(object, is_token ? "Description" : "Name", ""));
		live_set_acl(live, objects->string, object->string, NULL);
		live_answer_text(answer, 200, "true");
	}
}

void live_answer_acl(struct live *live, const struct apiserver_request *request, struct http_answer *answer)
{
	_cleanup_json_ cJSON *body = cJSON_Parse(request->body);
	const char *rest = strstr(request->path, "/acl/") + strlen("/acl/");
	const bool writes = str_equal(request->method, "PUT");

	if (str_equal(rest, "bootstrap"))
		bootstrap(live, body, answer);
	else if (str_equal(rest, "authorize"))
		answer_rights(request, body, answer);
	else if (str_is_one_of(rest, WORDS("tokens", "policies", "roles", "auth-methods", "binding-rules")))
		answer_list(json_get(live->data, rest), answer);
	else if (writes && str_starts_with(rest, "token/"))
		update_token(live, strchr(rest, '/') + 1, body, answer);
	else if (writes && str_equal(rest, "token"))
		put_token(live, body, true, answer);
	else if (writes && str_starts_with(rest, "policy"))
		put_policy(live, body, !strchr(rest, '/'), answer);
	else if (str_starts_with(rest, "token/") || str_starts_with(rest, "policy/"))
		answer_object(live, request, answer);
	else if (str_starts_with(rest, "auth-method/"))
		live_answer_text(answer, 200,
		                 "{\"Type\":\"kubernetes\",\"Config\":{\"Host\":\"https://kubernetes.default.svc\"}}");
	else
		answer_list(NULL, answer);
}
