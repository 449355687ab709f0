/*
 * Findings 612 to 615 report how the controllers of HashiCorp's Helm chart affect Consul and the rest of the Kubernetes
 * cluster.
 */
#include "consul/health/evidence/log_quotes.h"

#include <inttypes.h>

#include "consul/health/clients_summary.h"
#include "consul/health/remedies/clients.h"
#include "util/format.h"

/* --------------------------------------------------------------------------------------------- webhook */

static struct finding *add_webhook_finding(struct diagnosis *diagnosis, const struct inventory_webhook *webhook)
{
	_cleanup_free_ char *list = list_names(&webhook->rejected),
	                    *age = diagnosis_age(diagnosis, webhook->event.last_at);
	struct finding *finding;

	if (!webhook->fails_closed)
		return diagnosis_add(diagnosis, FINDING_WEBHOOK_UNREACHABLE, NULL,
		                     "webhook \"%s\" is unreachable, so new pods start without a sidecar",
		                     webhook->name);
	if (webhook->rejected.count == 0)
		return diagnosis_add(
		    diagnosis, FINDING_WEBHOOK_UNREACHABLE, NULL,
		    "webhook \"%s\" is unreachable, so Kubernetes rejects every new pod that the webhook selects",
		    webhook->name);
	finding = diagnosis_add(diagnosis, FINDING_WEBHOOK_UNREACHABLE, NULL,
	                        "webhook \"%s\" is unreachable, so Kubernetes rejects the new pods of %s",
	                        webhook->name, list);
	finding_add_evidence(finding, EVIDENCE_EVENT, "event %s of %s, %s ago: %s", webhook->event.reason,
	                     webhook->event.object, age, webhook->event.message);
	return finding;
}

static void explain_missing_injector(const struct inventory_webhook *webhook, struct finding *finding)
{
	_cleanup_free_ char *word = shell_quote(webhook->configuration);

	finding_set_cause(finding,
	                  "no pod serves the webhook, and namespace %s appears to have no Deployment of the connect "
	                  "injector; reinstall the chart, or delete the webhook if the mesh is no longer used",
	                  webhook->injector_namespace);
	finding_set_command(finding, "kubectl delete mutatingwebhookconfiguration %s {context}", word);
}

static void explain_scaled_down(const struct inventory_workload *injector, struct finding *finding)
{
	_cleanup_free_ char *word = shell_quote(injector->name);

	finding_set_cause(finding, "%s is scaled to 0", injector->name);
	finding->target.namespace_name = injector->namespace_name;
	finding_set_command(finding, "kubectl scale %s --replicas=1 {namespace}", word);
}

static bool became_ready_after(const struct inventory_workload *workload, int64_t at)
{
	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
		if (pod->ready && pod->ready_since_at < at)
			return false;
	return workload->pod_count > 0;
}

static void explain_pending_retry(const struct inventory_webhook *webhook, const char *repaired,
                                  struct finding *finding)
{
	_cleanup_free_ char *word = shell_quote(webhook->event.object);

	replace_string(&finding->message,
	               xasprintf("webhook \"%s\" rejected a pod of %s, and that pod is still missing", webhook->name,
	                         webhook->rejected.items[0]));
	finding_guess(finding,
	              "%s became ready after the pod was rejected, but Kubernetes can wait up to 17 "
	              "minutes before it tries to create the pod again",
	              repaired);
	finding->target.namespace_name = webhook->event_namespace;
	/*
	 * Both commands make Kubernetes try again to create the pod. A restart is suggested only for a Deployment.
	 * Restarting a StatefulSet or DaemonSet would stop running pods while one pod is still missing, so these
	 * workloads get an annotation instead.
	 */
	if (str_starts_with(webhook->event.object, "deployment/"))
		finding_set_command(finding, "kubectl rollout restart %s {namespace}", word);
	else
		finding_set_command(finding, "kubectl annotate %s --overwrite retried-at=%" PRId64 " {namespace}", word,
		                    webhook->event.last_at);
}

