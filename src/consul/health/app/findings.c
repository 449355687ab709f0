/* This file adds what `health` has found about the application's workload to the report. */
#include <assert.h>

#include "judge.h"

static enum app_step_id step_of(const struct finding *finding)
{
	if (finding_is(finding, FINDING_LOGIN_TOKEN_LOST) || finding_is(finding, FINDING_SECRET_TOKEN_LOST))
		return APP_TOKEN;
	if (finding_is(finding, FINDING_CA_COPY_OUTDATED) || finding_is(finding, FINDING_PODS_HAVE_OLD_CA))
		return APP_TLS;
	return APP_POD;
}

/* Returns the workload as the findings name it. The caller frees the string. */
static char *workload_of(const struct judge *judge)
{
	return judge->app->has_pod ? pod_workload_name(judge->app->pod, &judge->app->status) : xstrdup(judge->workload);
}

static void quote(const struct judge *judge, const struct finding *finding)
{
	step_cause(judge, "`health` reports %s: %s.", finding->kind->code, finding->message);
	if (finding->cause)
		step_cause(judge, "The %scause: %s.", finding->basis == CAUSE_SEEN ? "" : "probable ", finding->cause);
	ARRAY_FOR_EACH (evidence, finding->evidence, finding->evidence_count)
		if (evidence->source == EVIDENCE_STATE || evidence->source == EVIDENCE_CHANGE)
			step_cause(judge, "Seen: %s.", evidence->text);
}

static void add_finding(const struct judge *judge, const struct finding *finding)
{
	const struct finding *root = findings_root(&judge->assessment->findings, finding);
	struct app_step *step = judge->step;

	quote(judge, finding);
	if (root != finding)
		quote(judge, root);
	if (root->cure)
		step->cure = root->cure;
	/* A lookup could lead back to this command. */
	if (root->command && !(root->is_lookup && (step->has_error || root->addresses.count > 0))) {
		strv_release(&step->next);
		strv_add(&step->next, root->command);
	}
	if (step->next.count == 0 && !step->cure)
		step_next(judge, judge->servers, "kubectl consul explain %s", root->kind->name);
}

static bool has_failed_step(const struct app_report *report)
{
	ARRAY_FOR_EACH (step, report->steps, APP_STEPS)
		if (step->result == APP_FAILED)
			return true;
	return false;
}

/*
 * Returns the step that must quote the finding, or NULL. A finding is about a whole workload, so it proves a fault only
 * if --from names that workload.
 */
static struct app_step *decide_step(struct judge judge, const struct finding *finding, bool names_workload)
{
	struct app_step *servers = &judge.report->steps[APP_SERVERS];
	const bool is_certain = names_workload && (finding->workload || finding_is(finding, FINDING_LOGIN_TOKEN_LOST));

	if (!finding_is_client_fault(finding))
		return NULL;
	if (finding_is(finding, FINDING_REQUESTS_FAIL) && servers->has_error)
		return servers;
	/* The steps have already weighed the failed requests against the successful ones. */
	if (finding_is(finding, FINDING_REQUESTS_FAIL) && (judge.app->traffic.succeeded > 0 || has_succeeded(&judge)))
		return NULL;
	judge.step = &judge.report->steps[step_of(finding)];
	if (has_failed_step(judge.report) &&
	    (!is_certain || step_of(finding) == APP_POD || judge.step->result == APP_FAILED))
		return NULL;
	step_set(&judge, is_certain ? APP_FAILED : APP_WARNING, "%s", finding->kind->title);
	return judge.step;
}

static void add_own_step(struct judge *judge, const struct finding *finding)
{
	struct app_report *report = judge->report;

	assert(report);
	judge->step = ARRAY_PUSH(report->findings, report->finding_count);
	step_set(judge, APP_WARNING, "%s", finding->kind->code);
}

void weigh_findings(struct judge judge)
{
	_cleanup_free_ char *workload = workload_of(&judge);

	ARRAY_FOR_EACH (finding, judge.assessment->findings.items, judge.assessment->findings.count) {
		if (!finding_has_client(finding, judge.app->reference.namespace_name, workload) ||
		    (finding->kind->severity == SEVERITY_INFO && !finding->cause && !finding_is_client_fault(finding)))
			continue;
		judge.step = decide_step(judge, finding, str_equal(workload, judge.workload));
		if (!judge.step)
			add_own_step(&judge, finding);
		add_finding(&judge, finding);
	}
}
