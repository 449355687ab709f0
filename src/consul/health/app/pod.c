/* The "pod" and "servers" steps check whether the application's pod and the Consul servers are running. */
#include <inttypes.h>

#include "consul/health/evidence/evidence.h"
#include "consul/model/redact.h"
#include "consul/model/inventory/events.h"
#include "judge.h"
#include "kube/objects/containers.h"
#include "kube/objects/exits.h"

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

	step_set(judge, app->event.message ? APP_FAILED : APP_WARNING,
	         app->has_pod ? "the controller cannot create all pods" : "there is no pod");
	quote_event(judge);
	if (app->event.message && strstr(app->event.message, "webhook") && strstr(app->event.message, "consul"))
		step_next(judge, judge->servers, "kubectl consul health {set}");
	else
		step_next(judge, judge->own, "kubectl describe %s {namespace}", judge->workload);
}

static void quote_last_words(const struct judge *judge)
{
	const struct container_quote *quote = &judge->app->last_words;

	if (quote->words)
		step_cause(judge, "%s: %s", quote->states_error ? "Its last error is" : "Its log ends with",
		           quote->words);
}

static void explain_out_of_memory(const struct judge *judge, const struct kube_container *container)
{
	const struct app *app = judge->app;
	const bool is_in_template = kube_any_named_container(json_at(app->workload, "spec.template"), container->name);
	const bool is_injected = app_is_in_mesh(app) && !is_in_template;

	judge->step->is_independent = true;
	step_set(judge, APP_FAILED, "%s: container %s ran out of memory", app->status.name, container->name);
	if (!container->memory_limit) {
		step_cause(judge, "The container was OOMKilled. It has no memory limit, so its node probably ran out "
		                  "of memory. Raise its memory request.");
	} else {
		step_cause(judge, "The container was OOMKilled, and its memory limit is %s. Raise that limit.",
		           container->memory_limit);
	}
	if (is_injected && str_starts_with(container->name, "consul-connect-inject-init")) {
		step_cause(judge,
		           "The injector reads the limit from the Helm value connectInject.initContainer.resources. "
		           "Change that value, and then replace the pod.");
		next_restart(judge);
		return;
	}
	if (is_injected &&
	    (str_starts_with(container->name, "consul-dataplane") || str_starts_with(container->name, "envoy-sidecar")))
		step_cause(judge,
		           "The pod's annotation consul.hashicorp.com/sidecar-proxy-memory-limit sets the limit.");
	next_edit(judge, NULL);
}

static void judge_stopped_container(const struct judge *judge, const struct kube_container *container)
{
	const struct app *app = judge->app;
	const struct kube_exit end = kube_exit_last(container);
	const char *reason = container->waiting_reason ? container->waiting_reason : container->terminated_reason;
	const bool cannot_start = container->waiting_reason && !str_equal(reason, "CrashLoopBackOff");
	_cleanup_free_ char *pod = shell_quote(app->status.name), *name = shell_quote(container->name);
	_cleanup_free_ char *message = NULL;

	step_set(judge,
	         container->running && end.kind == KUBE_EXIT_NONE && !app->last_words.states_error ? APP_WARNING
	                                                                                           : APP_FAILED,
	         "%s: container %s %s%s", app->status.name, container->name,
	         reason ? "is in state " : "has not completed", reason ? reason : "");
	if (cannot_start || !kube_container_has_run(container)) {
		judge->step->is_independent = true;
		message = container->waiting_message ? redact_quote(container->waiting_message) : NULL;
		if (message)
			step_cause(judge, "Kubernetes reports: %s", message);
		else
			quote_event(judge);
		step_next(judge, judge->own, "kubectl describe pod %s {namespace}", pod);
		return;
	}
	if (end.kind == KUBE_EXIT_OUT_OF_MEMORY) {
		explain_out_of_memory(judge, container);
		quote_last_words(judge);
		return;
	}
	if (str_equal(end.reason, "StartError") && end.message) {
		judge->step->is_independent = true;
		message = redact_quote(end.message);
		step_cause(judge, "The container's command could not be started: %s", message);
		next_edit(judge, NULL);
		return;
	}
	if (end.kind != KUBE_EXIT_NONE)
		step_cause(judge, "The container last exited with code %" PRId64 ".", end.code);
	else if (container->running)
		step_cause(judge,
		           "This init container is still running, so the pod's other containers cannot start yet.");
	quote_last_words(judge);
	step_next(judge, judge->own, "kubectl logs %s -c %s%s {namespace}", pod, name,
	          container->waiting_reason ? " --previous" : "");
}

