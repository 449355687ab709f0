/* This file implements the "token" step for a pod that logs in with an auth method. */
#include "consul/model/app/binding_rule.h"
#include "consul/model/redact.h"
#include "judge.h"

static const char *account_of(const struct app *app)
{
	const char *name = json_string_at(app->pod, "spec.serviceAccountName");

	return str_is_empty(name) ? "default" : name;
}

static struct fact rule_match(const struct app *app, const cJSON *rule, const char *account)
{
	return binding_selector_match(json_string_at(rule, "Selector"), app->reference.namespace_name, account);
}

static struct fact best_match(const struct app *app, const char *account)
{
	struct fact best =
	    cJSON_IsArray(app->binding_rules.json) ? fact_of(false) : fact_unread(&app->binding_rules.err);

	JSON_FOR_EACH (rule, app->binding_rules.json)
		best = fact_or(best, rule_match(app, rule, account));
	return best;
}

/*
 * Returns whether a login grants exactly one identity: that of the service named after the ServiceAccount. At least one
 * binding rule must certainly match, and every rule that may match must bind that service.
 */
static bool binds_only_account_name(const struct app *app)
{
	JSON_FOR_EACH (rule, app->binding_rules.json)
		if (!fact_is_no(rule_match(app, rule, account_of(app))) &&
		    (!str_equal(json_string_at(rule, "BindType"), "service") ||
		     !str_equal(json_string_at(rule, "BindName"), "${serviceaccount.name}")))
			return false;
	return fact_is_yes(best_match(app, account_of(app)));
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
	const char *account = account_of(app), *service = app_mesh_service(app);
	const bool has_other_name = service && !str_equal(service, account);

	if (fact_is_no(best_match(app, account))) {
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
	if (has_other_name && !fact_is_no(best_match(app, service)))
		explain_account_name(judge, service);
	else
		next_list_rules(judge);
	return true;
}

static void judge_rejected_login(const struct judge *judge)
{
	const struct app *app = judge->app;
	const char *account = account_of(app);

	step_set(judge, APP_WARNING, "the log shows that the pod cannot log in through the auth method %s",
	         app->settings.auth_method);
	if (fact_is_yes(best_match(app, account))) {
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

static struct fact has_login(const struct judge *judge)
{
	const struct token_holders *holders = &judge->state->diagnostics.tokens;
	const struct inventory_workload *workload = inventory_at(&judge->state->inventory, judge->app->status.ip);

	for (size_t i = 0; workload && holders->are_logins_known && i < workload->pod_count; i++)
		if (str_equal(workload->pods[i].uid, judge->app->status.uid))
			return login_tokens_cover(&holders->logins, workload, &workload->pods[i],
			                          judge->state->taken_at);
	return fact_unread(&holders->err);
}

void judge_login(const struct judge *judge)
{
	const struct app *app = judge->app;
	const char *method = app->settings.auth_method;
	const struct app_line *denial = logged_error(judge, APP_LINE_TOKEN).line;
	const bool is_rejected = denial && str_has_any(denial->words, WORDS("login", "logging in"));

	if (app->auth_method.status == 404) {
		step_set(judge, APP_FAILED, "the auth method %s does not exist", method);
		step_cause(judge, "The pod logs in to Consul with this auth method. The Helm chart's ACL job creates "
		                  "the auth method during each Helm upgrade.");
		step_next(judge, judge->servers, "kubectl consul exec {set} -- acl auth-method list");
	} else if ((is_rejected || !app->status.ready) && judge_binding(judge)) {
		return;
	} else if (fact_is_yes(has_login(judge)) && app->status.ready) {
		step_set(judge, APP_OK, "Consul has a login token that matches the pod");
	} else if (fact_is_no(has_login(judge)) && !is_rejected) {
		step_set(judge, APP_FAILED, "Consul has no login token that matches the pod");
		step_cause(judge,
		           "The token was deleted, has expired, or was lost in a snapshot restore. The pod logs in "
		           "only when it starts.");
		judge->step->is_observed = true;
		next_restart(judge);
	} else if (is_rejected) {
		judge_rejected_login(judge);
	} else if (denial && strstr(denial->words, "ACL not found")) {
		step_set(judge, APP_WARNING, "the log shows that Consul does not recognize the pod's token");
		step_cause(judge, "The pod gets a new token from the auth method %s each time it starts.", method);
		next_restart(judge);
	} else {
		step_set(judge, APP_NOT_CHECKED, "the pod gets its token from the auth method %s", method);
	}
}
