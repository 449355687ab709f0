/*
 * This part of the "token" step searches the logs of servers and client agents for denied requests from the pod's
 * address.
 */
#include "consul/model/redact.h"
#include "judge.h"
#include "util/clock.h"

struct denial {
	const struct log_group *group;
	const char *logger; /* The name of the pod that logged the denial. */
	/*
	 * Whether the last line of `group` is about a request from the application's workload. A log group keeps only
	 * the text of its last line. If this member is false, that text may describe another client's request.
	 */
	bool is_own;
	bool goes_on;
};

static bool is_of_workload(const struct app *app, const char *address)
{
	JSON_FOR_EACH (pod, app->pods)
		if (address && app_pod_is_active(pod) && str_equal(json_string_at(pod, "status.podIP"), address))
			return true;
	return false;
}

static bool has_last_line(const struct app *app, const struct log_group *group)
{
	bool is_own = false;

	ARRAY_FOR_EACH (sender, group->senders, group->sender_count) {
		if (sender->last_at < group->all.last_at)
			continue;
		if (!is_of_workload(app, sender->address))
			return false;
		is_own = true;
	}
	return is_own;
}

/*
 * Returns whether the pod has recently sent one of the group's requests. Lines from before the container started are
 * ignored, because they are about an earlier token or about another pod that had the same address.
 */
static bool has_sent(const struct judge *judge, const struct log_group *group)
{
	const struct app *app = judge->app;
	const struct kube_container *container = app_container_status(app);
	const int64_t since = container && container->running ? container->started_at : app->status.created_at;
	_cleanup_strv_ struct strv recent = STRV_INIT;

	log_group_add_senders(group, judge->state->taken_at, &recent);
	ARRAY_FOR_EACH (sender, group->senders, group->sender_count)
		if (str_equal(sender->address, app->status.ip) && sender->last_at >= since)
			return strv_contains(&recent, sender->address);
	return false;
}

static void search_log(const struct judge *judge, const char *logger, const struct recent_log *log, struct denial *best)
{
	ARRAY_FOR_EACH (group, log->groups, log->group_count) {
		const enum request_failure failure = group->request.failure;
		struct denial found = { .group = group, .logger = logger };

		if ((failure != REQUEST_DENIED && failure != REQUEST_MAY_NOT_WRITE) || !has_sent(judge, group) ||
		    log_group_is_over(group, judge->state->taken_at))
			continue;
		found.is_own = has_last_line(judge->app, group);
		found.goes_on = log_group_goes_on(group, judge->state->taken_at);
		if (!best->group || 2 * found.is_own + found.goes_on > 2 * best->is_own + best->goes_on)
			*best = found;
	}
}

/*
 * Extracts the missing permission from Consul's error, for example 'service:write' on "db". Returns a new string, or
 * NULL if the error mentions no permission.
 */
static char *missing_permission(const char *error)
{
	static const char marker[] = "lacks permission ";
	const char *at = strstr(error, marker);
	_cleanup_buf_ struct buf text = BUF_TEXT;

	if (!at)
		return NULL;
	for (at += strlen(marker); *at; at++)
		if (*at != '\\')
			buf_addc(&text, *at);
	return redact_quote(buf_text(&text));
}

/*
 * Advises how to grant the application a missing permission. The suggested commands show policies but never the token,
 * because `acl token read` would print the token's secret.
 */
void advise_permission(const struct judge *judge)
{
	const char *policy = json_string_at(json_first(json_get(judge->app->token.json, "Policies")), "Name");
	_cleanup_free_ char *word = policy ? shell_quote(policy) : NULL;

	if (app_client_secret(judge->app, &judge->app->settings.token)) {
		step_cause(judge,
		           "To grant permissions, add --key-prefix PREFIX or --policy NAME to the command below.");
		next_client_app(judge, &judge->app->settings.token);
		return;
	}
	step_cause(judge, "If the application needs a permission, add it to a policy of the token with `acl policy "
	                  "update`. The option -rules replaces all rules, so include the existing ones.");
	if (policy)
		step_next(judge, judge->servers, "kubectl consul exec {set} -- acl policy read -name %s", word);
	else
		step_next(judge, judge->servers, "kubectl consul exec {set} -- acl policy list");
}

static void explain_denial(const struct judge *judge, const struct denial *denial)
{
	const struct failed_request *request = &denial->group->request;
	const enum app_result result = denial->is_own && denial->goes_on ? APP_FAILED : APP_WARNING;
	_cleanup_free_ char *permission = denial->is_own ? missing_permission(request->error) : NULL;
	_cleanup_free_ char *error = redact_quote(request->error);
	_cleanup_free_ char *age = clock_format_age(judge->state->taken_at - denial->group->all.last_at);
	const bool is_anonymous =
	    str_has_any(request->error, WORDS("anonymous token", "00000000-0000-0000-0000-000000000002"));

	step_cause(judge, "%s logged that it denied the request %s from this pod's address, most recently %s ago.",
	           denial->logger, request->endpoint, age);
	if (permission && !is_anonymous) {
		step_set(judge, result, "the token lacks the permission %s", permission);
		advise_permission(judge);
		return;
	}
	step_set(judge, result, "Consul denies requests from this pod");
	if (denial->is_own && is_anonymous)
		step_cause(judge, "The application sent no token with that request.");
	if (denial->is_own)
		step_cause(judge, "The error is: %s", error);
	if (cluster_state_server_by_name(judge->state, denial->logger))
		step_next(judge, judge->servers, "kubectl consul logs {set}");
	else
		step_next(judge, judge->servers, "kubectl consul health -o wide {set}");
}

void judge_denials(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct client_pods *agents = &judge->state->inventory.inspected;
	struct denial denial = { 0 };
	const char *manager;

	/*
	 * With hostNetwork, every process on the node uses the pod's address, so a denial cannot be attributed to the
	 * pod.
	 */
	if (!app->status.ip || !app_pod_is_active(app->pod) || json_bool_at(app->pod, "spec.hostNetwork", false))
		return;
	ARRAY_FOR_EACH (server, judge->state->servers, judge->state->server_count)
		search_log(judge, server->name, &server->diagnostics.log, &denial);
	ARRAY_FOR_EACH (agent, agents->items, agents->count)
		search_log(judge, agent->pod.name, &agent->log, &denial);
	if (!denial.group)
		return;
	/*
	 * If the token changed after the container started, the step's warning already advises a restart. That warning
	 * is kept, because the outdated token explains "ACL not found".
	 */
	if (judge->step->result == APP_WARNING && strstr(denial.group->request.error, "ACL not found") &&
	    value_is_newer_than_container(judge, &app->settings.token, &manager))
		return;
	/*
	 * The step may already have a warning that is based on the application's log. The denial in the log of a Consul
	 * server or client agent is more specific, so it replaces that warning.
	 */
	replace_string(&judge->step->cause, NULL);
	strv_release(&judge->step->next);
	explain_denial(judge, &denial);
}
