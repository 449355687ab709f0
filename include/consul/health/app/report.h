/* consul/health/app/report.h - judges each step of an application's path to Consul (consul/model/app/app.h). Pure. */
#ifndef CONSUL_HEALTH_APP_REPORT_H
#define CONSUL_HEALTH_APP_REPORT_H

#include "consul/health/assess.h"
#include "consul/model/app/app.h"

enum app_step_id { APP_POD, APP_SERVERS, APP_ADDRESS, APP_NETWORK, APP_TLS, APP_TOKEN, APP_SERVICE, APP_DNS, APP_STEPS };

enum app_result {
	APP_NOT_CHECKED,
	APP_NOT_USED, /* the step does not apply, like TLS for an http address */
	APP_OK,
	APP_WARNING, /* it may be a fault, but the observations do not prove one */
	APP_FAILED,
};

/* The texts can contain names from the cluster, and are not yet safe to print. */
struct app_step {
	enum app_result result;
	char *detail;     /* a few words */
	char *cause;      /* complete sentences, or NULL */
	struct strv next; /* commands, in the order in which to run them */
	bool is_independent; /* the pod's failure cannot be the effect of another step's failure */
};

enum app_verdict {
	APP_VERDICT_OK,
	APP_VERDICT_FAILED,  /* at least one step has failed */
	APP_VERDICT_UNKNOWN, /* no step has failed, but neither the address nor DNS was seen to lead to the cluster */
};

struct app_report {
	enum app_verdict verdict;
	char *summary;
	struct app_step steps[APP_STEPS];
	struct strv log; /* the last few different lines about Consul; safe to print */
};

/* Fills a struct of zeros. Never fails. */
void app_judge(const struct app *app, const struct cluster_state *state, const struct assessment *assessment,
	       struct app_report *ret_report);
void app_report_release(struct app_report *report);

const char *app_step_name(enum app_step_id step);       /* "address" */
const char *app_result_name(enum app_result result);    /* "not checked" */
const char *app_verdict_name(enum app_verdict verdict); /* "FAILED" */

/* Returns the report as an object of the kind ApplicationHealth. The caller owns it. */
cJSON *app_report_json(const struct app_report *report, const struct app *app, const struct cluster_state *state)
	__attribute__((warn_unused_result));

#endif