/* Returns the chart's workload that writes the webhook's caBundle and certificate, or NULL. */
static const struct inventory_workload *find_certificate_manager(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		if (workload->component == COMPONENT_CONTROLLER &&
		    str_equal(workload->namespace_name, state->namespace_name) &&
		    str_ends_with(workload->name, "-webhook-cert-manager"))
			return workload;
	return NULL;
}

static void explain_distrust(const struct diagnosis *diagnosis, const struct inventory_webhook *webhook,
                             struct finding *finding)
{
	const struct inventory_workload *manager = find_certificate_manager(diagnosis->state);
	const bool is_manager_ready = manager && manager->ready > 0;

	if (is_manager_ready && webhook->has_ca_bundle && became_ready_after(manager, webhook->event.last_at)) {
		explain_pending_retry(webhook, "the certificate manager", finding);
		return;
	}
	if (webhook->has_ca_bundle)
		finding_suspect(finding, CURE_WEBHOOK_CA,
		                "the webhook's caBundle does not match the injector's certificate");
	else
		finding_explain(finding, CURE_WEBHOOK_CA,
		                "the webhook's caBundle is empty, so the API server does not trust the injector");
	if (is_manager_ready)
		remedy_restart_workload(diagnosis, manager, finding);
	else if (manager)
		remedy_describe_object(manager->namespace_name, manager->name, finding);
}

static void explain_failed_calls(const struct diagnosis *diagnosis, const struct inventory_webhook *webhook,
                                 const struct inventory_workload *injector, struct finding *finding)
{
	_cleanup_free_ char *word = shell_quote(webhook->configuration);

	if (injector->ready == 0) {
		finding_explain(finding, CURE_INJECTOR_DOWN, "%s has no ready pod", injector->name);
		remedy_describe_object(injector->namespace_name, injector->name, finding);
		return;
	}
	if (became_ready_after(injector, webhook->event.last_at)) {
		explain_pending_retry(webhook, "the injector", finding);
		return;
	}
	finding_set_lookup(finding, "kubectl describe mutatingwebhookconfiguration %s {context}", word);
	if (webhook->event.is_tls_error)
		explain_distrust(diagnosis, webhook, finding);
	else
		finding_suspect(finding, CURE_WEBHOOK_BLOCKED,
		                "the injector is ready, but a firewall or a NetworkPolicy blocks the API server's "
		                "connections to the injector's port");
}

static void check_webhook(struct diagnosis *diagnosis)
{
	const struct inventory *inventory = &diagnosis->state->inventory;
	const struct inventory_webhook *webhook = inventory_own_webhook(inventory, diagnosis->state->namespace_name);
	const struct inventory_workload *injector = inventory_first(inventory, COMPONENT_INJECTOR);
	const struct finding *cause =
	    injector && injector->ready == 0
	        ? finding_of_workload(diagnosis, FINDING_CONTROLLER_NOT_READY, injector->namespace_name, injector->name)
	        : NULL;
	const size_t cause_id = cause ? cause->id : 0;

	if (!webhook || !webhook->configuration)
		return;
	if (!injector)
		explain_missing_injector(webhook, add_webhook_finding(diagnosis, webhook));
	else if (injector->desired == 0)
		explain_scaled_down(injector, add_webhook_finding(diagnosis, webhook));
	else if (cause_id)
		add_webhook_finding(diagnosis, webhook)->cause_id = cause_id;
	else if (webhook->rejected.count > 0)
		explain_failed_calls(diagnosis, webhook, injector, add_webhook_finding(diagnosis, webhook));
}

/* ------------------------------------------------------------------------------------------------ logs */

static const struct inventory_workload *workload_of(const struct diagnosis *diagnosis, const struct client_pod *pod)
{
	return inventory_find(&diagnosis->state->inventory, pod->pod.namespace_name, pod->workload);
}

static void quote(const struct diagnosis *diagnosis, const struct client_pod *pod, const struct repeated_line *line,
                  struct finding *finding)
{
	_cleanup_free_ char *age = diagnosis_age(diagnosis, line->last_at);

