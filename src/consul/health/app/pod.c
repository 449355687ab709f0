/* The steps "pod" and "servers": whether both ends of the path are running. */
#include "consul/model/redact.h"
#include "judge.h"

static void quote_event(const struct judge *judge)
{
	const struct inventory_event *event = &judge->app->event;

	if (event->message)
		step_cause(judge, "The newest warning event is %s on %s: %s", event->reason, event->object,
		           event->message);
}

static void judge_missing_pods(const struct judge *judge)
{
	const struct app *app = judge->app;

	step_set(judge, APP_FAILED, app->has_pod ? "the controller cannot create all pods" : "there is no pod");
	quote_event(judge);
	if (app->event.message && strstr(app->event.message, "webhook") && strstr(app->event.message, "consul"))
		step_next(judge, judge->servers, "kubectl consul health {set}");
	else
		step_next(judge, judge->own, "kubectl describe %s {namespace}", judge->workload);
}

static void judge_stopped_container(const struct judge *judge, const struct kube_container *container)
{
	const struct app *app = judge->app;
	_cleanup_free_ char *pod = shell_quote(app->status.name), *name = shell_quote(container->name);
	_cleanup_free_ char *message = container->waiting_message ? redact_quote(container->waiting_message) : NULL;
	const char *reason = container->waiting_reason ? container->waiting_reason : container->terminated_reason;

	step_set(judge, APP_FAILED, "%s: container %s %s%s", app->status.name, container->name,
	         reason ? "is in state " : "has not completed", reason ? reason : "");
	if (kube_container_has_run(container)) {
		step_next(judge, judge->own, "kubectl logs %s -c %s%s {namespace}", pod, name,
		          container->waiting_reason ? " --previous" : "");
		return;
	}
	if (message && !app->event.message)
		step_cause(judge, "%s", message);
	quote_event(judge);
	step_next(judge, judge->own, "kubectl describe pod %s {namespace}", pod);
}

static void judge_unready_pod(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct kube_pod *pod = &app->status;
	const struct kube_container *container = kube_pod_unready_container(pod, NULL);
	_cleanup_free_ char *name = shell_quote(pod->name);
	_cleanup_free_ char *message = pod->unscheduled_message ? redact_quote(pod->unscheduled_message) : NULL;

	if (pod->node && container && (!container->running || container == kube_pod_blocker(pod))) {
		judge_stopped_container(judge, container);
		return;
	}
	if (pod->node)
		step_set(judge, APP_WARNING, "%s is not ready", pod->name);
	else
		step_set(judge, APP_FAILED, "%s is not scheduled", pod->name);
	if (message && !app->event.message)
		step_cause(judge, "%s", message);
	quote_event(judge);
	step_next(judge, judge->own, "kubectl describe pod %s {namespace}", name);
}

void judge_pod(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct kube_pod *pod = &app->status;
	const int count = cJSON_GetArraySize(app->pods);

	if (!app->has_pod && (app_lacks_pods(app) || app->event.message))
		judge_missing_pods(judge);
	else if (!app->has_pod)
		step_set(judge, APP_NOT_CHECKED, "there is no pod, so the pod template is checked");
	else if (str_equal(pod->phase, "Succeeded"))
		step_set(judge, APP_OK, "%s has completed", pod->name);
	else if (!pod->ready)
		judge_unready_pod(judge);
	else if (app_lacks_pods(app) && str_equal(app->event.reason, "FailedCreate"))
		judge_missing_pods(judge);
	else if (count > 1)
		step_set(judge, APP_OK, "%s is ready (one of %d pods)", pod->name, count);
	else
		step_set(judge, APP_OK, "%s is ready", pod->name);
}

void judge_servers(const struct judge *judge)
{
	static const enum app_result results[] = { [VERDICT_HEALTHY] = APP_OK,
		                                   [VERDICT_DEGRADED] = APP_WARNING,
		                                   [VERDICT_CRITICAL] = APP_FAILED,
		                                   [VERDICT_UNKNOWN] = APP_NOT_CHECKED };
	const enum verdict verdict = judge->assessment->verdict;

	step_set(judge, results[verdict], "%s/%s is %s", judge->state->namespace_name, judge->state->set.name,
	         verdict_name(verdict));
	if (verdict != VERDICT_HEALTHY)
		step_next(judge, judge->servers, "kubectl consul health {set}");
}
