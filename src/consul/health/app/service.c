/* The "service" step checks whether the pod is registered in Consul's catalog and passes its health checks. */
#include "consul/model/redact.h"
#include "judge.h"

/* One printed command removes at most this many instances. */
enum { STRAYS_MAX = 20 };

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
	const struct app *app = judge->app;
	_cleanup_secret_ char *spec = json_text(app->pod);
	/* A service that the pod does not mention may be left from an earlier pod with the same address. */
	const bool is_certain = (strstr(spec, service) || str_equal(service, app->settings.service) ||
	                         json_at(instance, "Service.Meta.pod-name")) &&
	                        judge->report->steps[APP_POD].result != APP_WARNING;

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
		quoted = redact_quote(str_is_empty(output) ? "no result yet" : output);
		pod = shell_quote(judge->app->status.name);
		step_set(judge, is_certain && !str_is_empty(output) ? APP_FAILED : APP_WARNING,
		         "%s is registered, but a health check is critical", service);
		step_cause(judge,
		           "DNS and health queries omit this instance until the application passes its check. The "
		           "check \"%s\" reports: %s",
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

/* Returns whether the pod is known to register itself. In some applications, only the leading replica does. */
static bool registers_itself(const struct app *app)
{
	for (size_t i = app->log.count; i > 0; i--) {
		const struct app_line *line = &app->log.lines[i - 1];

		if (line->kind == APP_LINE_SUCCESS && strcasestr(line->words, "registered"))
			return !strcasestr(line->words, "deregistered");
	}
	return app->settings.registers || app->settings.service || app->traffic.has_registration;
}

/* Sets the step's result, and returns true, if other pods of the workload are registered. */
static bool judge_siblings(const struct judge *judge)
{
	const struct app *app = judge->app;
	const char *id = NULL;
	size_t running = 0, registered = 0;
	bool is_shared = true;

	JSON_FOR_EACH (pod, app->pods) {
		const char *own = json_string_at(app_instance_of(app, pod), "Service.ID");

		running += app_pod_is_active(pod);
		if (!own)
			continue;
		registered++;
		is_shared &=
		    (!id || str_equal(id, own)) &&
		    !str_has_any(own, WORDS(json_string_at(pod, "metadata.name"), json_string_at(pod, "status.podIP")));
		id = own;
	}
	if (!id || app_is_in_mesh(app))
		return false;
	step_set(judge, APP_WARNING, "%zu of %zu pods %s registered%s%s", registered, running,
	         registered == 1 ? "is" : "are", is_shared ? ", as " : "", is_shared ? id : "");
	if (registers_itself(app) && app->status.ready && !app_pod_is_starting(&app->status, judge->state->taken_at))
		judge->step->result = APP_FAILED;
	if (!is_shared || has_earlier_failure(judge) || agent_is_newer(app)) {
		explain_unregistered(judge);
		return true;
	}
	step_cause(
	    judge,
	    "That instance ID contains neither the pod's name nor its address. Pods that register the same ID at "
	    "one agent overwrite each other. If all pods should be registered, give each its own instance ID.");
	if (app->settings.address.name && strcasestr(app->settings.address.name, "spring"))
		step_cause(judge,
		           "In Spring Cloud Consul, set SPRING_CLOUD_CONSUL_DISCOVERY_INSTANCE_ID to the pod's name.");
	next_edit(judge, NULL);
	return true;
}

static void judge_unregistered(const struct judge *judge)
{
	const struct app *app = judge->app;
	const char *name = app->service_names.count > 0 ? app->service_names.items[0] : app->reference.name;
	const size_t others = count_instances(app, name);
	const bool should_register = app_is_in_mesh(app) || (app->settings.registers && others == 0);
	const bool is_certain = should_register && (app_is_in_mesh(app) || app->settings.service) &&
	                        app->status.ready && !app_pod_is_starting(&app->status, judge->state->taken_at);

	if (should_register || logged_error(judge, APP_LINE_REGISTRATION).line ||
	    (app->settings.service && others == 0 && agent_is_newer(app))) {
		step_set(judge, is_certain ? APP_FAILED : APP_WARNING, "no service instance belongs to this pod");
		explain_unregistered(judge);
	} else if (others > 0) {
		step_set(judge, APP_NOT_CHECKED, "%s has %zu instance%s, but none at this pod's address", name, others,
		         PLURAL(others));
	} else {
		step_set(judge, APP_NOT_USED,
		         "%s is not registered, and nothing in the pod spec indicates that it should be", name);
	}
}

/* Reports instances without a pod of the application's own services, and of the services that its spec looks up. */
static void judge_strays(const struct judge *judge)
{
	const struct instance_counts *counts = &judge->state->diagnostics.instances;
	_cleanup_secret_ char *spec = json_text(json_get(judge->app->pod, "spec"));
	_cleanup_strv_ struct strv names = STRV_INIT, options = STRV_INIT;
	_cleanup_free_ char *list = NULL, *words = NULL;

	ARRAY_FOR_EACH (stray, counts->strays, counts->stray_count) {
		_cleanup_free_ char *path = xasprintf("/service/%s", stray->service),
		                    *host = xasprintf("%s.service.", stray->service);

		if (!strv_contains(&judge->app->service_names, stray->service) && !str_has_any(spec, WORDS(path, host)))
			continue;
		strv_addf(&names, "%s at %s", stray->service, stray->address);
		if (stray->name && options.count < STRAYS_MAX)
			strv_addf(&options, "--dead=%s", stray->name);
	}
	if (names.count == 0)
		return;
	list = list_names(&names);
	words = shell_quote_all(&options);
	step_set(judge, APP_WARNING, "lookups return %zu instance%s whose address no pod has", names.count,
	         PLURAL(names.count));
	step_cause(judge, "Callers get %s. Remove these instances, unless they run outside this Kubernetes cluster.",
	           list);
	step_next(judge, judge->servers, "kubectl consul reap --services%s {set}", words);
}

static void judge_upstreams(const struct judge *judge)
{
	_cleanup_free_ char *denied = list_names(&judge->app->denied_upstreams);
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *unchecked = NULL;

	gaps_list(&judge->app->upstream_gaps, &names);
	unchecked = list_names(&names);
	if (names.count > 0)
		step_cause(judge, "The intentions for these upstreams were not checked: %s.", unchecked);
	if (judge->app->denied_upstreams.count == 0)
		return;
	step_set(judge, APP_FAILED, "the intentions deny the pod's connections to %s", denied);
	step_cause(judge,
	           "Add an intention that allows %s to connect. If a ServiceIntentions resource or a config entry "
	           "defines the upstream's intentions, add it there instead of using the command.",
	           app_mesh_service(judge->app));
	ARRAY_FOR_EACH (upstream, judge->app->denied_upstreams.items, judge->app->denied_upstreams.count) {
		_cleanup_free_ char *source = shell_quote(app_mesh_service(judge->app)), *name = shell_quote(*upstream);

		step_next(judge, judge->servers, "kubectl consul exec {set} -- intention create -replace %s %s", source,
		          name);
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
	if (app->has_stopped) {
		step_set(judge, APP_NOT_CHECKED, "the pod was stopped during this check");
		return;
	}
	JSON_FOR_EACH (instance, app->instances) {
		const char *service = json_string_at(instance, "Service.Service");

		if (!service || !app_instance_is_of(instance, app->pod))
			continue;
		if (judge_pod_name(judge, instance))
			return;
		if (judge_checks(judge, instance, service)) {
			judge_spread(judge);
			return;
		}
		registered = registered ? registered : service;
	}
	if (registered)
		step_set(judge, APP_OK, "%s is registered, and no health check is critical", registered);
	else if (err_is_set(&app->instances_err))
		step_unread(judge, "Consul's catalog", &app->instances_err);
	else if (!judge_siblings(judge))
		judge_unregistered(judge);
	judge_spread(judge);
	if (judge->step->result < APP_WARNING)
		judge_strays(judge);
	judge_upstreams(judge);
}
