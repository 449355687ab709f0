/* This file describes the requests that were watched, and corrects what the steps have inferred from the spec. */
#include <inttypes.h>

#include "consul/model/api_path.h"
#include "judge.h"

static bool has_logged_failure(const struct app_report *report)
{
	ARRAY_FOR_EACH (step, report->steps, APP_STEPS)
		if (step->result == APP_FAILED && step->has_error)
			return true;
	return false;
}

static bool has_advice(const struct app_report *report)
{
	ARRAY_FOR_EACH (step, report->steps, APP_STEPS)
		if (step->result >= APP_WARNING)
			return true;
	return false;
}

void judge_requests(const struct judge *judge)
{
	const struct app_watch *watch = &judge->first->watch;
	const struct app_traffic total = app_watch_total(watch);
	const int64_t count = total.succeeded + total.failed, seconds = (watch->duration_ms + 500) / 1000;
	const bool has_missing_key = logged_missing_key(judge);
	_cleanup_strv_ struct strv parts = STRV_INIT;
	size_t unseen = 0;

	ARRAY_FOR_EACH (traffic, watch->pods, watch->count)
		unseen += !traffic->agent;
	if (total.failed > 0)
		strv_addf(&parts, "%" PRId64 " request%s in %" PRId64 "s, %" PRId64 " failed", count, PLURAL(count),
		          seconds, total.failed);
	else if (count > 0)
		strv_addf(&parts, "%" PRId64 " request%s in %" PRId64 "s, %s%s", count, PLURAL(count), seconds,
		          count > 1 ? "all " : "",
		          total.has_transactions || has_missing_key ? "answered" : "successful");
	else if (watch->duration_ms > 0 && total.connections == 0)
		strv_addf(&parts, "saw no request in %" PRId64 "s", seconds);
	if (total.connections > 0)
		strv_addf(&parts, "%" PRId64 " open connection%s%s", total.connections, PLURAL(total.connections),
		          count == 0 ? ", idle or in a blocking query" : "");
	if (total.agent && unseen > 0)
		strv_addf(&parts, "saw nothing from %zu of %zu pods", unseen, watch->count);
	if (total.has_transactions)
		strv_add(&parts, "Consul does not log the results of transactions");
	if (has_missing_key && count > 0)
		strv_add(&parts, "Consul does not log that a key is missing");
	if (watch->content.no_key)
		strv_add(&parts, "the keys that it reads do not exist");
	gaps_subjects(&watch->gaps, &parts);
	if (!total.agent)
		strv_add(&parts, "the other steps rely on the spec and the logs");
	judge->step->detail = strv_join(&parts, "; ", "; ");
	if (total.failed > 0)
		judge->step->result = judge->report->verdict == APP_VERDICT_FAILED ? APP_FAILED : APP_WARNING;
	else if (total.agent && (count > 0 || !has_logged_failure(judge->report)))
		judge->step->result = APP_OK;
	if (total.failed > 0 && !has_advice(judge->report))
		step_cure(judge, CURE_APP_REQUEST_REJECTED);
}

bool judge_filtered_reads(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct app_lists *lists = &app->lists;
	const char *service = lists->filtered ? strstr(lists->filtered, "/service/") : NULL;
	const bool is_of_keys = lists->filtered && str_starts_with(lists->filtered, API_KV_PATH);
	const bool is_overridable = app->settings.may_have_other_token && app->settings.token.is_variable;
	const bool is_observed = app->traffic.lists.count > 0;
	_cleanup_free_ char *path = NULL, *name = NULL;

	if (!lists->filtered)
		return false;
	path = api_path_name(lists->filtered);
	if (is_of_keys || service)
		name =
		    api_path_name(is_of_keys ? lists->filtered + strlen(API_KV_PATH) : service + strlen("/service/"));
	step_set(judge, APP_WARNING, "ACLs hide %s results of GET %s", lists->is_emptied ? "all" : "some", path);
	step_cause(judge,
	           "%s Consul omits what the token may not read, and reports no error. The token's permissions: %s.",
	           is_observed ? "The plugin repeated this request of the pod with the pod's token."
	                       : "The pod's spec names this prefix, but the plugin saw no request for it.",
	           app->permissions);
	if (lists->is_marked)
		step_cause(judge, "Consul's response has the header X-Consul-Results-Filtered-By-ACLs.");
	judge->step->is_observed = true;
	/* A token with few permissions is meant to see only a part of all keys, services or nodes. */
	if ((!lists->is_emptied && str_is_empty(name)) || str_starts_with(path, "/v1/health/state/")) {
		judge->step->result = APP_OK;
		return true;
	}
	if (lists->is_emptied && is_observed && !lists->has_results && !is_overridable)
		judge->step->result = APP_FAILED;
	if (is_of_keys)
		step_cause(judge, "The request needs the permission 'key:read' on \"%s\".", name);
	else
		step_cause(judge, "A lookup needs read access to both the service and its nodes.");
	advise_permission(judge, is_of_keys ? "key" : "service", "read", name);
	/* New permissions do not end a blocking query. */
	if (!is_observed)
		next_restart(judge);
	return true;
}

/* Returns whether the requests show that the pod's token, whichever that is, allows what the pod does. */
static bool proves_token(const struct app *app)
{
	const struct app_traffic *traffic = &app->traffic;

	if (traffic->lists.count > 0)
		return traffic->failed == 0 && app->lists.repeated == traffic->lists.count && !app->lists.filtered;
	return traffic->failed == 0 && traffic->is_authorized;
}

bool weigh_requests(const struct judge *judge, enum app_step_id id)
{
	const struct app *app = judge->app;
	struct app_step *step = judge->step;
	const bool has_requests = app->traffic.succeeded + app->traffic.failed > 0;

	if (!app->traffic.agent || id < APP_ADDRESS || id > APP_TOKEN || (id == APP_TOKEN && !proves_token(app)))
		return false;
	if (step->result == APP_OK || step->result == APP_NOT_USED)
		return true;
	if (step->result == APP_FAILED && !has_requests) {
		step->result = APP_WARNING;
		step_cause(judge, "The pod has an open connection to %s, but a new connection may fail.",
		           app->traffic.agent);
		return true;
	}
	/* A running process, or an open connection, can outlast a change that will break the next one. */
	if (step->result == APP_FAILED) {
		_cleanup_free_ char *cause = TAKE(step->cause);

		step_cause(judge, "This step works now, but may fail after a restart: %s.%s%s", step->detail,
		           cause ? " " : "", cause ? cause : "");
	} else {
		step_drop_advice(judge);
	}
	if (id == APP_TOKEN)
		step_set(judge, APP_OK, "ACLs allow the pod's requests");
	else if (id == APP_TLS && !app->settings.host)
		step_set(judge, APP_OK, "if the pod uses TLS, the handshake succeeds");
	else
		step_set(judge, APP_OK, "the pod reaches %s", app->traffic.agent);
	return true;
}
