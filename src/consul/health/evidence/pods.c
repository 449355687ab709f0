/*
 * This file adds evidence from the Kubernetes events of a server's pod, and from the logs of the containers that keep
 * the server from working.
 */
#include "consul/health/evidence/evidence.h"

#include "consul/health/evidence/log_quotes.h"
#include "consul/health/evidence/pod_spec.h"
#include "consul/health/remedies/pod_reasons.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/settings/data_volume.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/owners/injector.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/model/errors/not_ready_reason.h"
#include "consul/model/redact.h"
#include "util/format.h"
#include "util/mem.h"

#define EVENTS_MAX 2 /* The maximum number of events in one finding. */

/* This table maps words in an event to the kind of object that shows more details. */
static const struct {
	const char *words, *objects;
} lookups[] = {
	{ "quota", "resourcequotas" },
	{ "usage per ", "limitranges" },
	{ "AdmissionPolicy", "validatingadmissionpolicies" },
	{ "storageclass", "storageclasses" },
	{ "storage class", "storageclasses" },
};

static bool is_about_probe(const struct server_event *event)
{
	return str_equal(event->reason, "Unhealthy") || str_equal(event->reason, "ProbeWarning");
}

/* Returns whether the event is about a step that Kubernetes completes before it starts the pod's first container. */
static bool is_about_setup(const struct server_event *event)
{
	static const char *const reasons[] = { "FailedMount",     "FailedAttachVolume",
		                               "FailedMapVolume", "FailedCreatePodSandBox",
		                               "NetworkNotReady", NULL };

	return str_is_one_of(event->reason, reasons);
}

/*
 * Returns whether Kubernetes has finished setting up the container's pod. The termination reason "Unknown" counts as
 * unfinished, because containers have that reason after a node restart, when their pod must be set up again.
 */
static bool is_set_up(const struct kube_container *container)
{
	if (container->terminated_reason)
		return !strstr(container->terminated_reason, "Unknown");
	return container->running || not_ready_kind_of(container->waiting_reason) != NOT_READY_STARTING;
}

/* Returns whether the event is outdated, because the pod has progressed since. */
static bool is_refuted(const struct server_event *event, const struct server *server)
{
	const struct kube_pod *pod = &server->pod;
	const struct kube_container *current = kube_pod_blocker(pod) ? kube_pod_blocker(pod) : server->container;

	if (!current)
		return false;
	if (is_about_setup(event))
		return is_set_up(current);
	if (is_about_probe(event) && !str_starts_with(event->message, "Readiness"))
		return false;
	if (event->is_of_consul && current->ready)
		return true;
	if (str_starts_with(event->message, "Failed to pull") &&
	    not_ready_kind_of(current->waiting_reason) == NOT_READY_CRASHED)
		return true;
	return current->running && event->last_at <= current->started_at;
}

/*
 * Returns whether the event adds information, as opposed to repeating the pod's status or being a consequence of the
 * finding.
 */
static bool says_more(const struct server_event *event, const struct finding *finding)
{
	if (is_about_probe(event))
		return finding_is(finding, FINDING_POD_NOT_READY) ||
		       (finding_has_class(finding, CLASS_OF_EXIT) && !str_starts_with(event->message, "Readiness"));
	return !str_equal(event->reason, "BackOff") && !str_equal(event->reason, "FailedScheduling") &&
	       !str_starts_with(event->message, "Error: ") && !strstr(finding->message, event->message) &&
	       (!finding_has_class(finding, CLASS_OF_EXIT) || str_equal(event->reason, "Failed") ||
	        str_equal(event->reason, "FailedPostStartHook"));
}

