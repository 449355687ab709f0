/* This file runs the steps of `health --from` for each pod, and reports the pod with the worst verdict. */
#include <ctype.h>

#include "consul/health/output/json.h"
#include "judge.h"

enum { LOG_LINES_SHOWN = 3 };

#define LOCK_SHOWN_S ((int64_t)65 * 60)

static const struct {
	const char *name;
	judge_function *judge;
} steps[APP_STEPS] = {
	[APP_POD] = { "pod", judge_pod },
	[APP_SERVERS] = { "servers", judge_servers },
	[APP_ADDRESS] = { "address", judge_address },
	[APP_NETWORK] = { "network", judge_network },
	[APP_TLS] = { "tls", judge_tls },
	[APP_TOKEN] = { "token", judge_token },
	[APP_SERVICE] = { "service", judge_service },
	[APP_DNS] = { "dns", judge_dns },
};

const char *app_step_name(enum app_step_id step)
{
	return steps[step].name;
}

const char *app_result_name(enum app_result result)
{
	static const char *const names[] = { [APP_NOT_CHECKED] = "not checked",
		                             [APP_NOT_USED] = "not used",
		                             [APP_OK] = "ok",
		                             [APP_WARNING] = "warning",
		                             [APP_FAILED] = "failed" };

	return names[result];
}

const char *app_verdict_name(enum app_verdict verdict)
{
	static const char *const names[] = {
		[APP_VERDICT_OK] = "OK", [APP_VERDICT_FAILED] = "FAILED", [APP_VERDICT_UNKNOWN] = "UNKNOWN"
	};

	return names[verdict];
}

/*
 * Selects the last few distinct log lines. Lines that differ only in their digits, such as the timestamp, are treated
 * as duplicates.
 */
static void choose_log_lines(const struct app_log *log, int64_t now_s, struct app_report *report)
{
	_cleanup_strv_ struct strv shapes = STRV_INIT;
	size_t indexes[LOG_LINES_SHOWN], count = 0;

	for (size_t i = log->count; i > 0 && count < LOG_LINES_SHOWN; i--) {
		_cleanup_buf_ struct buf shape = BUF_TEXT;
		const struct app_line *line = &log->lines[i - 1];

		if (!line->words || line->is_of_agent ||
		    (now_s - line->at > (line->kind == APP_LINE_LOCK_LOST ? LOCK_SHOWN_S : APP_RECENT_S) &&
		     report->verdict == APP_VERDICT_OK) ||
		    (count > 0 && !str_equal(line->logger, report->log_container)))
			continue;
		report->log_container = line->logger;
		for (const char *at = line->words; *at; at++)
			if (!isdigit((unsigned char)*at))
				buf_addc(&shape, *at);
		if (strv_contains(&shapes, buf_text(&shape)))
			continue;
		strv_add(&shapes, buf_text(&shape));
		indexes[count++] = i - 1;
	}
	while (count > 0)
		strv_add(&report->log, log->lines[indexes[--count]].words);
}

static void run_steps(struct judge judge)
{
	for (enum app_step_id i = APP_POD; i < APP_STEPS; i++) {
		judge.step = &judge.report->steps[i];
		steps[i].judge(&judge);
		weigh_logs(&judge, i);
	}
	/* This comes last, because other steps take a warning about the pod to mean that it is starting or unready. */
	judge.step = &judge.report->steps[APP_POD];
	weigh_other_errors(&judge);
}

static int severity_of(const struct app_report *report)
{
	return report->verdict == APP_VERDICT_FAILED ? 3
	                                             : (report->verdict == APP_VERDICT_UNKNOWN) + report->is_suspicious;
}

/* Sets `shown` and `affected` in the report, and returns the severity of those pods. */
static int compare_pods(const struct judge *first)
{
	const struct app *app = first->app;
	int worst = -1;

	for (size_t i = 0; i <= app->replica_count; i++) {
		_cleanup_(app_report_release) struct app_report report = { 0 };
		struct judge judge = *first;

		judge.app = i == 0 ? app : &app->replicas[i - 1];
		judge.report = &report;
		run_steps(judge);
		judge_verdict(&judge, &app->watch);
		if (severity_of(&report) > worst) {
			worst = severity_of(&report);
			first->report->shown = judge.app;
			strv_release(&first->report->affected);
		}
		if (worst > 0 && severity_of(&report) == worst && judge.app->has_pod)
			strv_add(&first->report->affected, judge.app->status.name);
	}
	return worst;
}

static size_t count_pods(const struct app *app)
{
	size_t count = app->has_pod && !app_pod_is_active(app->pod);

	JSON_FOR_EACH (pod, app->pods)
		count += app_pod_is_active(pod);
	return count;
}

static void add_pod_counts(const struct app *app, struct app_report *report)
{
	const size_t examined = app->replica_count + 1, total = count_pods(app);
	_cleanup_free_ char *rest = total > examined
	                                ? xasprintf("; %zu more %s", total - examined,
	                                            app->watch.duration_ms > 0 ? "only watched" : "not examined")
	                                : xstrdup("");

	if (total < 2 || report->is_brief)
		return;
	if (report->affected.count > 0)
		replace_string(&report->summary, xasprintf("%s (%zu of %zu pods%s)", report->summary,
		                                           report->affected.count, examined, rest));
	else if (report->verdict == APP_VERDICT_OK)
		replace_string(&report->summary,
		               xasprintf("%s (%zu pod%s%s)", report->summary, examined, PLURAL(examined), rest));
}

