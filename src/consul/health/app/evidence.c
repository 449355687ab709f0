/*
 * Each step first judges the application's settings: "failed" if they cannot work, and "warning" if they might not.
 * This file then compares that result with the watched requests, and with what the application and Consul have logged.
 */
#include "consul/health/evidence/onset.h"
#include "consul/model/logs/log_patterns.h"
#include "judge.h"
#include "util/clock.h"

/* An older error that has not recurred is never more than a warning. */
#define PROOF_S ((int64_t)60 * 60)
/* An error is not described as current after this time without a repetition. */
#define QUIET_S         ((int64_t)120)
#define SIDECAR_START_S ((int64_t)30)

static const struct {
	enum app_line_kind kind;
	const char *detail;
	enum cure_id cure; /* Applies if the step has found no cause. */
} errors[APP_STEPS] = {
	[APP_POD] = { APP_LINE_ERROR, "the log shows an error about Consul", CURE_APP_LOGS_ERROR },
	[APP_SERVERS] = { APP_LINE_SERVER, "Consul responds to the pod with a server error",
	                  CURE_APP_REQUEST_REJECTED },
	[APP_ADDRESS] = { APP_LINE_ADDRESS, "the log shows that the pod cannot connect to Consul",
	                  CURE_APP_CANNOT_CONNECT },
	[APP_NETWORK] = { APP_LINE_TIMEOUT, "the log shows that the connection to Consul times out",
	                  CURE_APP_CANNOT_CONNECT },
	[APP_TLS] = { APP_LINE_TLS, "the log shows a TLS error", CURE_APP_TLS_ERROR },
	[APP_TOKEN] = { APP_LINE_TOKEN, "Consul denies requests from this pod", CURE_APP_DENIED },
	[APP_SERVICE] = { APP_LINE_REGISTRATION, "the agent does not know the pod's service or check",
	                  CURE_APP_REGISTRATION_LOST },
	[APP_DNS] = { APP_LINE_LOOKUP, "the log shows that a name does not resolve", CURE_APP_LOOKUP_FAILS },
};

/* Returns whether the watched requests, or an open connection, have got past the point at which the error occurred. */
static bool is_contradicted(const struct app *app, const struct app_error *error)
{
	const struct app_line *line = error->line;

	/* An idle connection can be older than the fault, or can belong to a handshake that fails. */
	if (fact_is_yes(error->is_current) && app->traffic.succeeded + app->traffic.failed == 0)
		return false;
	if (line->kind == APP_LINE_LOOKUP && (app->dns.name || app->dns.has_answer))
		return false;
	if (line->kind == APP_LINE_LOOKUP || (line->kind >= APP_LINE_ADDRESS && line->kind <= APP_LINE_TLS) ||
	    line->is_vague)
		return app->traffic.agent;
	return app->traffic.succeeded > 0 && app->traffic.failed == 0 && line->kind != APP_LINE_REGISTRATION;
}

/* Returns whether the application only had to wait for its sidecar agent, which now has a leader. */
static bool is_of_sidecar_start(const struct app *app, const struct app_error *error)
{
	const char *name = json_string_at(pod_agent_container(app->pod), "name");
	const struct kube_container *agent = name ? kube_pod_container(&app->status, name) : NULL;

	return agent && error->line->at <= agent->started_at + SIDECAR_START_S &&
	       (error->has_gone_on || app_instance_of(app, app->pod)) &&
	       (error->line->kind == APP_LINE_ADDRESS || error->line->kind == APP_LINE_SERVER) &&
	       !fact_is_yes(error->is_current) && app->route.kind == ROUTE_OWN_POD && app->probe.leader.json;
}

/* Other requests that succeed say nothing about a request that Consul cannot serve, such as a value that is too large.
 */
static bool is_just_rejected(const struct judge *judge, const struct app_error *error)
{
	const struct app_line *line = error->line;

	if (line->kind != APP_LINE_ERROR || !error->is_confirmed)
		return false;
	/* A single error does not show how often the application sends that request. */
	if (error->was_retried && error->is_overdue)
		return false;
	return judge->state->taken_at - line->at <= QUIET_S;
}

struct app_error logged_error(const struct judge *judge, enum app_line_kind kind)
{
	const struct app *app = judge->app;
	const struct app_error ended = { .is_current = fact_of(false) };
	struct app_error error = app_log_error(&app->log, kind, judge->state->taken_at);
	const bool is_denied = kind == APP_LINE_TOKEN && fact_is_no(app->has_permission);

