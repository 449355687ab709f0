/* This file parses the Secrets and Consul's responses, and chooses the next step of the ACL setup. */
#include "acl_setup.h"

#include <string.h>

#include "consul/model/migrations.h"
#include "consul/model/tokens/own_policies.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define RESET_INDEX  "reset index: "
#define PROBE_HEADER "X-Consul-Token:"
/* This is the ID of the policy global-management. The ID is used because the policy can be renamed. */
#define GLOBAL_ID "00000000-0000-0000-0000-000000000001"

static const struct {
	const char *name;
	const char *description;
	const char *rules;
} rows[ACL_POLICIES] = {
	[ACL_PROBE] = {
	    .name = "kubectl-consul-probe",
	    .description = "readiness probe of the servers, made by kubectl-consul",
	    .rules = "operator = \"read\"",
	},
	[ACL_AGENT] = {
	    .name = "kubectl-consul-agent",
	    .description = "the servers themselves, made by kubectl-consul",
	    .rules = OWN_RULES_OF_SERVERS,
	},
	[ACL_CLIENT] = {
	    .name = "kubectl-consul-client",
	    .description = "client agents, made by kubectl-consul",
	    .rules = OWN_RULES_OF_AGENTS,
	},
	[ACL_DATAPLANE] = {
	    .name = "kubectl-consul-dataplane",
	    .description = "consul-dataplane, made by kubectl-consul",
	    .rules = OWN_RULES_OF_DATAPLANE,
	},
};

char *acl_path(const char *kind, const char *name)
{
	struct buf path = BUF_TEXT;

	buf_addf(&path, "/v1/acl/%s/", kind);
	buf_add_url(&path, name);
	return buf_detach(&path);
}

/* ------------------------------------------------------------------------------ Consul's responses */

/* Returns the index in a message such as "…(specified 5, reset index: 11)", or -1 if the text has no reset index. */
static int64_t reset_index_in(const char *text)
{
	const char *at = strstr(text, RESET_INDEX);
	_cleanup_free_ char *digits = NULL;
	int64_t index;

	if (!at)
		return -1;
	at += strlen(RESET_INDEX);
	digits = xstrndup(at, strspn(at, "0123456789"));
	return str_to_int64(digits, &index) == 0 ? index : -1;
}

/*
 * Returns true for a temporary error, such as a missing or changing leader, after which the request can be retried. The
 * first request might nevertheless have created its object.
 */
static bool passes(long http_status, const char *text)
{
	static const char *const words[] = { "legacy mode",
		                             "No cluster leader",
		                             "Raft leader not found in server lookup mapping",
		                             "leadership lost",
		                             "leadership transfer in progress",
		                             "not the leader",
		                             NULL };

	return str_has_any(text, words) || http_status == 429 || http_status == 503;
}

/*
 * The message text must be inspected, because Consul returns status 500 for many different errors. The messages match
 * Consul 1.8.7 to 1.22.
 */
enum acl_response acl_read(long http_status, const char *text, int64_t *ret_reset_index)
{
	int64_t index;

	if (http_status == 200)
		return ACL_RESPONSE_FINE;
	index = reset_index_in(text);
	if (index >= 0) {
		*ret_reset_index = index;
		return ACL_RESPONSE_BOOTSTRAPPED;
	}
	if (strstr(text, "ACL support disabled"))
		return ACL_RESPONSE_OFF;
	if (passes(http_status, text))
		return ACL_RESPONSE_NOT_YET;
	if (strstr(text, "already in use") || strstr(text, "already exists"))
		return ACL_RESPONSE_TAKEN;
	if (strstr(text, "ACL not found") || strstr(text, "Cannot find token to delete"))
		return ACL_RESPONSE_UNKNOWN_TOKEN;
	if (http_status == 403)
		return ACL_RESPONSE_DENIED;
	return http_status == 404 ? ACL_RESPONSE_TOO_OLD : ACL_RESPONSE_OTHER;
}

int acl_decode_bootstrap(const char *text, size_t length, char **ret_token, char **ret_path, struct err *err)
{
	_cleanup_json_secret_ cJSON *json = json_parse_or_null(text, length);
	const char *token = json_string_at(json, "SecretID"), *accessor = json_string_at(json, "AccessorID");
	_cleanup_err_ struct err cause = ERR_INIT;

	/* The error must not quote the response, which contains a secret. */
	if (!json)
		return err_set(err, ERR_PROTOCOL, "the response to the bootstrap request is not JSON");
	if (!token || !accessor || access_check_token(token, &cause) < 0)
		return err_set(err, ERR_PROTOCOL, "the response to the bootstrap request contains no token");
	*ret_path = acl_path("token", accessor);
	*ret_token = xstrdup(token);
	return 0;
}

/* --------------------------------------------------------------------- the tokens that servers need */

const char *acl_policy_name(int which)
{
	return rows[which].name;
}

int acl_decode_policies(const char *text, size_t length, bool has[ACL_TOKENS], struct err *err)
{
	_cleanup_json_ cJSON *list = NULL;

	if (json_parse(text, length, &list, err) < 0)
		return err_wrap(err, "cannot parse the list of ACL policies");
	if (!cJSON_IsArray(list))
		return err_set(err, ERR_PROTOCOL, "the response is not a list of ACL policies");
	JSON_FOR_EACH (item, list)
		for (int i = 0; i < ACL_TOKENS; i++)
			if (str_equal(json_string_at(item, "Name"), rows[i].name))
				has[i] = true;
	return 0;
}

