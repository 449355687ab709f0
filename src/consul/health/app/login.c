/* This file implements the "token" step for a pod that logs in with an auth method. */
#include "consul/model/app/binding_rule.h"
#include "consul/model/redact.h"
#include "judge.h"

static const char *account_of(const struct app *app)
{
	const char *name = json_string_at(app->pod, "spec.serviceAccountName");

	return str_is_empty(name) ? "default" : name;
}

/* Returns the name of a mesh pod's service, or NULL if the pod has none or several. */
static const char *mesh_service_of(const struct app *app)
{
	const char *name = json_string_at(app->pod, "metadata.annotations|consul.hashicorp.com/connect-service");

	if (!app_is_in_mesh(app))
		return NULL;
	if (!str_is_empty(name))
		return strchr(name, ',') ? NULL : name;
	name = NULL;
	JSON_FOR_EACH (service, app->services) {
		if (!app_is_selected_by(app, service))
			continue;
		if (name)
			return NULL;
		name = json_string_at(service, "metadata.name");
	}
	return name;
}

static enum binding_match rule_match(const struct app *app, const cJSON *rule, const char *account)
{
	return binding_selector_match(json_string_at(rule, "Selector"), app->reference.namespace_name, account);
}

static enum binding_match best_match(const struct app *app, const char *account)
{
	enum binding_match best = cJSON_IsArray(app->binding_rules.json) ? BINDING_NO : BINDING_UNKNOWN;

	JSON_FOR_EACH (rule, app->binding_rules.json) {
		const enum binding_match match = rule_match(app, rule, account);

		best = match > best ? match : best;
	}
	return best;
}

/*
 * Returns whether a login grants exactly one identity: that of the service named after the ServiceAccount. At least one
 * binding rule must certainly match, and every rule that may match must bind that service.
 */
static bool binds_only_account_name(const struct app *app)
{
	JSON_FOR_EACH (rule, app->binding_rules.json)
		if (rule_match(app, rule, account_of(app)) != BINDING_NO &&
		    (!str_equal(json_string_at(rule, "BindType"), "service") ||
		     !str_equal(json_string_at(rule, "BindName"), "${serviceaccount.name}")))
			return false;
	return best_match(app, account_of(app)) == BINDING_YES;
}

static void quote_selectors(const struct judge *judge)
{
	_cleanup_strv_ struct strv selectors = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	JSON_FOR_EACH (rule, judge->app->binding_rules.json) {
		const char *selector = json_string_at(rule, "Selector");
		_cleanup_free_ char *quoted = redact_quote(selector ? selector : "");

		strv_addf(&selectors, "`%s`", quoted);
	}
	list = list_names(&selectors);
	if (selectors.count > 0)
		step_cause(judge, "The binding rules of the auth method %s have these selectors: %s.",
		           judge->app->settings.auth_method, list);
	else
		step_cause(judge, "The auth method %s has no binding rule.", judge->app->settings.auth_method);
}

static void next_list_rules(const struct judge *judge)
{
	_cleanup_free_ char *method = shell_quote(judge->app->settings.auth_method);

	step_next(judge, judge->servers, "kubectl consul exec {set} -- acl binding-rule list -method %s", method);
}

static void explain_account_name(const struct judge *judge, const char *service)
{
	_cleanup_free_ char *name = shell_quote(service);

	step_cause(judge,
	           "With ACLs, a mesh pod's ServiceAccount must have the same name as the pod's Consul service: %s. "
	           "Create that ServiceAccount if it does not exist, and assign it to the pod.",
	           service);
	step_next(judge, judge->own, "kubectl create serviceaccount %s {namespace}", name);
	if (judge->app->reference.kind->can_restart)
		step_next(judge, judge->own, "kubectl set serviceaccount %s %s {namespace}", judge->workload, name);
	else
		next_edit(judge, NULL);
}

static bool judge_binding(const struct judge *judge)
{
	const struct app *app = judge->app;
	const char *account = account_of(app), *service = mesh_service_of(app);
	const bool has_other_name = service && !str_equal(service, account);

	if (best_match(app, account) == BINDING_NO) {
		step_set(judge, APP_FAILED, "no binding rule matches the ServiceAccount %s", account);
		step_cause(judge, "Consul denies a login that matches no binding rule.");
		quote_selectors(judge);
	} else if (has_other_name && binds_only_account_name(app)) {
		step_set(judge, APP_FAILED, "the ServiceAccount %s is not named after the service %s", account,
		         service);
		step_cause(judge,
		           "The login returns a token that has only the service identity %s, which is the name of the "
		           "ServiceAccount.",
		           account);
	} else {
		return false;
	}
	if (has_other_name && best_match(app, service) != BINDING_NO)
		explain_account_name(judge, service);
	else
		next_list_rules(judge);
	return true;
}

static void judge_rejected_login(const struct judge *judge)
{
	const struct app *app = judge->app;
	const char *account = account_of(app);

	step_set(judge, APP_FAILED, "the log shows that the pod cannot log in through the auth method %s",
	         app->settings.auth_method);
	if (best_match(app, account) == BINDING_YES) {
		step_cause(judge,
		           "A binding rule matches the ServiceAccount %s. The role that it binds may not exist, or the "
		           "servers may be unable to verify the pod's token with the Kubernetes API. The servers' logs "
		           "show the reason.",
		           account);
		step_next(judge, judge->servers, "kubectl consul logs {set}");
		return;
	}
	if (cJSON_IsArray(app->binding_rules.json)) {
		quote_selectors(judge);
		step_cause(judge,
		           "The plugin cannot determine whether any of these binding rules matches. Check that at "
		           "least one matches the ServiceAccount %s.",
		           account);
	} else {
		step_cause(judge, "The binding rules could not be read. Check that one matches the ServiceAccount %s.",
		           account);
	}
	next_list_rules(judge);
}

void judge_login(const struct judge *judge)
{
	const struct app *app = judge->app;
	const char *method = app->settings.auth_method;
	const bool is_rejected = log_has(judge, WORDS("unable to login", "failed to login", "error logging in"));

	if (app->auth_method.status == 404) {
		step_set(judge, APP_FAILED, "the auth method %s does not exist", method);
		step_cause(judge, "The pod logs in to Consul with this auth method. The Helm chart's ACL job creates "
		                  "the auth method during each Helm upgrade.");
		step_next(judge, judge->servers, "kubectl consul exec {set} -- acl auth-method list");
	} else if ((is_rejected || !app->status.ready) && judge_binding(judge)) {
		return;
	} else if (is_rejected) {
		judge_rejected_login(judge);
	} else if (log_has(judge, WORDS("ACL not found"))) {
		step_set(judge, APP_FAILED, "the log shows that Consul does not recognize the pod's token");
		step_cause(judge, "The pod gets a new token from the auth method %s each time it starts.", method);
		next_restart(judge);
	} else {
		step_set(judge, APP_NOT_CHECKED, "the pod gets its token from the auth method %s", method);
	}
}