	if (fact_is_no(error.is_current) || (kind == APP_LINE_TOKEN && fact_is_yes(app->has_permission)) ||
	    is_of_sidecar_start(app, &error))
		return ended;
	/* The lookup of another host concerns Consul only if Consul is the resolver. */
	if (kind == APP_LINE_LOOKUP && error.line->is_vague && !app->dns.has_answer &&
	    !text_mentions_consul(error.line->words))
		return ended;
	/* Another process in the pod, or a less frequent request, may still fail, so a recurring error remains a
	 * warning. */
	if (is_contradicted(app, &error)) {
		const bool repeats = kind == APP_LINE_ERROR && error.is_recurring && error.line->is_of_consul;

		if (!is_denied && !repeats && !is_just_rejected(judge, &error) &&
		    (error.is_overdue || error.line->is_vague ||
		     (kind != APP_LINE_TOKEN && !fact_is_yes(error.is_current))))
			return ended;
		/* Consul logs every request that it rejects. Nomad's client words its errors as Consul's client does.
		 */
		if ((kind == APP_LINE_TOKEN || kind == APP_LINE_SERVER) && !error.is_confirmed &&
		    !err_is_set(&app->agent_log_err) && !is_denied)
			return ended;
		error.is_last_word = false;
		if (!is_denied)
			error.is_current = fact_unknown("later requests have succeeded");
	}
	return !error.is_last_word && judge->state->taken_at - error.line->at > APP_RECENT_S ? ended : error;
}

bool has_succeeded(const struct judge *judge)
{
	const struct app_line *line = app_log_error(&judge->app->log, APP_LINE_SUCCESS, judge->state->taken_at).line;

	return line && judge->state->taken_at - line->at <= APP_RECENT_S;
}

/* Returns whether the running program has the settings that the step has judged, and depends on what it has found. */
static struct fact settings_apply(const struct judge *judge, enum app_step_id id)
{
	const struct app_settings *settings = &judge->app->settings;
	const struct kube_value *const values[APP_STEPS] = {
		[APP_ADDRESS] = &settings->address, [APP_TLS] = &settings->ca, [APP_TOKEN] = &settings->token
	};

	if (id == APP_NETWORK && has_succeeded(judge))
		return fact_unknown("its requests have succeeded, and not every network plugin enforces policies");
	if (id == APP_TLS && str_equal(settings->ca_path.name, APP_SYSTEM_CA))
		return fact_unknown("it may trust other CAs too");
	if (!values[id])
		return fact_of(true);
	if (value_is_newer_than_container(judge, values[id]))
		return fact_unknown("it started before that setting was last written");
	return settings->is_complete;
}

static void weigh_silence(const struct judge *judge, enum app_step_id id)
{
	const struct fact applies = settings_apply(judge, id);
	const bool is_confirmed = id == APP_ADDRESS && (logged_error(judge, APP_LINE_LOOKUP).line ||
	                                                logged_error(judge, APP_LINE_TIMEOUT).line);
	struct app_step *step = judge->step;

	if (step->is_observed || weigh_requests(judge, id))
		return;
	if (step->result == APP_FAILED && !fact_is_yes(applies) && !is_confirmed) {
		step->result = APP_WARNING;
		step_cause(judge, "The application may still work, because %s.", fact_why(applies));
	} else if (step->result == APP_WARNING && (id == APP_TLS || id == APP_TOKEN) && has_succeeded(judge) &&
	           !judge->app->lists.filtered) {
		step->result = APP_NOT_CHECKED;
		step_drop_advice(judge);
	}
}

/* An error proves a fault if it keeps recurring, if the step has found its cause, or if the application has given up.
 */
static bool is_proof(const struct judge *judge, enum app_step_id id, const struct app_error *error)
{
	const bool is_lasting = (id == APP_TLS || id == APP_TOKEN) && judge->step->result == APP_NOT_CHECKED;

	if (str_equal(judge->app->status.phase, "Succeeded"))
		return false;
	if (fact_is_yes(error->is_current))
		return true;
	if (!error->is_last_word || judge->state->taken_at - error->line->at > PROOF_S)
		return false;
	if (error->line->is_vague)
		return id >= APP_TLS && id <= APP_SERVICE && judge->step->result == APP_WARNING;
	return (id > APP_SERVERS && judge->step->result == APP_WARNING) || (is_lasting && !error->was_retried) ||
	       app_failing_container(judge->app);
}

/* Returns whether an error was logged around the start of a server, and the servers have recovered since. */
static bool is_of_past_outage(const struct judge *judge, const struct app_line *line)
{
	ARRAY_FOR_EACH (server, judge->state->servers, judge->state->server_count)
		if (server->container && llabs(line->at - server->container->started_at) <= LOG_RETURN_S)
			return judge->assessment->verdict == VERDICT_HEALTHY;
	return false;
}

/* If the address is not known, a name that the cluster DNS cannot resolve is a fault of that address. */
static struct app_error error_of_step(const struct judge *judge, enum app_step_id id)
{
	const struct app *app = judge->app;
	const struct app_error error = logged_error(judge, errors[id].kind);