static void judge_unready_pod(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct kube_pod *pod = &app->status;
	const struct kube_container *container = app_failing_container(app);
	_cleanup_free_ char *name = shell_quote(pod->name);
	_cleanup_free_ char *message = pod->unscheduled_message ? redact_quote(pod->unscheduled_message) : NULL;
	_cleanup_(owner_release) struct owner owner = { 0 };
	_cleanup_free_ char *change = NULL;

	owner_read(app->workload, &owner);
	change = workload_change_text(judge->workload, &owner, false, judge->state->taken_at);
	if (change)
		step_cause(judge, "%s.", change);
	if (app->reference.kind->resource == KUBE_CRONJOBS)
		step_cause(judge, "A change to the CronJob takes effect only in its next run.");
	if (app_pod_is_starting(pod, judge->state->taken_at) ||
	    (container && !kube_container_has_run(container) && !container->waiting_message && !app->event.message)) {
		step_set(judge, APP_WARNING, "%s is still starting", pod->name);
		step_next(judge, judge->own, "kubectl describe pod %s {namespace}", name);
		return;
	}
	if (container) {
		judge_stopped_container(judge, container);
		return;
	}
	judge->step->is_independent = !pod->node;
	if (pod->node)
		step_set(judge, APP_WARNING, "%s is not ready", pod->name);
	else
		step_set(judge, APP_FAILED, "%s is not scheduled", pod->name);
	if (message && !app->event.message)
		step_cause(judge, "%s", message);
	quote_event(judge);
	step_next(judge, judge->own, "kubectl describe pod %s {namespace}", name);
}

static void judge_missing_sidecar(const struct judge *judge)
{
	step_set(judge, APP_WARNING, "%s asks for a sidecar, but the injector has not added one",
	         judge->app->status.name);
	step_cure(judge, CURE_APP_NOT_INJECTED);
}

void judge_pod(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct kube_pod *pod = &app->status;
	const bool is_rejected = workload_misses_pods(app->workload) && str_equal(app->event.reason, "FailedCreate");

	if (app->has_pod ? pod->ready && is_rejected : workload_misses_pods(app->workload) || app->event.message)
		judge_missing_pods(judge);
	else if (!app->has_pod)
		step_set(judge, APP_NOT_CHECKED, "there is no pod, so the other steps check the pod template instead");
	else if (str_equal(pod->phase, "Succeeded"))
		step_set(judge, APP_OK, "%s has completed", pod->name);
	else if (!pod->ready)
		judge_unready_pod(judge);
	else if (!app_is_in_mesh(app) && str_equal(json_string_at(app->pod, APP_INJECT_ANNOTATION), "true"))
		judge_missing_sidecar(judge);
	else
		step_set(judge, APP_OK, "%s is ready", pod->name);
}

void judge_servers(const struct judge *judge)
{
	static const enum app_result results[] = { [VERDICT_HEALTHY] = APP_OK,
		                                   [VERDICT_INCOMPLETE] = APP_NOT_CHECKED,
		                                   [VERDICT_DEGRADED] = APP_WARNING,
		                                   [VERDICT_CRITICAL] = APP_FAILED,
		                                   [VERDICT_UNKNOWN] = APP_NOT_CHECKED };
	const enum verdict verdict = judge->assessment->verdict;
	const bool is_unrelated = verdict != VERDICT_HEALTHY && app_may_use_other_cluster(judge->app, judge->state);

	step_set(judge, is_unrelated ? APP_NOT_CHECKED : results[verdict], "%s/%s is %s", judge->state->namespace_name,
	         judge->state->set.name, verdict_name(verdict));
	if (verdict != VERDICT_HEALTHY)
		step_next(judge, judge->servers, "kubectl consul health {set}");
}
