#include "consul/security/owner_token.h"

#include "acl_setup.h"
#include "consul/agent/http.h"

enum { TRIED_TOKENS_MAX = 5 };

static bool is_worth_trying(const struct acl_set *saved, const struct acl_item *token)
{
	_cleanup_err_ struct err unusable = ERR_INIT;

	return token->expires_at == 0 && acl_set_is_management(saved, token) &&
	       access_check_token(token->secret, &unusable) == 0;
}

int owner_token_find_working(const struct acl_caller *caller, const struct acl_set *saved, const char **ret_secret,
                             struct err *err)
{
	int tries = 0;

	*ret_secret = NULL;
	ARRAY_FOR_EACH (token, saved->of[ACL_KIND_TOKEN].items, saved->of[ACL_KIND_TOKEN].count) {
		_cleanup_free_ char *accessor = NULL;

		if (!is_worth_trying(saved, token) || tries++ >= TRIED_TOKENS_MAX)
			continue;
		if (acl_token_find(caller, token->secret, &accessor, err) < 0)
			return -1;
		if (accessor) {
			*ret_secret = token->secret;
			break;
		}
	}
	return 0;
}

/*
 * Bootstraps ACLs, and returns the new management token and its API path. Fails with ERR_UNAVAILABLE if Consul refuses.
 * If the reason is that ACLs are already bootstrapped, *ret_reset_index is set to a value above 0.
 */
static int try_bootstrap(const struct acl_caller *caller, char **ret_secret, char **ret_path, int64_t *ret_reset_index,
                         struct err *err)
{
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_PUT, .path = "/v1/acl/bootstrap", .token = "");

	if (agent_call(caller->client, caller->server, caller->access, &call, caller->deadline_ms, err) < 0)
		return -1;
	if (call.http_status == 200)
		return acl_decode_bootstrap(buf_text(&call.answer), call.answer.len, ret_secret, ret_path, err);
	if (acl_read(call.http_status, buf_text(&call.answer), ret_reset_index) != ACL_RESPONSE_BOOTSTRAPPED)
		*ret_reset_index = 0;
	agent_refused(&call, caller->server, "bootstrap ACLs", "acl:write", err);
	err->kind = ERR_UNAVAILABLE;
	return -1;
}

int owner_token_revive(const struct acl_caller *caller, const struct acl_set *saved, struct err *err)
{
	_cleanup_secret_ char *body = acl_management_body(access_token(caller->access)), *temporary = NULL;
	_cleanup_free_ char *path = NULL;
	struct access access = { .via = VIA_TUNNEL };
	struct acl_caller manager = *caller;
	int64_t reset_index = 0;

	manager.access = &access;
	if (owner_token_find_working(caller, saved, &access.given, err) < 0)
		return -1;
	if (!access.given && try_bootstrap(caller, &temporary, &path, &reset_index, err) < 0) {
		if (reset_index > 0)
			replace_string(&err->hint, xstrdup("pass a current management token with --token-file; if all "
			                                   "are lost, see: kubectl consul explain acl-denied"));
		return -1;
	}
	if (temporary)
		access.given = temporary;
	if (acl_put(&manager, "/v1/acl/token", cJSON_Parse(body), "create the management token", err) < 0)
		return -1;
	return path ? acl_token_delete(caller, strrchr(path, '/') + 1, err) : 0;
}
