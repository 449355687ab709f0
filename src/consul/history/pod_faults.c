#include "pod_faults.h"

#include <inttypes.h>

#include "consul/model/inventory/events.h"
#include "consul/model/redact.h"
#include "kube/objects/event.h"
#include "kube/objects/exits.h"
#include "util/clock.h"

/* New pods get some warnings for a moment, for example while they wait for their volumes. */
#define LASTING_MS SECONDS(30)

/* Kubernetes makes the suffixes of names from these characters. */
#define GENERATED_LETTERS "bcdfghjklmnpqrstvwxz2456789"

/* A pod, and the member that runs in its container `agent`. */
struct subject {
	const struct kube_pod *pod;
	const struct kube_container *agent;
	const char *member;
	const struct inventory_workload *workload; /* NULL for a server. */
	const char *exit_message;                  /* The error with which the agent last ended, or NULL. */
};

/* ---------------------------------------------------------------------------------------------- exits */

/* A server's member is named after its pod, and a note says how often it has restarted. */
static char *describe_exit(const struct subject *subject, const struct kube_container *container, struct kube_exit exit)
{
	const bool is_agent = container == subject->agent;
	_cleanup_free_ char *text = kube_exit_text(exit);
	_cleanup_free_ char *words = subject->exit_message ? redact_quote(subject->exit_message) : NULL;

	if (container->restarts > 1 && (subject->workload || !is_agent))
		replace_string(&text, xasprintf("%s, %" PRId64 " restarts", text, container->restarts));
	if (is_agent && subject->workload)
		replace_string(&text, xasprintf("pod %s: %s", subject->pod->name, text));
	if (is_agent && subject->workload && subject->workload->release && exit.kind == KUBE_EXIT_OUT_OF_MEMORY)
		replace_string(&text, xasprintf("%s; see the Helm value client.resources", text));
	if (is_agent && words && exit.kind == KUBE_EXIT_FAILED)
		replace_string(&text, xasprintf("%s: %s", text, words));
	return str_visible(text, 0);
}

static void add_exit(struct history *history, const struct subject *subject, const struct kube_container *container,
                     struct kube_exit exit)
{
	static const enum pod_event events[] = { [KUBE_EXIT_NORMAL] = POD_EXITED,
		                                 [KUBE_EXIT_UNNOTICED] = POD_VANISHED,
		                                 [KUBE_EXIT_FAILED] = POD_EXITED,
		                                 [KUBE_EXIT_OUT_OF_MEMORY] = POD_OUT_OF_MEMORY };
	const struct kube_pod *pod = subject->pod;
	_cleanup_free_ char *detail = describe_exit(subject, container, exit), *text = kube_exit_text(exit);

	if (exit.at > 0 && container == subject->agent && subject->member) {
		history_add_clue(history,
		                 (struct clue){ .pod_event = events[exit.kind],
		                                .at = SECONDS(exit.at),
		                                .number = exit.code,
		                                .subject = str_visible(subject->member, 0),
		                                .place = pod->node ? str_visible(pod->node, 0) : NULL,
		                                .text = xasprintf("pod/%s: terminated with %s", pod->name, text),
		                                .detail = TAKE(detail) });
	} else if (exit.at > 0 && exit.kind >= KUBE_EXIT_FAILED) {
		replace_string(&text,
		               xasprintf("container %s of pod %s %s (%s)", container->name, pod->name,
		                         exit.kind == KUBE_EXIT_FAILED ? "failed" : "ran out of memory", detail));
		incidents_add(&history->incidents, INCIDENT_POD_FAULT, SECONDS(exit.at), pod->name)->detail =
		    str_visible(text, 0);
	}
}

/* The containers of an application are not a part of the installation, unless they were injected. */
static bool is_of_installation(const struct subject *subject, const struct kube_container *container)
{
	if (!subject->workload || container == subject->agent || subject->workload->release ||
	    subject->workload->is_ours)
		return true;
	return str_starts_with(container->name, "consul-") || str_starts_with(container->name, "envoy-sidecar");
}

static void read_exits(struct history *history, struct subject subject)
{
	const struct kube_container *container;

	for (size_t i = 0; (container = kube_pod_container_at(subject.pod, i)); i++)
		if (is_of_installation(&subject, container))
			add_exit(history, &subject, container,
			         subject.pod->deleting ? kube_exit_previous(container) : kube_exit_last(container));
}

