/* The "service" step checks whether the pod is registered in Consul's catalog and passes its health checks. */
#include "consul/model/redact.h"
#include "judge.h"

/*
 * Returns whether a service instance belongs to the pod. Such an instance has the pod's address or host name, or has
 * the pod's name in its metadata, which is how consul-k8s registers pods.
 */
static bool is_of_pod(const cJSON *instance, const cJSON *pod)
{
	const char *name = json_string_at(pod, "metadata.name"), *ip = json_string_at(pod, "status.podIP");
	const char *address = json_string_at(instance, "Service.Address");

	if (!name || !ip)
		return false;
	if (str_is_empty(address))
		address = json_string_at(instance, "Node.Address");
	return str_equal(address, ip) || str_equal(json_string_at(instance, "Service.Meta.pod-name"), name) ||
	       (address && str_starts_with(address, name) && strchr(".", address[strlen(name)]));
}

static bool has_registered_sibling(const struct app *app)
{
	JSON_FOR_EACH (instance, app->instances)
		JSON_FOR_EACH (pod, app->pods)
			if (app_pod_is_active(pod) && is_of_pod(instance, pod))
				return true;
	return false;
}

static size_t count_instances(const struct app *app, const char *name)
{
	size_t count = 0;

	JSON_FOR_EACH (instance, app->instances)
		count += str_equal(json_string_at(instance, "Service.Service"), name);
	return count;
}

static bool has_earlier_failure(const struct judge *judge)
{
	for (size_t i = 0; i < APP_SERVICE; i++)
		if (judge->report->steps[i].result == APP_FAILED)
			return true;
	return false;
}

/*
 * Returns whether a critical health check is only a symptom of an earlier step of the report that failed. This requires
 * that the pod is not ready. The check in which consul-k8s mirrors the pod's readiness is then a symptom. All other
 * checks are symptoms too if the pod is waiting for an init container, or if the application's container is not
 * running.
 */
static bool follows_from_earlier_failure(const struct judge *judge, const char *check)
{
	const struct app *app = judge->app;

	if (app->status.ready || !has_earlier_failure(judge))
		return false;
	return kube_pod_blocker(&app->status) || (check && str_starts_with(check, "Kubernetes ")) ||
	       (app_failing_container(app) && app_failing_container(app) == app_container_status(app));
}

static bool judge_checks(const struct judge *judge, const cJSON *instance, const char *service)
{
	JSON_FOR_EACH (check, json_get(instance, "Checks")) {
		const char *name = json_string_at(check, "Name"), *output = json_string_at(check, "Output");
		_cleanup_free_ char *quoted = NULL, *pod = NULL;

		if (!str_equal(json_string_at(check, "Status"), "critical"))
			continue;
		if (follows_from_earlier_failure(judge, name)) {
			step_set(judge, APP_NOT_CHECKED,
			         "%s is registered, but cannot be healthy until the pod is ready", service);
			return true;
		}
		quoted = redact_quote(str_is_empty(output) ? "no output" : output);
		pod = shell_quote(judge->app->status.name);
		step_set(judge, APP_FAILED, "%s is registered, but a health check is critical", service);
		step_cause(judge, "DNS and health queries omit this instance. The check \"%s\" reports: %s",
		           name ? name : "", quoted);
		step_next(judge, judge->own, "kubectl describe pod %s {namespace}", pod);
		return true;
	}
	return false;
}

static bool agent_is_newer(const struct app *app)
{
	const struct kube_container *own = app_container_status(app);
	_cleanup_(kube_pod_release) struct kube_pod agent = KUBE_POD_INIT;
	_cleanup_err_ struct err invalid = ERR_INIT;

	return own && own->running && app->route.pod && kube_pod_decode(app->route.pod, &agent, &invalid) == 0 &&
	       agent.created_at > own->started_at;
}

static void explain_unregistered(const struct judge *judge)
{
	const struct app *app = judge->app;
	_cleanup_free_ char *pod = shell_quote(app->status.name);
	bool has_service = err_is_set(&app->services_err);

	JSON_FOR_EACH (service, app->services)
		has_service |= app_is_selected_by(app, service);
	if (app_is_in_mesh(app) && !has_service) {
		step_cause(judge, "The injector registers a pod only if a Kubernetes Service selects the pod, and no "
		                  "Service selects this pod.");
		step_next(judge, judge->own, "kubectl get services -o wide {namespace}");
	} else if (has_earlier_failure(judge) && !app_is_in_mesh(app)) {
		step_set(judge, APP_NOT_CHECKED, "the pod is not registered, probably because an earlier step failed");
	} else if (app_is_in_mesh(app)) {
		step_cause(judge, "The connect injector is responsible for registering mesh pods.");
		step_next(judge, judge->servers, "kubectl consul health {set}");
	} else if (agent_is_newer(app)) {
		step_cause(judge,
		           "The agent's pod was replaced after the application started, so the agent has probably lost "
		           "the service registration. Most applications register only when they start.");
		next_restart(judge);
	} else {
		step_next(judge, judge->own, "kubectl logs %s --all-containers {namespace}", pod);
	}
}

static void judge_unregistered(const struct judge *judge)
{
	const struct app *app = judge->app;
	const char *name = app->service_names.count > 0 ? app->service_names.items[0] : app->reference.name;
	const size_t others = count_instances(app, name);
	const bool was_lost = log_has(judge, WORDS("Unknown service", "Unknown check", "does not have associated TTL"));

	if (app_is_in_mesh(app) || was_lost || has_registered_sibling(app) ||
	    (app->settings.registers && others == 0)) {
		step_set(judge, APP_FAILED, "no service instance belongs to this pod");
		explain_unregistered(judge);
	} else if (others > 0) {
		step_set(judge, APP_NOT_CHECKED, "%s has %zu instance%s, but none at this pod's address", name, others,
		         PLURAL(others));
	} else if (app->settings.service) {
		step_set(judge, APP_WARNING, "%s is not registered", name);
		explain_unregistered(judge);
	} else {
		step_set(judge, APP_NOT_USED,
		         "%s is not registered, and nothing in the pod spec indicates that it should be", name);
	}
}

void judge_service(const struct judge *judge)
{
	const struct app *app = judge->app;
	const char *registered = NULL;

	if (app_may_use_other_cluster(app, judge->state)) {
		step_set(judge, APP_NOT_CHECKED, "the application may be using a different Consul cluster");
		return;
	}
	if (!app->instances || !app_pod_is_active(app->pod)) {
		step_set(judge, APP_NOT_CHECKED, "no pod is running");
		return;
	}
	JSON_FOR_EACH (instance, app->instances) {
		const char *service = json_string_at(instance, "Service.Service");

		if (!service || !is_of_pod(instance, app->pod))
			continue;
		if (judge_checks(judge, instance, service))
			return;
		registered = registered ? registered : service;
	}
	if (registered)
		step_set(judge, APP_OK, "%s is registered, and no health check is critical", registered);
	else if (err_is_set(&app->instances_err))
		step_unread(judge, "Consul's catalog", &app->instances_err);
	else
		judge_unregistered(judge);
}
