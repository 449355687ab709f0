/* The "token" step checks whether the servers accept the application's ACL token. */
#include "consul/model/access.h"
#include "judge.h"
#include "util/clock.h"

static bool grants_nothing(const cJSON *token)
{
	static const char *const lists[] = { "Policies", "Roles", "ServiceIdentities", "NodeIdentities",
		                             "TemplatedPolicies" };

	ARRAY_FOR_EACH (list, lists, ARRAY_SIZE(lists))
		if (json_first(json_get(token, *list)))
			return false;
	return token != NULL;
}

static void judge_unanswered(const struct judge *judge, const struct app_response *response)
{
	if (response->words)
		step_set(judge, APP_NOT_CHECKED, "Consul responded with status %ld: %s", response->status,
		         response->words);
	else
		step_unread(judge, "the servers' response", &response->err);
}

static void judge_anonymous(const struct judge *judge, const struct self *self)
{
	const struct app *app = judge->app;
	const cJSON *secret = app_client_secret(app, &app->settings.address);
	const struct app_line *denial = logged_error(judge, APP_LINE_TOKEN).line;
	const struct inventory_workload *agents =
	    inventory_at(&judge->state->inventory, json_string_at(app->route.pod, "status.podIP"));
	/*
	 * Servers, and client agents that the plugin created, use the anonymous token for a request without a token.
	 * Any other agent may be configured to use a default token instead.
	 */
	const bool is_anonymous = route_server(&app->route, judge->state) || (agents && agents->is_ours);

	if (judge_anonymous_denial(judge))
		return;
	if (denial && access_is_unknown_token(denial->words)) {
		step_set(judge, APP_WARNING, "Consul does not recognize the pod's token, which the spec does not show");
		next_client_app(judge, &app->settings.token);
	} else if (app->lists.is_emptied && !app->traffic.is_authorized) {
		step_set(judge, APP_WARNING, "the pod's spec contains no token, and ACLs hide what the pod reads");
		step_cause(judge, "Without a token, GET %.*s returns nothing.", (int)strcspn(app->lists.filtered, "?"),
		           app->lists.filtered);
		next_client_app(judge, &app->settings.token);
	} else if (!app->settings.host) {
		step_set(judge, result_without_address(judge), "the pod's spec contains no token");
	} else if (self->acls_allow == 1 || app->settings.container == pod_agent_container(app->pod)) {
		step_set(judge, APP_NOT_USED, "the pod needs no token for Consul's API");
	} else if (is_anonymous && grants_nothing(app->token.json)) {
		step_set(judge, APP_WARNING, "the pod's spec contains no token, and the default ACL policy is deny");
		step_cause(judge, "Unless the application gets a token in another way, Consul denies its requests or "
		                  "returns empty results.");
		next_client_app(judge, secret ? &app->settings.address : &app->settings.token);
	} else {
		step_set(
		    judge, app->token.json && !err_is_set(&app->agent_log_err) ? APP_NOT_USED : APP_NOT_CHECKED,
		    "the pod's spec contains no token, so the agent's default token or the anonymous token applies");
	}
}

/* Returns whether the running container may have a token that has since been replaced in its Secret. */
static bool may_be_replaced(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct app_line *denial = logged_error(judge, APP_LINE_TOKEN).line;
	int64_t created_at;

	if (!value_is_newer_than_container(judge, &app->settings.token))
		return false;
	return (denial && !denial->resource) ||
	       (clock_parse_rfc3339(json_string_at(app->token.json, "CreateTime"), &created_at) == 0 &&
	        created_at > app_container_status(app)->started_at);
}

static void judge_valid(const struct judge *judge, const struct self *self)
{
	const struct app *app = judge->app;
	const struct app_line *denial = logged_error(judge, APP_LINE_TOKEN).line;
	_cleanup_free_ char *origin = value_origin(&app->settings.token);

	if (may_be_replaced(judge)) {
		step_set(judge, APP_WARNING, "%s changed after the container started", origin);
		step_cause(judge,
		           "The current token is valid, but the application may still be using a previous token.");
		next_restart(judge);
	} else if (self->acls_allow == 0 && grants_nothing(app->token.json)) {
		step_set(judge, app->lists.is_emptied && app->traffic.agent ? APP_FAILED : APP_WARNING,
		         "the token in %s has no permissions", origin);
		step_cause(judge, "The token is valid, but it has no policy, role or identity.");
		next_client_app(judge, &app->settings.token);
	} else if (denial && (strstr(denial->words, "anonymous token lacks") ||
	                      str_equal(denial->accessor, APP_ANONYMOUS_ACCESSOR))) {
		step_set(judge, APP_WARNING, "the application does not send the token in %s", origin);
		next_edit(judge, NULL);
	} else if (!judge_denial(judge) && !judge_filtered_reads(judge)) {
		step_set(judge, APP_OK, "the token in %s%s is valid; its permissions: %s", origin,
		         app->settings.is_token_guessed ? ", which the application is assumed to use," : "",
		         app->permissions);
	}
}

static void judge_given(const struct judge *judge, const struct self *self)
{
	const struct app *app = judge->app;
	const struct kube_value *token = &app->settings.token;
	_cleanup_free_ char *origin = value_origin(token);

	if (fact_is_no(token->is_set)) {
		step_set(judge, APP_FAILED, "the token file %s does not exist", token->name);
		next_client_app(judge, token);
	} else if (!token->text) {
		step_unknown_value(judge, token);
	} else if (app->token.err.kind == ERR_INVALID || (token->is_variable && str_has_control(token->text))) {
		step_set(judge, APP_FAILED, "the value in %s is not a well-formed token", origin);
		step_cause(judge, "The value contains a space, a line break or another invalid character. For example, "
		                  "`echo` without -n adds a line break.");
		next_edit(judge, token);
	} else if (!app_may_send_token(app, judge->state)) {
		step_set(judge, APP_NOT_CHECKED, "cannot confirm that the token belongs to these servers");
		if (app->has_named_servers)
			return;
		step_cause(judge, "The token was not checked, because it may belong to another Consul cluster and must "
		                  "not be sent to the wrong servers. If the application does use these servers, "
		                  "confirm this by specifying their namespace with -n.");
		step_next(judge, judge->servers, "kubectl consul health --from %s/%s {set}",
		          app->reference.namespace_name, judge->workload);
	} else if (app->token.json) {
		judge_valid(judge, self);
	} else if (app->token.words && judge->assessment->leader &&
	           (access_is_unknown_token(app->token.words) || strstr(app->token.words, "token does not exist"))) {
		step_set(judge, APP_FAILED, "Consul does not recognize the token in %s", origin);
		step_cause(judge, "The token was deleted, has expired, was lost in a snapshot restore, or belongs to "
		                  "another cluster.");
		if (app_client_secret(app, token))
			step_cause(judge, "`client app` restores the options that it has recorded.");
		next_client_app(judge, token);
	} else {
		judge_unanswered(judge, &app->token);
	}
}

void judge_token(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct server *server = app_server_to_ask(judge->state);

	if (app_may_use_other_cluster(app, judge->state))
		step_set(judge, APP_NOT_CHECKED, "the application may use another cluster");
	else if (!server)
		step_set(judge, APP_NOT_CHECKED, "no server responded");
	else if (server->view.self.acls_enabled == 0)
		step_set(judge, APP_NOT_USED, "ACLs are disabled");
	else if (app->settings.auth_method)
		judge_login(judge);
	else if (fact_is_no(app->settings.token.is_set) && !app->settings.token.name)
		judge_anonymous(judge, &server->view.self);
	else
		judge_given(judge, &server->view.self);
}