void pod_faults_read_server(struct history *history, const struct server *server)
{
	const struct kube_container *container = server->container;

	read_exits(history, (struct subject){ &server->pod, container, server->name, NULL, server->exit_message });
	if (container && container->restarts > 1 && SECONDS(kube_exit_last(container).at) >= history->from)
		strv_addf(&history->notes,
		          "%s has restarted %" PRId64 " times, and Kubernetes keeps only its last exit", server->name,
		          container->restarts);
}

void pod_faults_read_client(struct history *history, const struct inventory_workload *workload,
                            const struct inventory_pod *pod, const char *member)
{
	if (pod->details)
		read_exits(history, (struct subject){ pod->details, pod->agent, member, workload, NULL });
}

/* --------------------------------------------------------------------------------------------- events */

/* `workload` is in kubectl's notation. A Deployment adds two generated suffixes to its name, and a DaemonSet one. */
static bool is_named_after(const char *pod_name, const char *workload)
{
	const char *slash = strchr(workload, '/');

	if (!slash || !str_starts_with(pod_name, slash + 1))
		return false;
	pod_name += strlen(slash + 1);
	for (int i = str_starts_with(workload, "deployment/") ? 2 : 1; i > 0; i--) {
		if (*pod_name != '-')
			return false;
		pod_name += 1 + strspn(pod_name + 1, GENERATED_LETTERS);
	}
	return !*pod_name;
}

bool pod_name_is_of_server(const struct cluster_state *state, const char *pod_name)
{
	_cleanup_free_ char *workload = xasprintf("%s/%s", kube_workload_word(state->set.workload), state->set.name);

	return cluster_state_set_of_name(state, pod_name) || cluster_state_server_by_name(state, pod_name) ||
	       (state->set.workload != KUBE_STATEFULSET && is_named_after(pod_name, workload));
}

static bool is_known_pod(const struct cluster_state *state, const char *pod_name)
{
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		if ((workload->release || workload->is_ours || str_starts_with(workload->name, "daemonset/")) &&
		    is_named_after(pod_name, workload->name))
			return true;
	return pod_name_is_of_server(state, pod_name);
}

static bool still_exists(const struct cluster_state *state, const char *uid)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (str_equal(server->pod.uid, uid))
			return true;
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (str_equal(pod->uid, uid))
				return true;
	return false;
}

/* Returns a new sentence, or NULL if the event adds nothing to the pod's status or to another event. */
static char *describe_warning(const struct kube_event *event, const char *pod, const char *message, struct span times)
{
	const char *reason = event->reason;
	_cleanup_free_ char *length = clock_format_age((times.to - times.from) / 1000), *words = event_quote(message);

	if (!reason || times.to - times.from < LASTING_MS || str_is_one_of(reason, WORDS("BackOff", "Unhealthy")) ||
	    str_is_one_of(message, WORDS("Error: ErrImagePull", "Error: ImagePullBackOff")))
		return NULL;
	return xasprintf("pod %s had the warning %s for %s: %s", pod, reason, length, words);
}

void pod_faults_read_event(struct history *history, const struct cluster_state *state, const struct kube_event *event,
                           struct span times)
{
	const char *pod = event->object.name, *message = event->message;
	const bool is_loop = message && str_starts_with(message, "Back-off restarting failed container");
	_cleanup_free_ char *length = duration_range_text(times.to - times.from, -1), *text = NULL;
	struct incident *incident;

	if (!pod || !message || !str_equal(event->type, "Warning") || !is_known_pod(state, pod))
		return;
	/* The status of a pod that still exists has the exit itself. */
	if (is_loop && !still_exists(state, event->object.uid))
		text = xasprintf("pod %s crashed repeatedly over %s, and was then deleted", pod, length);
	else
		text = describe_warning(event, pod, message, times);
	if (!text)
		return;
	incident =
	    incidents_add(&history->incidents, is_loop ? INCIDENT_CRASH_LOOP : INCIDENT_POD_FAULT, times.from, pod);
	incident->earliest = 0;
	incident->to = times.to;
	incident->is_open = true;
	incident->detail = str_visible(text, 0);
	incident_quote(incident, times.from, "Kubernetes", message);
}