static void advise(const struct diagnosis *diagnosis, const struct server_info *info, const struct server_event *event,
                   struct finding *finding)
{
	if (finding_has_cure(finding))
		return;
	if (str_starts_with(event->message, "Readiness") && !server_has_settled(diagnosis, info)) {
		remedy_health("--wait", finding);
		return;
	}
	if (is_about_probe(event) || strstr(event->message, "PodSecurity")) {
		remedy_edit_set(diagnosis, is_about_probe(event) ? "a different probe" : "a different securityContext",
		                finding);
		return;
	}
	if (info->server->has_pod)
		remedy_describe_pod(info, finding);
	else
		remedy_describe_set(diagnosis, finding);
	if (str_equal(event->reason, "FailedMount") && str_ends_with(event->message, " not found"))
		finding_set_lookup(finding, "kubectl get secrets,configmaps {namespace}");
	for (size_t i = 0; i < ARRAY_SIZE(lookups); i++)
		if (strstr(event->message, lookups[i].words))
			finding_set_lookup(finding, "kubectl describe %s {namespace}", lookups[i].objects);
}

/* If the event shows that a webhook rejected the pod, sets the finding's cause and command, and returns true. */
static bool blame_webhook(const struct diagnosis *diagnosis, const struct server *server,
                          const struct server_event *event, struct finding *finding)
{
	_cleanup_rejection_ struct kube_webhook_rejection rejection = kube_webhook_rejection_of(event->message);
	_cleanup_(webhook_advice_release) struct webhook_advice advice = { 0 };

	if (!rejection.name || server->has_pod)
		return false;
	advice = webhook_advice_for(&rejection, finding->target,
	                            !server->other && statefulset_is_ours(&diagnosis->state->set));
	finding_explain(finding, CURE_ADMISSION_DENIED, "%s", advice.text);
	finding_put_command(finding, !advice.is_fix, "%s", advice.command);
	return true;
}

static void add_events(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding)
{
	const struct server *server = info->server;
	const struct investigation *investigation = &diagnosis->state->diagnostics.investigation;
	_cleanup_strv_ struct strv reasons = STRV_INIT;

	for (size_t i = 0; i < investigation->event_count && reasons.count < EVENTS_MAX; i++) {
		const struct server_event *event = &investigation->events[i];
		_cleanup_free_ char *age = diagnosis_age(diagnosis, event->last_at);

		if (!str_equal(event->server, server->name) || strv_contains(&reasons, event->reason) ||
		    is_refuted(event, server) || !says_more(event, finding))
			continue;
		strv_add(&reasons, event->reason);
		finding_add_evidence(finding, EVIDENCE_EVENT, "Kubernetes reports (%s, %s ago): %s", event->reason, age,
		                     event->message);
		if (finding_take_as_cause(finding, cure_for_pod(event->message)) &&
		    !blame_webhook(diagnosis, server, event, finding))
			advise(diagnosis, info, event, finding);
	}
}

/*
 * Returns whether the printed command removes an obstacle that both the spec and the error show. The entry point can
 * have several obstacles, so a rollback could undo the repair of the previous one.
 */
static bool repairs_entry_point(const struct cluster_state *state, const struct spec_lookup *lookup)
{
	if (statefulset_is_ours(&state->set) || state->owner.kind != OWNER_NONE || lookup->is_guess)
		return false;
	return lookup->fix == SPEC_FIX_PERMISSIONS || lookup->fix == SPEC_FIX_CONFIG_DIR;
}

/*
 * Searches the pod's spec for facts that explain an error that one of the server's containers has printed, and adds the
 * result to the finding. `words` is NULL for the excerpt from the log of the Consul container.
 */