	if (id == APP_ADDRESS && !error.line && !app->settings.host && app->dns.uses_cluster_dns && !app->dns.name &&
	    !app->dns.has_answer)
		return logged_error(judge, APP_LINE_LOOKUP);
	return error;
}

const struct app_line *logged_missing_key(const struct judge *judge)
{
	const struct app_error error = app_log_error(&judge->app->log, APP_LINE_MISSING, judge->state->taken_at);

	return error.is_recurring && !fact_is_no(error.is_current) ? error.line : NULL;
}

/* An application may also poll for a key that is optional, so this is never more than a warning. */
static void weigh_missing_key(const struct judge *judge)
{
	const struct app_line *line = logged_missing_key(judge);

	if (!line || judge->step->result == APP_FAILED)
		return;
	step_set(judge, APP_WARNING, "the log keeps reporting that a key or another object does not exist");
	step_cause(judge, "Container %s logs: %s", line->logger, line->words);
	step_cure(judge, CURE_APP_KEY_MISSING);
	judge->step->has_error = true;
}

void step_date(const struct judge *judge, const struct log_times *times)
{
	const struct onset onset = { *times, judge->app->log.read_from, &judge->app->status };
	_cleanup_free_ char *since = NULL, *change = NULL;

	if (times->bursts < 2)
		return;
	since = onset_text(&onset, judge->state->taken_at);
	change = onset_change_text(&onset, judge->state);
	step_cause(judge, "(The errors have occurred %s%s%s.)", since, change ? "; " : "", change ? change : "");
}

static void advise_on_error(const struct judge *judge, enum app_step_id id, const struct app_line *line)
{
	struct app_step *step = judge->step;

	if (id == APP_ADDRESS && step->result == APP_FAILED && !judge->app->settings.host)
		next_working_address(judge);
	if (step->next.count > 0 || step->cure)
		return;
	if (id == APP_SERVERS)
		step_next(judge, judge->servers, "kubectl consul health --deep {set}");
	if (id == APP_POD && line->is_of_agent)
		step_cure(judge, CURE_APP_REQUEST_REJECTED);
	else
		step_cure(judge, errors[id].cure);
}

static void weigh_error(const struct judge *judge, enum app_step_id id, const struct app_error error)
{
	const bool is_explained = id > APP_SERVERS && judge->step->result == APP_WARNING;
	const bool follows_address =
	    (id == APP_NETWORK || id == APP_DNS) && judge->report->steps[APP_ADDRESS].result == APP_FAILED;
	_cleanup_free_ char *age = NULL;
	enum app_result result;
	bool is_past;

	if (judge->step->result == APP_FAILED || (follows_address && !is_explained))
		return;
	/* The address step reports a client agent that has no leader. */
	if (id == APP_SERVERS && judge->app->probe.leader.status == 500 &&
	    !route_server(&judge->app->route, judge->state))
		return;
	result = is_proof(judge, id, &error) ? APP_FAILED : APP_WARNING;
	if (result == APP_WARNING && judge->state->taken_at - error.line->at > APP_RECENT_S)
		return;
	is_past = result == APP_WARNING && !is_explained && error.is_overdue &&
	          judge->state->taken_at - error.line->at > QUIET_S;
	if (is_past && id <= APP_NETWORK && judge->app->status.ready && is_of_past_outage(judge, error.line))
		return;
	if (is_past)
		step_set(judge, result, "the log shows an earlier error, which has not recurred");
	else if (id == APP_POD && error.line->is_of_agent)
		step_set(judge, result, "the pod sends a request that Consul cannot serve");
	else
		step_set(judge, result, "%s",
		         is_explained ? judge->step->detail : errors[error.line->is_vague ? APP_POD : id].detail);
	judge->step->has_error = true;
	age = clock_format_age(judge->state->taken_at > error.line->at ? judge->state->taken_at - error.line->at : 0);
	if (error.line->is_of_agent && error.line->is_vague)
		step_cause(judge, "The following request had the pod's token, but may have come from another pod.");
	if (!is_explained || error.line->is_of_agent)
		step_cause(judge, "%s %s logged %s ago: %s", error.line->is_of_agent ? "Consul in" : "Container",
		           error.line->logger, age, error.line->words);
	step_date(judge, &error.streak);
	advise_on_error(judge, id, error.line);
}

void weigh_logs(const struct judge *judge, enum app_step_id id)
{
	const struct app_error error = error_of_step(judge, id);

	if (id == APP_POD)
		weigh_missing_key(judge);
	if (error.line && judge->step->result == APP_FAILED)
		step_date(judge, &error.streak);
	if (error.line)
		weigh_error(judge, id, error);
	else
		weigh_silence(judge, id);
}
