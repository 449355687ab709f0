/* This file asks a server what the application's token can do, and repeats the application's reads with it. */
#include "consul/model/acl_summary.h"
#include "consul/model/api_path.h"
#include "observer.h"
#include "util/format.h"
#include "util/json.h"

static int read_auth_method(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	_cleanup_free_ char *method = format_url("/v1/acl/auth-method/", app->settings.auth_method, "");
	_cleanup_free_ char *rules = format_url("/v1/acl/binding-rules?authmethod=", app->settings.auth_method, "");

	if (app_ask_server(observer, method, NULL, &app->auth_method, err) < 0)
		return -1;
	return app->auth_method.json ? app_ask_server(observer, rules, NULL, &app->binding_rules, err) : 0;
}

/* Asks whether the token now has the permission for its last denied request. This request changes nothing. */
static int read_permission(const struct app_observer *observer, const char *token, struct err *err)
{
	struct app *app = observer->app;
	const struct app_line *line = app_log_error(&app->log, APP_LINE_TOKEN, observer->state->taken_at).line;
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.server = app_server_to_ask(observer->state), .method = KUBE_POST,
	               .path = "/v1/internal/acl/authorize", .token = token);
	_cleanup_(app_response_release) struct app_response response = { 0 };
	_cleanup_free_ char *body = NULL;
	const cJSON *allows;

	if (!line || !line->segment || strchr(line->segment, '<') || !line->accessor ||
	    !str_equal(line->accessor, json_string_at(app->token.json, "AccessorID")))
		return 0;
	body = json_text_take(
	    json_array(json_object("Resource", json_string(line->resource), "Segment", json_string(line->segment),
	                           "Access", json_string(line->access), NULL)));
	call.body = body;
	if (app_call_server(observer, &call, &response, err) < 0)
		return -1;
	allows = json_get(json_first(response.json), "Allow");
	if (cJSON_IsBool(allows))
		app->has_permission = fact_of(cJSON_IsTrue(allows));
	return 0;
}

/* Only the user's token can read the rules. Without them, the summary names the policies. */
static int summarize_token(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	const char *accessor = json_string_at(app->token.json, "AccessorID");
	_cleanup_free_ char *path = format_url("/v1/acl/token/", accessor ? accessor : "", "?expanded=true");
	_cleanup_(app_response_release) struct app_response expanded = { 0 };

	if (accessor && access_token(&observer->cluster->access) &&
	    app_ask_server(observer, path, NULL, &expanded, err) < 0)
		return -1;
	if (app->token.json)
		app->permissions = acl_summary(expanded.json ? expanded.json : app->token.json);
	cJSON_Delete(app->policies);
	app->policies = json_copy_at(expanded.json, "ExpandedPolicies");
	return 0;
}

static bool has_token_of_first_pod(const struct app_observer *observer)
{
	return observer->app != observer->first && observer->first->permissions &&
	       str_equal(observer->app->token_text, observer->first->token_text);
}

static int ask_for_token(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;

	if (fact_is_no(app->settings.token.is_set))
		return app_ask_server(observer, "/v1/acl/token/" APP_ANONYMOUS_ACCESSOR, NULL, &app->token, err);
	if (!app_may_send_token(app, observer->state) || !app->token_text)
		return 0;
	if (has_token_of_first_pod(observer)) {
		app->token.json = cJSON_Duplicate(observer->first->token.json, true);
		app->permissions = xstrdup(observer->first->permissions);
		app->policies = cJSON_Duplicate(observer->first->policies, true);
	} else if (app_ask_server(observer, "/v1/acl/token/self", app->token_text, &app->token, err) < 0 ||
	           summarize_token(observer, err) < 0) {
		return -1;
	}
	return read_permission(observer, app->token_text, err);
}

int app_read_token(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	const struct access *access = &observer->cluster->access;
	const bool can_search =
	    access_token(access) && access_via(access) != VIA_EXEC && app_server_to_ask(observer->state);

	if (!app_has_acls(observer->state))
		return 0;
	if (app->settings.auth_method)
		return strchr(app->settings.auth_method, '$') ? 0 : read_auth_method(observer, err);
	if (ask_for_token(observer, err) < 0)
		return -1;
	if (app->permissions || !can_search ||
	    (!app->settings.may_have_other_token && app_may_send_token(app, observer->state)) ||
	    (!app->traffic.agent && !app->settings.host))
		return 0;
	if (app_search_token(observer, err) < 0)
		return -1;
	return app->settings.is_token_guessed ? ask_for_token(observer, err) : 0;
}

static bool is_list(const struct app_response *response)
{
	return (response->status == 200 || response->status == 404) && !err_is_set(&response->err);
}

/* Consul does not mark a filtered result for the anonymous token, so an empty result is compared with the user's. */
static int repeat_read(const struct app_observer *observer, const char *path, const char *token, struct err *err)
{
	struct app_lists *lists = &observer->app->lists;
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.server = app_server_to_ask(observer->state), .path = path, .token = token);
	_cleanup_(app_response_release) struct app_response own = { 0 }, users = { 0 };
	bool is_empty;

	if (app_call_server(observer, &call, &own, err) < 0)
		return -1;
	if (!is_list(&own))
		return 0;
	is_empty = !json_first(own.json);
	if (is_empty && access_token(&observer->cluster->access) &&
	    app_ask_server(observer, path, NULL, &users, err) < 0)
		return -1;
	/* Since Consul 1.20, the mark also counts items that the request's own filter would remove. */
	call.is_filtered &= !strstr(path, "&filter=");
	lists->has_results |= !is_empty;
	lists->repeated += *token || !is_empty || is_list(&users);
	if ((is_list(&users) ? json_first(users.json) != NULL : call.is_filtered) && !lists->is_emptied) {
		replace_string(&lists->filtered, xstrdup(path));
		lists->is_emptied = is_empty;
		lists->is_marked = call.is_filtered;
	}
	return 0;
}

/* If the pod was not seen reading a list, the prefixes that its spec names are read instead. */
int app_read_lists(const struct app_observer *observer, struct err *err)
{
	const struct app *app = observer->app, *first = observer->first;
	const char *token = app->token.json && app->token_text ? app->token_text : "";
	_cleanup_strv_ struct strv paths = STRV_INIT, others = STRV_INIT;

	strv_add_except(&others, &app->traffic.lists, &first->traffic.lists);
	if (has_token_of_first_pod(observer) && app->traffic.lists.count > 0 && others.count == 0 &&
	    !first->lists.filtered && first->lists.repeated == first->traffic.lists.count) {
		observer->app->lists.repeated = app->traffic.lists.count;
		return 0;
	}
	strv_add_all(&paths, &app->traffic.lists);
	if (paths.count == 0 && *token && !app->traffic.is_authorized)
		ARRAY_FOR_EACH (prefix, app->settings.prefixes.items, app->settings.prefixes.count)
			strv_addf(&paths, API_KV_PATH "%s?stale&keys&separator=/", *prefix);
	ARRAY_FOR_EACH (path, paths.items, paths.count)
		if (app_has_acls(observer->state) && repeat_read(observer, *path, token, err) < 0)
			return -1;
	return 0;
}