static void look_up(const struct diagnosis *diagnosis, const struct server *server,
                    const struct kube_container *container, const char *words, struct finding *finding)
{
	_cleanup_spec_lookup_ struct spec_lookup lookup = { 0 };
	const struct object_change *change;

	if (!container)
		return;
	if (words)
		spec_look_up(&server->pod, container, words, &lookup);
	else
		spec_look_up_quote(&server->pod, container, &server->diagnostics.own, &lookup);
	if (container == server->container)
		spec_lookup_add_origin(&lookup, &server->diagnostics.own);
	finding_add_lookup(finding, &lookup);
	/*
	 * No fix is suggested for a pod that is older than the template, because the template may already be correct.
	 */
	if (lookup.fix == SPEC_FIX_NONE || finding_has_cure(finding) || server->other ||
	    cluster_state_has_old_pod(diagnosis->state, server))
		return;
	change = investigation_change_of(&diagnosis->state->diagnostics.investigation, lookup.object);
	if (change && container->waiting_reason && change->at > container->last_finished_at) {
		finding_add_evidence(
		    finding, EVIDENCE_CHANGE,
		    "%s was changed after this error; Kubernetes restarts the container within five minutes",
		    lookup.object);
		remedy_health("--wait --timeout 6m", finding);
		return;
	}
	if (lookup.fix == SPEC_FIX_PERMISSIONS && !statefulset_is_ours(&diagnosis->state->set))
		remedy_set_variable(diagnosis, container->name, SPEC_SKIP_PERMISSIONS, finding);
	else if (lookup.fix == SPEC_FIX_CONFIG_DIR && !statefulset_is_ours(&diagnosis->state->set))
		remedy_mount_empty(diagnosis, container->name, SPEC_CONFIG_DIR, finding);
	else if (lookup.fix == SPEC_FIX_OBJECT &&
	         (server->diagnostics.own.origin_object || !statefulset_is_ours(&diagnosis->state->set)))
		remedy_edit_object(diagnosis, lookup.object, finding);
	else if (lookup.fix == SPEC_FIX_TEMPLATE)
		remedy_edit_set(diagnosis, "the corrected arguments or volumes", finding);
	/* A rollback can replace a tentative command. */
	finding->is_lookup = !repairs_entry_point(diagnosis->state, &lookup);
}

/* Returns whether a probe failed shortly before the container exited. Consul's last error is then not the cause. */
static bool was_stopped_by_probe(const struct cluster_state *state, const struct server *server)
{
	return server->container &&
	       investigation_has_fatal_probe(&state->diagnostics.investigation, server->name,
	                                     server->container->last_finished_at - state->set.grace_seconds);
}

/*
 * Adds an excerpt from the log of the Consul container to the finding as evidence. The excerpt also becomes the
 * finding's cause only if it is Consul's own exit message, because other lines may be unrelated to the exit.
 */
static void quote_consul(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding)
{
	const struct server *server = info->server;
	const struct container_quote *quote = &server->diagnostics.own;
	const bool is_of_exit = finding_has_class(finding, CLASS_OF_EXIT);
	const bool quotes_exit = quote->is_previous || !server->container || !server->container->running;

	if (server->exit_message && is_of_exit) {
		_cleanup_free_ char *words = redact_quote(server->exit_message);

		finding_add_evidence(finding, EVIDENCE_LOG, "Consul reports: %s", words);
		if (was_stopped_by_probe(diagnosis->state, server))
			return;
		(void)finding_take_as_cause(finding, CURE_CONSUL_EXITS);
		look_up(diagnosis, server, server->container, words, finding);
	} else if (quote->words && (quotes_exit ? is_of_exit : finding_is(finding, FINDING_AGENT_SILENT))) {
		finding_add_container_quote(finding, quote);
		look_up(diagnosis, server, server->container, NULL, finding);
	} else {
		if (finding_is(finding, FINDING_POD_CRASHING))
			look_up(diagnosis, server, server->container, NULL, finding);
		return;
	}
	if (finding->shows_log)
		remedy_describe_pod(info, finding);
}

static void quote_other_container(const struct diagnosis *diagnosis, const struct server *server,
                                  struct finding *finding)
{
	const struct container_quote *quote = &server->diagnostics.other;
	const bool holds_up =
	    finding_is(finding, FINDING_POD_NOT_STARTING) || finding_is(finding, FINDING_SIDECAR_CRASHING) ||
	    (finding_is(finding, FINDING_POD_NOT_READY) && server->container && server->container->ready);

	if (!quote->words || finding_is(finding, FINDING_POD_TERMINATING) || (!holds_up && !quote->states_error))
		return;
	finding_add_container_quote(finding, quote);
	if (!holds_up)
		return;
	remedy_container_log(&server->pod, quote->container, quote->is_previous, finding);
	look_up(diagnosis, server, kube_pod_container(&server->pod, quote->container), quote->words, finding);
}

static bool has_other_template(const struct diagnosis *diagnosis, const struct server_info *info)
{
	FOR_EACH_SERVER (other, diagnosis)
		if (other->live && other->server->other == info->server->other &&
		    !str_equal(other->server->pod.revision, info->server->pod.revision))
			return true;
	return false;
}

