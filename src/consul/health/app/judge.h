/* judge.h - what the files of the steps share. Each judge_NAME function sets the result of its step. */
#ifndef CONSUL_HEALTH_APP_JUDGE_H
#define CONSUL_HEALTH_APP_JUDGE_H

#include "consul/health/app/report.h"
#include "util/buf.h"
#include "util/format.h"
#include "util/json.h"

struct judge {
	const struct app *app;
	const struct cluster_state *state;
	const struct assessment *assessment;
	const struct app_report *report; /* with the results of the earlier steps */
	struct app_step *step;
	struct command_target servers, own; /* for commands in the servers' namespace and in the application's */
	const char *workload;               /* "deployment/shop", quoted for a shell */
};

typedef void judge_function(const struct judge *judge);
judge_function judge_pod, judge_servers, judge_address, judge_network, judge_tls, judge_token, judge_service, judge_dns;

/* Set the result and detail, append to the cause, and add a command, whose format has the marks of printed_text. */
void step_set(const struct judge *judge, enum app_result result, const char *format, ...) __attribute__((format(printf, 3, 4)));
void step_cause(const struct judge *judge, const char *format, ...) __attribute__((format(printf, 2, 3)));
void step_next(const struct judge *judge, struct command_target target, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Sets APP_NOT_CHECKED because subject, such as "the Services", could not be read. */
void step_unread(const struct judge *judge, const char *subject, const struct err *reason);

/* Sets APP_NOT_CHECKED because the value is known only inside the container, or its object is unreadable. */
void step_unknown_value(const struct judge *judge, const struct app_value *value);

/* Add the command that restarts the application, and the command that edits the object that contains a value. */
void next_restart(const struct judge *judge);
void next_edit(const struct judge *judge, const struct app_value *value);

/* Adds the commands that renew the value's Secret if `client app` wrote it, or else the command that writes such a Secret. */
void next_client_app(const struct judge *judge, const struct app_value *value);

/* Says how to give the application's token a further permission. */
void advise_permission(const struct judge *judge);

/* Adds the command that sets a variable. Returns false, and adds nothing, if the workload cannot be changed that way. */
bool next_set_variable(const struct judge *judge, const char *name, const char *text);

/* Returns "secret/NAME" if the value comes from an object, or else its name, such as "CONSUL_HTTP_TOKEN". A new string. */
char *value_origin(const struct app_value *value) __attribute__((warn_unused_result));

/* Returns whether the value's object was written after the running container read it. ret_manager is the writer. */
bool value_is_newer_than_container(const struct judge *judge, const struct app_value *value, const char **ret_manager);

/* Returns whether one of the application's recent log lines about Consul contains one of the words. */
bool log_has(const struct judge *judge, const char *const *words);

#define WORDS(...) ((const char *const[]){ __VA_ARGS__, NULL })

/* login.c: judges the token of a pod that logs in with an auth method. */
judge_function judge_login;

/* denials.c: replaces the step's result if a server or an agent has recently denied requests from the pod. */
judge_function judge_denials;

/* route.c: adds the commands that change the application's address. */
void next_address(const struct judge *judge, bool uses_tls, const char *host, int64_t port);

/* route.c: adds the cause and the commands for an agent that is not ready or has no leader. */
void explain_unready_agent(const struct judge *judge, const struct app_route *route);

/* route.c: if the route does not lead to a pod that receives traffic, sets the result and returns true. */
bool judge_broken_route(const struct judge *judge, const struct app_route *route);

/* Returns the target for commands in the namespace of an object. */
struct command_target target_of_object(const struct judge *judge, const cJSON *object);

#endif