static void offer_cure(struct app_step *step)
{
	if (step->cure && step->next.count == 0)
		strv_take(&step->next, cure_command(step->cure));
}

static void offer_cures(struct app_report *report)
{
	offer_cure(&report->requests);
	ARRAY_FOR_EACH (step, report->steps, APP_STEPS)
		offer_cure(step);
	ARRAY_FOR_EACH (finding, report->findings, report->finding_count)
		offer_cure(finding);
}

void app_judge(const struct app *app, const struct cluster_state *state, const struct assessment *assessment,
               struct app_report *ret_report)
{
	_cleanup_free_ char *name = xasprintf("%s/%s", app->reference.kind->word, app->reference.name);
	_cleanup_free_ char *workload = shell_quote(name);
	struct judge judge = { .app = app,
		               .first = app,
		               .state = state,
		               .assessment = assessment,
		               .report = ret_report,
		               .step = &ret_report->requests,
		               .servers = cluster_state_target(state),
		               .own = cluster_state_target(state),
		               .workload = workload };
	struct judge shown;
	int severity;

	judge.own.namespace_name = app->reference.namespace_name;
	severity = compare_pods(&judge);
	shown = judge;
	shown.app = ret_report->shown;
	run_steps(shown);
	weigh_content(shown);
	weigh_findings(shown);
	judge_verdict(&shown, &app->watch);
	/* Findings and the content of results do not say which pods they affect. */
	if (severity_of(ret_report) != severity)
		strv_release(&ret_report->affected);
	add_pod_counts(app, ret_report);
	judge_requests(&shown);
	offer_cures(ret_report);
	ret_report->log_container = shown.app->log_container;
	choose_log_lines(&shown.app->log, state->taken_at, ret_report);
}

void app_step_release(struct app_step *step)
{
	free(step->detail);
	free(step->cause);
	strv_release(&step->next);
}

void app_report_release(struct app_report *report)
{
	ARRAY_FOR_EACH (step, report->steps, APP_STEPS)
		app_step_release(step);
	ARRAY_FOR_EACH (finding, report->findings, report->finding_count)
		app_step_release(finding);
	free(report->findings);
	app_step_release(&report->requests);
	free(report->summary);
	strv_release(&report->affected);
	strv_release(&report->log);
	*report = (struct app_report){ 0 };
}

static cJSON *cure_json(const struct app_step *step)
{
	return json_string(step->cure ? step->cure->name : NULL);
}

static cJSON *findings_json(const struct app_report *report)
{
	cJSON *list = cJSON_CreateArray();

	ARRAY_FOR_EACH (finding, report->findings, report->finding_count)
		cJSON_AddItemToArray(list, json_object("code", json_string(finding->detail), "cause",
		                                       json_string(finding->cause), "next",
		                                       json_strings(&finding->next), "cure", cure_json(finding), NULL));
	return list;
}

/* The layout of this function mirrors the JSON that it builds. */
/* clang-format off */
cJSON *app_report_json(const struct app_report *report, const struct app *app, const struct cluster_state *state)
{
	const struct app_traffic total = app_watch_total(&app->watch);
	const bool is_watched = app->watch.duration_ms > 0;
	cJSON *list = cJSON_CreateArray();

	for (size_t i = 0; i < APP_STEPS; i++)
		cJSON_AddItemToArray(list, json_object("name", json_string(steps[i].name),
						       "result", json_string(app_result_name(report->steps[i].result)),
						       "detail", json_string(report->steps[i].detail),
						       "cause", json_string(report->steps[i].cause),
						       "next", json_strings(&report->steps[i].next),
						       "cure", cure_json(&report->steps[i]),
						       NULL));
	return json_object("apiVersion", json_string(OUTPUT_API_VERSION),
			   "kind", json_string("ApplicationHealth"),
			   "metadata", json_object("namespace", json_string(app->reference.namespace_name),
						   "name", json_stringf("%s/%s", app->reference.kind->word, app->reference.name),
						   NULL),
			   "cluster", json_object("namespace", json_string(state->namespace_name),
						  "name", json_string(state->set.name),
						  NULL),
			   "pod", json_string(report->shown->status.name),
			   "pods", json_object("total", json_int((int64_t)count_pods(app)),
					       "examined", json_int((int64_t)app->replica_count + app->has_pod),
					       "affected", json_strings(&report->affected),
					       NULL),
			   "verdict", json_string(app_verdict_name(report->verdict)),
			   "summary", json_string(report->summary),
			   "suspicious", report->verdict == APP_VERDICT_UNKNOWN ? json_bool(report->is_suspicious) : NULL,
			   "hint", json_string(report->hint),
			   "requests", json_object("result", json_string(app_result_name(report->requests.result)),
						   "detail", json_string(report->requests.detail),
						   "cure", cure_json(&report->requests),
						   "successful", is_watched ? json_int(total.succeeded) : NULL,
						   "failed", is_watched ? json_int(total.failed) : NULL,
						   "connections", total.connections > 0 ? json_int(total.connections) : NULL,
						   NULL),
			   "steps", list,
			   "findings", findings_json(report),
			   "log", json_object("container", json_string(report->log_container),
					      "lines", json_strings(&report->log),
					      "error", json_error(&report->shown->log_err),
					      NULL),
			   NULL);
}
/* clang-format on */