char *acl_policy_update(int which, const char *text, size_t length, char **ret_path)
{
	_cleanup_json_ cJSON *policy = json_parse_or_null(text, length);

	if (which != ACL_CLIENT || !migration_is_pending(MIGRATION_CLIENT_RULES, policy) ||
	    !json_string_at(policy, "ID"))
		return NULL;
	*ret_path = acl_path("policy", json_string_at(policy, "ID"));
	json_set(policy, "Rules", json_string(rows[which].rules));
	json_set(policy, "Hash", NULL);
	return json_text(policy);
}

char *acl_policy_body(int which)
{
	return json_text_take(json_object("Name", json_string(rows[which].name), "Description",
	                                  json_string(rows[which].description), "Rules", json_string(rows[which].rules),
	                                  NULL));
}

char *acl_token_body(int which, const char *secret)
{
	return json_text_take(json_object("SecretID", json_string(secret), "Description",
	                                  json_string(rows[which].description), "Policies",
	                                  json_array(json_object("Name", json_string(rows[which].name), NULL)), NULL));
}

char *acl_management_body(const char *secret)
{
	return json_text_take(json_object("SecretID", json_string(secret), "Description",
	                                  json_string("management token, made by kubectl-consul"), "Policies",
	                                  json_array(json_object("ID", json_string(GLOBAL_ID), NULL)), NULL));
}

static int take_token(const char *token, const char *key, char **ret_token, struct err *err)
{
	_cleanup_err_ struct err cause = ERR_INIT;

	if (!token || access_check_token(token, &cause) < 0)
		return err_set(err, ERR_INVALID, "the Secret key \"%s\" contains no valid ACL token", key);
	*ret_token = xstrdup(token);
	return 0;
}

int acl_decode_agent(const char *text, char **ret_token, struct err *err)
{
	_cleanup_json_secret_ cJSON *json = json_parse_or_null(text, strlen(text));

	if (!json)
		return err_set(err, ERR_INVALID, "the key \"agent.json\" does not contain valid JSON");
	return take_token(json_string_at(json, "acl.tokens.agent"), "agent.json", ret_token, err);
}

int acl_decode_probe(const char *text, char **ret_token, struct err *err)
{
	_cleanup_secret_ char *token = NULL;

	if (str_starts_with(text, PROBE_HEADER)) {
		text += strlen(PROBE_HEADER);
		text += strspn(text, " ");
		token = xstrndup(text, strcspn(text, "\r\n"));
	}
	return take_token(token, "probe", ret_token, err);
}

/* ----------------------------------------------------------------------------------------- the next step */

static struct acl_step step(enum acl_step_kind kind, int which)
{
	return (struct acl_step){ kind, which };
}

/* Returns the next step while the management token has not been confirmed as valid. */
static struct acl_step next_management(const struct acl_state *state)
{
	if (state->missing)
		return step(ACL_STEP_MISSING, 0);
	if (state->management == ACL_NOT_ASKED)
		return step(ACL_STEP_ASK_MANAGEMENT, 0);
	if (state->given)
		return step(ACL_STEP_NOT_GIVEN, 0);
	if (!state->bootstrapped)
		return step(ACL_STEP_BOOTSTRAP, 0);
	return step(state->may_reset ? ACL_STEP_RESET : ACL_STEP_LOST, 0);
}

/*
 * Returns the index of the next token to look up in Consul. Returns -1 if the first unconfirmed token was already
 * looked up and Consul does not know it. Returns ACL_TOKENS if Consul knows all tokens. The setup is then complete,
 * because tokens are created last, so no management token is needed.
 */
static int next_to_ask(const struct acl_state *state)
{
	for (int i = 0; i < ACL_TOKENS; i++)
		if (state->token[i] != ACL_YES)
			return state->token[i] == ACL_NO ? -1 : i;
	return ACL_TOKENS;
}

struct acl_step acl_next(const struct acl_state *state)
{
	int ask = state->may_reset ? -1 : next_to_ask(state);

	if (ask >= 0)
		return ask == ACL_TOKENS ? step(ACL_STEP_DONE, 0) : step(ACL_STEP_ASK_TOKEN, ask);
	if (state->management != ACL_YES)
		return next_management(state);
	if (state->unkept)
		return step(state->revives ? ACL_STEP_RECREATE_TOKEN : ACL_STEP_STORE, 0);
	if (!state->policies_asked)
		return step(ACL_STEP_ASK_POLICIES, 0);
	for (int i = 0; i < ACL_TOKENS; i++)
		if (!state->policy[i])
			return step(ACL_STEP_ADD_POLICY, i);
	for (int i = 0; i < ACL_TOKENS; i++)
		if (state->token[i] != ACL_YES)
			return step(state->token[i] == ACL_NO ? ACL_STEP_ADD_TOKEN : ACL_STEP_ASK_TOKEN, i);
	return step(ACL_STEP_DONE, 0);
}
