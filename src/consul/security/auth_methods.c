#include "consul/security/auth_methods.h"

#include "consul/agent/http.h"
#include "consul/model/logs/log_patterns.h"

/* Consul can parse this JWT. It has the header {"alg":"RS256"}, no claims, and no valid signature. */
#define INVALID_JWT "eyJhbGciOiJSUzI1NiJ9.e30.AAAA"

#define LOGIN_SUBJECT "whether pods can log in through auth method %s"

void auth_methods_release(struct auth_methods *methods)
{
	strv_release(&methods->failures);
	gaps_release(&methods->gaps);
}

/*
 * Classifies Consul's response to a test login with an invalid JWT. "lookup failed" means that the auth method works,
 * because Consul says this only after the API server has accepted the reviewer JWT and examined the invalid one.
 * The test creates no token, but the leader logs one error for each test.
 */
static void judge_response(const struct agent_call *call, const char *name, const struct progress *progress,
                           struct auth_methods *methods)
{
	static const char *const failures[] = {
		"Unauthorized", "is forbidden", "x509: ", "dial tcp", "not found", NULL
	};
	/* Do not quote the response to a successful login, because it contains a token. */
	_cleanup_free_ char *answer = call->http_status == 200 ? xstrdup("the login succeeded") : agent_message(call);

	if (strstr(answer, "lookup failed"))
		progress_notify(progress, "auth method %s checked: Kubernetes accepts its reviewer JWT", name);
	else if (str_has_any(answer, failures))
		strv_addf(&methods->failures, "Pods cannot log in through auth method %s. Consul responds: %s", name,
		          answer);
	else if (err_is_set(&call->err))
		gaps_addf(&methods->gaps, GAP_CLIENTS, &call->err, NULL, LOGIN_SUBJECT, name);
	else
		gaps_skip(&methods->gaps, GAP_CLIENTS, answer, LOGIN_SUBJECT, name);
}

int auth_methods_test(const struct acl_caller *caller, const struct acl_set *acls, const struct progress *progress,
                      struct auth_methods *ret, struct err *err)
{
	const struct acl_list *methods = &acls->of[ACL_KIND_METHOD];
	_cleanup_free_ struct agent_call *calls = xcalloc(methods->count + 1, sizeof(*calls));
	_cleanup_strv_ struct strv names = STRV_INIT, bodies = STRV_INIT;
	int status;

	ARRAY_FOR_EACH (method, methods->items, methods->count) {
		if (!method->is_kubernetes || *method->scope)
			continue;
		strv_take(&bodies, json_text_take(json_object("AuthMethod", json_string(method->name), "BearerToken",
		                                              json_string(INVALID_JWT), NULL)));
		calls[names.count] = (struct agent_call)AGENT_CALL(.server = caller->server, .method = KUBE_POST,
		                                                   .path = LOG_TEST_LOGIN_PATH,
		                                                   .body = bodies.items[names.count], .token = "");
		strv_take(&names, str_visible(method->name, 0));
	}
	status = agent_call_all(caller->client, caller->access, calls, names.count,
	                        kube_deadline(caller->client, REQUEST_VERDICT, caller->deadline_ms), err);
	for (size_t i = 0; status == 0 && i < names.count; i++)
		judge_response(&calls[i], names.items[i], progress, ret);
	agent_calls_release(calls, names.count);
	return status;
}