/*
 * Suggests a fix for a server that crashes because of its data volume. Replacing the server fixes a damaged data
 * file, because the server can get all data from the leader. If the server has another template than the
 * others, the template may be at fault instead.
 */
static void advise_on_data(const struct diagnosis *diagnosis, struct server_info *info, struct finding *finding)
{
	const char *words = info->server->exit_message;
	const struct log_pattern *sign = words ? log_pattern_of(words) : NULL;
	_cleanup_free_ char *path = data_volume_path(info->server), *directory = xasprintf("%s/", path);
	_cleanup_group_ struct group group = GROUP_INIT;

	if (!words || !finding_is(finding, FINDING_POD_CRASHING) || finding_has_cure(finding))
		return;
	group_add(&group, info);
	if (sign && sign->log_error == LOG_ERROR_FULL) {
		finding_set_cure(finding, CURE_VOLUME_FULL);
		remedy_volumes(diagnosis, &group, finding);
		return;
	}
	if (!strstr(words, directory) || strstr(words, "read-only") || has_other_template(diagnosis, info))
		return;
	finding_set_cure(finding, CURE_DATA_FILES);
	if (remedy_replace(diagnosis, info, finding))
		finding->is_lookup = true; /* Marks the command as tentative, so that a rollback can replace it. */
}

void evidence_of_pods(struct diagnosis *diagnosis)
{
	FOR_EACH_FINDING (finding, diagnosis) {
		/* Pods that share a finding have the same problem, so the first pod represents all of them. */
		const char *name = finding->servers.count > 0 ? finding->servers.items[0] : NULL;
		const struct server *server = name ? cluster_state_server_by_name(diagnosis->state, name) : NULL;
		struct server_info *info;

		if (!server || !finding_has_class(finding, CLASS_OF_POD) || finding->cause_id)
			continue;
		info = &diagnosis->infos[server - diagnosis->state->servers];
		quote_consul(diagnosis, info, finding);
		quote_other_container(diagnosis, server, finding);
		add_events(diagnosis, info, finding);
		advise_on_data(diagnosis, info, finding);
	}
}

/* Returns a running server that the finding is about, or NULL. A finding without servers is about all of them. */
static const struct server *find_running(const struct diagnosis *diagnosis, const struct finding *finding)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (info->running &&
		    (finding->servers.count == 0 || strv_contains(&finding->servers, server_name(info))))
			return info->server;
	return NULL;
}

void evidence_of_specs(struct diagnosis *diagnosis)
{
	FOR_EACH_FINDING (finding, diagnosis) {
		const struct server *server = find_running(diagnosis, finding);
		const char *words = "";

		if (!server || finding->cause_id || finding_has_class(finding, CLASS_OF_POD) ||
		    !(finding_has_class(finding, CLASS_APART | CLASS_OUTAGE | CLASS_KEEPS_APART) ||
		      finding_is(finding, FINDING_STORAGE_ERRORS)))
			continue;
		for (size_t i = finding->evidence_count; i > 0; i--)
			if (finding->evidence[i - 1].source == EVIDENCE_LOG)
				words = finding->evidence[i - 1].text;
		look_up(diagnosis, server, server->container, words, finding);
	}
}

void evidence_of_request(const struct diagnosis *diagnosis, const struct server *server,
                         const struct failed_request *request, struct finding *finding)
{
	_cleanup_free_ char *words = redact_quote(request->error), *path = data_volume_path(server);
	_cleanup_free_ char *directory = shell_quote(path), *assignment = xasprintf("TMPDIR=%s", directory);

	finding->setting = request->setting;
	if (request->setting) {
		remedy_explain(finding);
		return;
	}
	remedy_describe_pod(&diagnosis->infos[server - diagnosis->state->servers], finding);
	look_up(diagnosis, server, server->container, words, finding);
	/* Consul buffers a snapshot in a temporary file. */
	if (strstr(words, "snapshot file") && !strstr(words, path) && server->container && !server->other &&
	    remedy_can_roll(diagnosis->state) && !statefulset_is_ours(&diagnosis->state->set))
		remedy_set_variable(diagnosis, server->container->name, assignment, finding);
}