	finding_add_evidence(finding, EVIDENCE_LOG, "%s logs (%" PRId64 " time%s, last %s ago): %s", pod->pod.name,
	                     line->count, PLURAL(line->count), age, line->words);
}

static void explain_rejection(const struct diagnosis *diagnosis, const struct client_pod *pod,
                              const struct inventory_workload *workload, struct finding *finding)
{
	const char *words = pod->controller.rejection.words;
	const char *account = pod->pod.service_account ? pod->pod.service_account : "default";
	_cleanup_free_ char *user = xasprintf("system:serviceaccount:%s:%s", workload->namespace_name, account);
	_cleanup_free_ char *word = shell_quote(user);

	if (strstr(words, "is forbidden: ")) {
		finding_explain(
		    finding, CURE_CONTROLLER_RBAC,
		    "Kubernetes RBAC denies the request; bind a role with that permission to the ServiceAccount %s",
		    account);
		finding_set_lookup(finding, "kubectl auth can-i --list --as %s {namespace}", word);
	} else if (strstr(words, "ACL not found") && !strstr(words, "auth method")) {
		finding_set_cause(finding, "Consul does not recognize the controller's ACL token, and the controller "
		                           "gets a token only when it starts");
		remedy_restart_workload(diagnosis, workload, finding);
	} else if (strstr(words, "unknown authority")) {
		finding_guess(finding,
		              "the servers' CA has changed, and the controller loads the CA only when it starts");
		remedy_restart_workload(diagnosis, workload, finding);
	}
}

/*
 * Reports a ready controller that logs repeated errors. An unrecognized error may concern only one service, so its
 * finding is advisory.
 */
static void report_errors(struct diagnosis *diagnosis, const struct client_pod *pod,
                          const struct inventory_workload *workload)
{
	const bool is_rejected = pod->controller.rejection.words != NULL;
	_cleanup_free_ char *name = inventory_workload_text(workload, diagnosis->state->namespace_name);
	struct finding *finding =
	    diagnosis_add(diagnosis, FINDING_CONTROLLER_REJECTED, NULL, "%s is ready, but %s repeatedly", name,
	                  is_rejected ? "its requests fail" : "logs the same error");

	finding->is_advisory = !is_rejected;
	finding_set_workload(finding, workload->namespace_name, workload->name);
	quote(diagnosis, pod, is_rejected ? &pod->controller.rejection : &pod->controller.error, finding);
	remedy_inspect_client(pod, finding);
	if (is_rejected)
		explain_rejection(diagnosis, pod, workload, finding);
}

static void check_errors(struct diagnosis *diagnosis)
{
	const struct client_pods *pods = &diagnosis->state->inventory.inspected;

	ARRAY_FOR_EACH (pod, pods->items, pods->count) {
		const struct inventory_workload *workload = workload_of(diagnosis, pod);

		if (workload && (pod->controller.rejection.words || pod->controller.error.words) &&
		    diagnosis_works(diagnosis) &&
		    !finding_of_workload(diagnosis, FINDING_CONTROLLER_REJECTED, workload->namespace_name,
		                         workload->name))
			report_errors(diagnosis, pod, workload);
	}
}

/*
 * Reports services that a catalog sync removes repeatedly. A service that is removed more than once must have been
 * registered again in between.
 */
