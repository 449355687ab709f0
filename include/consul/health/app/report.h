/*
 * consul/health/app/report.h - evaluates each step of an application's path to Consul (consul/model/app/app.h). This
 * module sends no requests.
 */
#ifndef CONSUL_HEALTH_APP_REPORT_H
#define CONSUL_HEALTH_APP_REPORT_H

#include "consul/health/assess.h"
#include "consul/health/cure.h"
#include "consul/model/app/app.h"

enum app_step_id { APP_POD, APP_SERVERS, APP_ADDRESS, APP_NETWORK, APP_TLS, APP_TOKEN, APP_SERVICE, APP_DNS, APP_STEPS };

enum app_result {
	APP_NOT_CHECKED,
	APP_NOT_USED, /* The step does not apply, for example TLS with an http address. */
	APP_OK,
	APP_WARNING, /* There may be a fault, but the observations do not prove it. */
	APP_FAILED,
};

/*
 * The result of one step. Its texts can contain names from the cluster, and must be sanitized before they are printed.
 */
struct app_step {
	enum app_result result;
	char *detail;     /* A summary of a few words. */
	char *cause;      /* An explanation in complete sentences, or NULL. */
	struct strv next; /* The suggested commands, in the order in which to run them. */
	/* The paragraph about the cause, or NULL. A step that fails or warns has a command, if only the one for its cure. */
	const struct cure *cure;
	/*
	 * Used only for the "pod" step. True if the pod has its own problem, such as insufficient memory, and does not
	 * fail because another step failed.
	 */
	bool is_independent;
	bool has_error; /* A logged error has changed the result. */
	bool is_observed; /* The result does not depend on the pod's spec, so successful requests do not refute it. */
};

enum app_verdict {
	APP_VERDICT_OK,
	APP_VERDICT_FAILED,  /* At least one step failed. */
	APP_VERDICT_UNKNOWN, /* No step failed, but there may be a fault, or too little could be checked. */
};

struct app_report {
	enum app_verdict verdict;
	char *summary;
	bool is_suspicious; /* The verdict is UNKNOWN because of something that was seen, and not because too little was. */
	const char *hint;   /* For UNKNOWN, what would settle the question, or NULL. */
	struct app_step requests; /* What was watched, for all pods. */
	struct strv affected;     /* The names of the examined pods that have this verdict, unless it is OK. */
	const struct app *shown;  /* The pod with the worst verdict, which the steps and the log describe. */
	bool is_brief; /* The workload is not a client of Consul, so the steps say nothing useful. */
	struct app_step steps[APP_STEPS];
	/* The findings of `health` about the workload that no step quotes. The detail of each is the finding's code. */
	struct app_step *findings;
	size_t finding_count;
	const char *log_container;
	struct strv log; /* The last few distinct log lines about Consul. They are safe to print. */
};

/* Runs all steps and fills ret_report, which must be zero-initialized. This function never fails. */
void app_judge(const struct app *app, const struct cluster_state *state, const struct assessment *assessment,
	       struct app_report *ret_report);
void app_report_release(struct app_report *report);

const char *app_step_name(enum app_step_id step);       /* "address" */
const char *app_result_name(enum app_result result);    /* "not checked" */
const char *app_verdict_name(enum app_verdict verdict); /* "FAILED" */

/* Returns the report as a JSON object of kind ApplicationHealth. The caller owns the object. */
cJSON *app_report_json(const struct app_report *report, const struct app *app, const struct cluster_state *state)
	__attribute__((warn_unused_result));

#endif
