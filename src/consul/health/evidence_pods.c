/* What Kubernetes says of a server's pod, and what a container said before it ended. */
#include "consul/health/evidence.h"

#include "consul/health/remedy.h"
#include "consul/model/data_volume.h"
#include "consul/model/log_patterns.h"
#include "consul/model/redact.h"
#include "util/mem.h"

#define EVENTS_MAX 2 /* of one finding */

/* What shows more of the things that an event names. */
static const struct {
	const char *words, *objects;
} lookups[] = {
	{ "quota", "resourcequotas" },
	{ "usage per ", "limitranges" },
	{ "AdmissionPolicy", "validatingadmissionpolicies" },
	{ "admission webhook", "validatingwebhookconfigurations" },
	{ "storageclass", "storageclasses" },
	{ "storage class", "storageclasses" },
};

static bool is_about_probe(const struct server_event *event)
{
	return str_equal(event->reason, "Unhealthy") || str_equal(event->reason, "ProbeWarning");
}

/* Not what the pod's status has already, what was before the container started, or what follows from the finding. */
static bool says_more(const struct server_event *event, const struct finding *finding, const struct server *server)
{
	const struct kube_container *container = server->container;

	if (is_about_probe(event))
		return finding_is(finding, FINDING_POD_NOT_READY) ||
		       (finding_has_class(finding, CLASS_OF_EXIT) && !str_starts_with(event->message, "Readiness"));
	if (container && container->running && event->last_at <= container->started_at)
		return false;
	return !str_equal(event->reason, "BackOff") && !str_equal(event->reason, "FailedScheduling") &&
	       !str_starts_with(event->message, "Error: ") && !strstr(finding->message, event->message) &&
	       (!finding_has_class(finding, CLASS_OF_EXIT) || str_equal(event->reason, "Failed") ||
	        str_equal(event->reason, "FailedPostStartHook"));
}

static void advise(const struct diagnosis *diagnosis, const struct server_event *event, struct finding *finding)
{
	if (finding_has_cure(finding))
		return;
	if (is_about_probe(event) || strstr(event->message, "PodSecurity")) {
		remedy_edit_set(diagnosis, is_about_probe(event) ? "another probe" : "another securityContext",
		                finding);
		return;
	}
	remedy_explain(finding); /* `kubectl describe` would show the same event */
	if (str_equal(event->reason, "FailedMount") && str_ends_with(event->message, " not found"))
		finding_set_lookup(finding, "kubectl consul explain object-missing");
	for (size_t i = 0; i < ARRAY_SIZE(lookups); i++)
		if (strstr(event->message, lookups[i].words))
			finding_set_lookup(finding, "kubectl describe %s {namespace}", lookups[i].objects);
}

static void add_events(const struct diagnosis *diagnosis, const struct server *server, struct finding *finding)
{
	const struct investigation *investigation = &diagnosis->state->diagnostics.investigation;
	_cleanup_strv_ struct strv reasons = STRV_INIT;

	for (size_t i = 0; i < investigation->event_count && reasons.count < EVENTS_MAX; i++) {
		const struct server_event *event = &investigation->events[i];
		_cleanup_free_ char *age = diagnosis_age(diagnosis, event->last_at);

		if (!str_equal(event->server, server->name) || strv_contains(&reasons, event->reason) ||
		    !says_more(event, finding, server))
			continue;
		strv_add(&reasons, event->reason);
		finding_add_evidence(finding, EVIDENCE_EVENT, "Kubernetes says (%s, %s ago): %s", event->reason, age,
		                     event->message);
		if (finding_take_as_cause(finding))
			advise(diagnosis, event, finding);
	}
}

/* Consul's reason is a cause. Other last words may have nothing to do with the end. */
static void add_last_words(const struct server *server, struct finding *finding)
{
	const struct server_diagnostics *diagnostics = &server->diagnostics;
	const struct kube_container *container = server->container;

	if (server->exit_message && finding_has_class(finding, CLASS_OF_EXIT)) {
		_cleanup_free_ char *words = redact_quote(server->exit_message);

		finding_add_evidence(finding, EVIDENCE_LOG, "Consul says: %s", words);
		(void)finding_take_as_cause(finding);
	} else if (diagnostics->last_words && container && diagnostics->ended_container &&
	           str_equal(diagnostics->ended_container, container->name) ==
	               finding_has_class(finding, CLASS_OF_EXIT)) {
		finding_add_evidence(finding, EVIDENCE_LOG, "the last words of container %s: %s",
		                     diagnostics->ended_container, diagnostics->last_words);
	} else {
		return;
	}
	if (finding->shows_log)
		remedy_explain(finding);
}

/* Whatever is wrong with a file of its data: a server can get all of it from the leader. */
static void advise_on_data(const struct diagnosis *diagnosis, struct server_info *info, struct finding *finding)
{
	const char *words = info->server->exit_message;
	const struct log_pattern *sign = words ? log_pattern_of(words) : NULL;
	_cleanup_free_ char *path = data_volume_path(info->server), *directory = xasprintf("%s/", path);
	_cleanup_group_ struct group group = GROUP_INIT;

	if (!words || !finding_is(finding, FINDING_POD_CRASHING) || finding_has_cure(finding))
		return;
	group_add(&group, info);
	if (sign && sign->log_error == LOG_ERROR_FULL)
		remedy_volumes(diagnosis, &group, finding);
	else if (strstr(words, directory) && remedy_replace(diagnosis, info, finding))
		finding->is_lookup = true; /* a change that has caused it is better taken back */
}

void evidence_of_pods(struct diagnosis *diagnosis)
{
	FOR_EACH_FINDING (finding, diagnosis) {
		/* Pods that share a finding have the same trouble. */
		const char *name = finding->servers.count > 0 ? finding->servers.items[0] : NULL;
		const struct server *server = name ? cluster_state_server_by_name(diagnosis->state, name) : NULL;

		if (!server || !finding_has_class(finding, CLASS_OF_POD) || finding->cause_id)
			continue;
		add_last_words(server, finding);
		add_events(diagnosis, server, finding);
		advise_on_data(diagnosis, &diagnosis->infos[server - diagnosis->state->servers], finding);
	}
}
