#include "judge.h"

#include "consul/model/inventory/client_secrets.h"
#include "kube/objects/containers.h"

void step_set(const struct judge *judge, enum app_result result, const char *format, ...)
{
	judge->step->result = result;
	replace_string(&judge->step->detail, FORMAT_ARGUMENTS(format));
}

void step_cause(const struct judge *judge, const char *format, ...)
{
	_cleanup_free_ char *sentence = FORMAT_ARGUMENTS(format);
	const char *before = judge->step->cause;

	replace_string(&judge->step->cause, before ? xasprintf("%s %s", before, sentence) : TAKE(sentence));
}

void step_next(const struct judge *judge, struct command_target target, const char *format, ...)
{
	strv_take(&judge->step->next, PRINTED_ARGUMENTS(target, format));
}

void step_cure(const struct judge *judge, enum cure_id id)
{
	judge->step->cure = cure_of(id);
}

void step_drop_advice(const struct judge *judge)
{
	replace_string(&judge->step->cause, NULL);
	strv_release(&judge->step->next);
	judge->step->cure = NULL;
}

enum app_result result_without_address(const struct judge *judge)
{
	return judge->report->steps[APP_ADDRESS].result == APP_NOT_USED ? APP_NOT_USED : APP_NOT_CHECKED;
}

void step_unread(const struct judge *judge, const char *subject, const struct err *reason)
{
	step_set(judge, APP_NOT_CHECKED, "cannot read %s: %s", subject, fact_why(fact_unread(reason)));
}

void step_unknown_value(const struct judge *judge, const struct kube_value *value)
{
	const struct kube_content *object = kube_contents_find(&judge->app->objects, &value->source);
	_cleanup_free_ char *origin = value_origin(value);

	if (object && err_is_set(&object->err))
		step_unread(judge, origin, &object->err);
	else
		step_set(judge, APP_NOT_CHECKED, "the value of %s is not visible in the pod's spec",
		         value->name ? value->name : origin);
}

/* A rollout replaces no pod with the strategy OnDelete, and a StatefulSet waits for a pod that is not ready. */
static void next_delete_kept_pod(const struct judge *judge)
{
	const struct app *app = judge->app;
	const bool is_on_delete = str_equal(json_string_at(app->workload, "spec.updateStrategy.type"), "OnDelete");
	_cleanup_free_ char *pod = app->has_pod ? shell_quote(app->status.name) : NULL;

	if (pod && (is_on_delete || (app->reference.kind->resource == KUBE_STATEFULSETS && !app->status.ready)))
		step_next(judge, judge->own, "kubectl delete pod %s {namespace}", pod);
}

void next_restart(const struct judge *judge)
{
	const struct app *app = judge->app;
	_cleanup_free_ char *pod = app->has_pod ? shell_quote(app->status.name) : NULL;

	if (app->reference.kind->can_restart)
		step_next(judge, judge->own, "kubectl rollout restart %s {namespace}", judge->workload);
	else if (pod && app->status.owner_name && !str_equal(app->status.owner_kind, "Job"))
		step_next(judge, judge->own, "kubectl delete pod %s {namespace}", pod);
	else
		step_cure(judge, CURE_APP_RECREATE_POD);
	if (pod && !app->status.owner_name && !app->reference.kind->can_restart)
		step_cause(judge, "The pod has no controller, so you must recreate it yourself.");
	next_delete_kept_pod(judge);
}

void next_edit(const struct judge *judge, const struct kube_value *value)
{
	_cleanup_free_ char *name = value && value->source.kind ? shell_quote(value->source.name) : NULL;

	if (name) {
		step_next(judge, judge->own, "kubectl edit %s/%s {namespace}", value->source.kind, name);
		next_restart(judge);
	} else if (judge->app->reference.kind->can_restart || judge->app->reference.kind->resource == KUBE_CRONJOBS) {
		step_next(judge, judge->own, "kubectl edit %s {namespace}", judge->workload);
		next_delete_kept_pod(judge);
	} else {
		step_next(judge, judge->own, "kubectl get %s -o yaml {namespace}", judge->workload);
	}
}

void next_client_app(const struct judge *judge, const struct kube_value *value)
{
	const struct app *app = judge->app;
	const cJSON *secret = app_client_secret(app, value);
	_cleanup_free_ char *name = xstrndup(app->reference.name, strcspn(app->reference.name, "."));

	if (secret) {
		strv_take(&judge->step->next, client_secret_command(judge->servers, secret));
		next_restart(judge);
		return;
	}
	step_cause(judge, "The following command creates a Secret with working settings, and prints the lines that "
	                  "add the Secret to the pod's spec.");
	step_next(judge, judge->servers, "kubectl consul client app %s --to-namespace %s {set}", name,
	          app->reference.namespace_name);
	if (!fact_is_yes(value->is_set) || !value->name || judge->app->settings.is_token_guessed)
		return;
	step_cause(judge, "Then replace the value of %s, which takes precedence over that Secret.", value->name);
	next_edit(judge, value);
}

bool next_set_variable(const struct judge *judge, const char *name, const char *text)
{
	const struct app *app = judge->app;
	const cJSON *containers = kube_containers(json_at(app->workload, "spec.template"));
	const char *container = json_string_at(app->settings.container, "name");
	_cleanup_free_ char *assignment = xasprintf("%s=%s", name, text), *quoted = shell_quote(assignment);
	_cleanup_free_ char *option = NULL;

	if (!app->reference.kind->can_restart || !container || !json_named(containers, container))
		return false;
	option = cJSON_GetArraySize(containers) > 1 ? shell_quote(container) : NULL;
	step_next(judge, judge->own, "kubectl set env %s%s%s %s {namespace}", judge->workload, option ? " -c " : "",
	          option ? option : "", quoted);
	next_delete_kept_pod(judge);
	return true;
}

char *value_origin(const struct kube_value *value)
{
	if (value->source.kind)
		return xasprintf("%s/%s", value->source.kind, value->source.name);
	return xstrdup(value->name ? value->name : "the default settings");
}

bool value_is_newer_than_container(const struct judge *judge, const struct kube_value *value)
{
	const struct kube_container *container = app_container_status(judge->app);
	const struct kube_content *object = kube_contents_find(&judge->app->objects, &value->source);

	return object && value->source.key && container && container->running && container->started_at > 0 &&
	       kube_key_written_at(object->json, value->source.key) > container->started_at;
}

struct command_target target_of_object(const struct judge *judge, const cJSON *object)
{
	struct command_target target = judge->servers;

	target.namespace_name = json_string_at(object, "metadata.namespace");
	return target;
}
