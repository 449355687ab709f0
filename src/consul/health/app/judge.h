/*
 * judge.h - declarations shared by the steps of `health --from`. Each judge_NAME function sets the result of its step.
 */
#ifndef CONSUL_HEALTH_APP_JUDGE_H
#define CONSUL_HEALTH_APP_JUDGE_H

#include "consul/health/app/report.h"
#include "util/buf.h"
#include "util/format.h"
#include "util/json.h"

/* Older log lines count only if a step explains them. */
#define APP_RECENT_S ((int64_t)10 * 60)

struct judge {
	const struct app *app;
	const struct app *first; /* The workload's first pod, which has the watch and the other pods. */
	const struct cluster_state *state;
	const struct assessment *assessment;
	struct app_report *report; /* The report so far, with the results of the earlier steps. */
	struct app_step *step;
	/*
	 * The `command_target` values for suggested commands: `servers` for the servers' namespace, and `own` for the
	 * application's namespace.
	 */
	struct command_target servers, own;
	const char *workload;               /* The workload, such as "deployment/shop", quoted for a shell. */
};

typedef void judge_function(const struct judge *judge);
judge_function judge_pod, judge_servers, judge_address, judge_network, judge_tls, judge_token, judge_service, judge_dns;

/*
 * step_set sets the step's result and detail. step_cause appends a sentence to the step's cause. step_next adds a
 * suggested command, whose format can contain the placeholders of printed_text.
 */
void step_set(const struct judge *judge, enum app_result result, const char *format, ...) __attribute__((format(printf, 3, 4)));
void step_cause(const struct judge *judge, const char *format, ...) __attribute__((format(printf, 2, 3)));
void step_next(const struct judge *judge, struct command_target target, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Sets the step's cure. step_drop_advice removes the cause, the commands and the cure. */
void step_cure(const struct judge *judge, enum cure_id id);
void step_drop_advice(const struct judge *judge);

void app_step_release(struct app_step *step);

/* Adds to the cause since when these errors have occurred, and what changed before. Defined in evidence.c. */
void step_date(const struct judge *judge, const struct log_times *times);

enum app_result result_without_address(const struct judge *judge);

/* Sets APP_NOT_CHECKED because subject, such as "the Services", could not be read. */
void step_unread(const struct judge *judge, const char *subject, const struct err *reason);

/*
 * Sets APP_NOT_CHECKED because the value is known only inside the container, or because the object that contains the
 * value could not be read.
 */
void step_unknown_value(const struct judge *judge, const struct kube_value *value);

/*
 * next_restart adds the command that restarts the application.
 *
 * next_edit adds the command that edits the source of `value`. If the source is a Secret or ConfigMap, a command that
 * restarts the application follows. If value is NULL or has no separate source, the command edits the workload.
 */
void next_restart(const struct judge *judge);
void next_edit(const struct judge *judge, const struct kube_value *value);

/*
 * Suggests commands that fix `value` with `client app`. If `value` comes from a Secret that `client app` created, the
 * commands renew that Secret and restart the application. Otherwise, the commands create such a Secret, and edit the
 * source of the value.
 */
void next_client_app(const struct judge *judge, const struct kube_value *value);

/*
 * Adds the `kubectl set env` command that sets an environment variable. Returns false, and adds nothing, if that
 * command cannot change the workload.
 */
bool next_set_variable(const struct judge *judge, const char *name, const char *text);

/*
 * Returns the object that the value comes from, such as "secret/NAME". If there is no such object, returns the value's
 * name, such as "CONSUL_HTTP_TOKEN". The caller frees the string.
 */
char *value_origin(const struct kube_value *value) __attribute__((warn_unused_result));

/* Returns whether the object that contains the value was modified after the running container started. */
bool value_is_newer_than_container(const struct judge *judge, const struct kube_value *value);

/* Returns the newest logged error of a kind, unless it has ended. */
struct app_error logged_error(const struct judge *judge, enum app_line_kind kind);

/* Returns the newest line about a missing key if such lines keep recurring, and otherwise NULL. */
const struct app_line *logged_missing_key(const struct judge *judge);

/* Returns whether the application has recently logged a successful request. */
bool has_succeeded(const struct judge *judge);

/*
 * These functions in registration.c belong to the step "service". judge_pod_name sets the step's result, and returns
 * true, if the instance's address is the pod's name. judge_spread explains updates that reach several agents.
 */
bool judge_pod_name(const struct judge *judge, const cJSON *instance);
judge_function judge_spread;

/* Checks the token of a pod that logs in with an auth method. It is defined in login.c. */
judge_function judge_login;

/* Sets the step's result, and returns true, if a log names a permission that the token lacks. Defined in denials.c. */
bool judge_denial(const struct judge *judge);

/* Suggests the smallest grant of a permission. `segment` is NULL if it is not certain. Defined in denials.c. */
void advise_permission(const struct judge *judge, const char *resource, const char *access, const char *segment);

/* These functions are defined in requests.c. The last two return true if they have decided the step's result. */
judge_function judge_requests;
bool judge_filtered_reads(const struct judge *judge);
bool weigh_requests(const struct judge *judge, enum app_step_id id);

/* Corrects one step with the logs. Defined in evidence.c. */
void weigh_logs(const struct judge *judge, enum app_step_id id);

/* Corrects the report with the findings of `health`, and adds those that no step quotes. Defined in findings.c. */
void weigh_findings(struct judge judge);

/*
 * These functions in content.c look for faults that Consul does not log. weigh_other_errors corrects the step "pod" of
 * one pod, and weigh_content corrects the report with what concerns the whole workload.
 */
judge_function weigh_other_errors;
void weigh_content(struct judge judge);

/*
 * These functions in hops.c explain a route that should work. judge_hops reports the first hop that refuses
 * connections in the step "address", and the first that times out in "network". explain_listener says what a port is.
 */
void judge_hops(const struct judge *judge, enum app_step_id id);
judge_function judge_logged_port;
void explain_listener(const struct judge *judge, int64_t port);

/* Explains a denied request that had no token. Sets the step's result if it returns true. Defined in denials.c. */
bool judge_anonymous_denial(const struct judge *judge);

/* Sets the report's verdict, summary and hint. Defined in verdict.c. */
void judge_verdict(const struct judge *judge, const struct app_watch *watch);

/* These functions in route.c suggest changing the application's address to the given one, or to `client app`'s default. */
void next_address(const struct judge *judge, bool uses_tls, const char *host, int64_t port);
void next_working_address(const struct judge *judge);

/*
 * Adds the cause and the suggested commands for an agent that is not ready or has no leader. This function is defined
 * in route.c.
 */
void explain_unready_agent(const struct judge *judge, const struct app_route *route);

/*
 * If the route does not lead to a pod that receives traffic, sets the step's result and returns true. It is defined in
 * route.c.
 */
bool judge_broken_route(const struct judge *judge, const struct app_route *route);

/* Returns the servers' target for printed commands, with the namespace replaced by the namespace of `object`. */
struct command_target target_of_object(const struct judge *judge, const cJSON *object);

#endif