static void check_flapping(struct diagnosis *diagnosis)
{
	const struct inventory *inventory = &diagnosis->state->inventory;
	const size_t syncs = clients_count(inventory, COMPONENT_SYNC).workloads;
	struct finding *finding = NULL;

	ARRAY_FOR_EACH (pod, inventory->inspected.items, inventory->inspected.count) {
		const struct inventory_workload *workload = workload_of(diagnosis, pod);

		if (!workload || workload->component != COMPONENT_SYNC || !pod->controller.removal.words ||
		    pod->controller.rejection.words || !diagnosis_works(diagnosis))
			continue;
		if (!finding) {
			finding = diagnosis_add(diagnosis, FINDING_SERVICES_FLAP, NULL,
			                        "services are being registered and deregistered repeatedly");
			finding_set_workload(finding, workload->namespace_name, workload->name);
		}
		quote(diagnosis, pod, &pod->controller.removal, finding);
	}
	if (!finding)
		return;
	finding_guess(finding,
	              "%s the same tag, and each removes the other's services; give each sync its own "
	              "syncCatalog.k8sTag and syncCatalog.consulNodeName",
	              syncs > 1 ? "these catalog syncs use"
	                        : "this catalog sync and one in another Kubernetes cluster use");
	finding_set_lookup(finding, "kubectl consul exec {set} -- catalog services -tags");
}

/* ------------------------------------------------------------------------------------------------ jobs */

/* Returns whether the finding reports that the plugin has no token, while the job that creates it is unfinished. */
static bool waits_for_job(const struct diagnosis *diagnosis, const struct finding *finding)
{
	const char *job = diagnosis->state->inventory.unfinished_job.name;

	return job && str_ends_with(job, "-acl-init") && finding_is(finding, FINDING_ACL_DENIED);
}

static void list_consequences(struct diagnosis *diagnosis, const struct finding *job)
{
	FOR_EACH_FINDING (other, diagnosis) {
		const bool is_unready = finding_is(other, FINDING_CONTROLLER_NOT_READY) ||
		                        finding_is(other, FINDING_AGENT_ERRORS) ||
		                        finding_is(other, FINDING_MESH_PODS_WAITING);

		if (is_unready && !other->cause)
			other->cause_id = job->id;
		if (!waits_for_job(diagnosis, other))
			continue;
		finding_add_evidence(other, EVIDENCE_STATE, "%s, which creates the token, has not succeeded",
		                     job->workload);
		if (diagnosis->state->token.source == TOKEN_FOUND)
			finding_add_evidence(other, EVIDENCE_STATE,
			                     "if the token's Secret is left from an earlier installation, that job "
			                     "does not bootstrap the ACLs, but a restore of all data does");
		else
			remedy_describe_object(job->workload_namespace, job->workload, other);
	}
}

/*
 * Reports a job of the Helm chart that has not succeeded. The job's pods may be mere leftovers of an earlier, failed
 * upgrade, so the job is reported only if a client workload has a fault.
 */
static void check_job(struct diagnosis *diagnosis)
{
	const struct chart_job *job = &diagnosis->state->inventory.unfinished_job;
	_cleanup_free_ char *word = job->name ? shell_quote(job->name) : NULL;
	bool has_fault = false;
	struct finding *finding;

	FOR_EACH_FINDING (other, diagnosis)
		has_fault |=
		    (other->clients.count > 0 && finding_is_client_fault(other)) || waits_for_job(diagnosis, other);
	if (!word || !has_fault)
		return;
	finding = diagnosis_add(diagnosis, FINDING_CHART_JOB_UNFINISHED, NULL, "the Helm chart's %s has not succeeded",
	                        job->name);
	finding_set_workload(finding, diagnosis->state->namespace_name, job->name);
	list_consequences(diagnosis, finding);
	if (job->problem)
		finding_add_evidence(finding, EVIDENCE_STATE, "pod %s %s", job->pod, job->problem);
	if (job->quote.words)
		finding_add_container_quote(finding, &job->quote);
	finding_guess(finding, "other workloads are waiting for the auth methods, tokens or certificates that this job "
	                       "creates; fix the job's error, delete the Job, and then upgrade the Helm release, which "
	                       "creates the Job again");
	finding_set_command(finding, "kubectl delete %s {namespace}", word);
}

const struct diagnosis_check controller_checks[] = {
	{ .cluster = check_webhook },
	{ .cluster = check_errors },
	{ .cluster = check_flapping },
	{ 0 },
};

const struct diagnosis_check job_checks[] = { { .cluster = check_job }, { 0 } };
