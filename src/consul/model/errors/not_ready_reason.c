#include "consul/model/errors/not_ready_reason.h"

#include <stdlib.h>
#include <string.h>

#include "kube/objects/event.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* Longer reasons are truncated. */
#define REASON_SHOWN ((size_t)300)
/* Older events are ignored, because they probably describe an earlier problem. */
#define REASON_AGE_MAX_S 600
/*
 * Some events also occur in a normal start or stop. Such an event is ignored until it is ROUTINE_AGE_S old, or has
 * occurred ROUTINE_COUNT times.
 */
#define ROUTINE_AGE_S 30
#define ROUTINE_COUNT 3

enum not_ready_kind not_ready_kind_of(const char *reason)
{
	static const struct {
		const char *reason;
		enum not_ready_kind kind;
	} kinds[] = {
		{ "ContainerCreating", NOT_READY_STARTING },
		{ "PodInitializing", NOT_READY_STARTING },
		{ "ErrImagePull", NOT_READY_PULL },
		{ "ImagePullBackOff", NOT_READY_PULL },
		{ "RegistryUnavailable", NOT_READY_PULL },
		{ "InvalidImageName", NOT_READY_IMAGE },
		{ "ErrImageNeverPull", NOT_READY_IMAGE },
		{ "ImageInspectError", NOT_READY_IMAGE },
		{ "CreateContainerConfigError", NOT_READY_CONFIG },
		{ "CreateContainerError", NOT_READY_CONFIG },
		{ "RunContainerError", NOT_READY_RUN },
		{ "CrashLoopBackOff", NOT_READY_CRASHED },
	};

	for (size_t i = 0; reason && i < ARRAY_SIZE(kinds); i++)
		if (str_equal(reason, kinds[i].reason))
			return kinds[i].kind;
	return reason ? NOT_READY_OTHER : NOT_READY_STARTING;
}

/* The cause is the text after the second-to-last colon. */
const char *not_ready_cause(const char *message)
{
	const char *last = message, *before = message;

	for (const char *at = message; (at = strstr(at, ": ")); at += 2) {
		before = last;
		last = at + 2;
	}
	return before;
}

/* Returns text as a single escaped line, in a new string. */
static char *one_line(const char *text)
{
	_cleanup_free_ char *line = str_one_line(text, strlen(text));

	return str_visible(line, REASON_SHOWN);
}

static char *with_message(const char *reason, const char *message)
{
	_cleanup_free_ char *text = str_is_empty(message) ? xstrdup(reason) : xasprintf("%s: %s", reason, message);

	return one_line(text);
}

/* ----------------------------------------------------------------------------------- from the state */

/*
 * Explains the state of a container that is not running. For an image pull, the cause is taken from the events, because
 * the waiting reason keeps changing and only sometimes has a message.
 */
static void explain_container(const struct kube_container *container, struct not_ready *not_ready)
{
	const char *reason = container->waiting_reason;
	enum not_ready_kind kind = not_ready_kind_of(reason);

	if (!reason && container->terminated_reason) {
		not_ready->reason = with_message("container exited", container->terminated_reason);
	} else if (!reason || kind == NOT_READY_STARTING) {
		not_ready->reason = xstrdup("starting");
		not_ready->needs_events = true;
	} else if (kind == NOT_READY_PULL) {
		not_ready->reason = with_message("cannot pull image", container->image);
		not_ready->needs_events = true;
		not_ready->broken = true;
	} else {
		not_ready->reason = with_message(reason, container->waiting_message);
		not_ready->broken = kind != NOT_READY_OTHER;
	}
}

/*
 * If the Consul container is waiting for an init container or sidecar that does not start, sets the reason and returns
 * true.
 */
static bool explain_blocker(const struct kube_pod *pod, struct not_ready *not_ready)
{
	const struct kube_container *blocker = kube_pod_blocker(pod);

	if (!blocker || !blocker->waiting_reason || str_equal(blocker->waiting_reason, "PodInitializing"))
		return false;
	explain_container(blocker, not_ready);
	replace_string(&not_ready->reason, xasprintf("%s: %s", blocker->name, not_ready->reason));
	return true;
}

static void explain_pod(const struct kube_pod *pod, const struct kube_container *container, struct not_ready *not_ready)
{
	if (pod->deleting) {
		not_ready->reason =
		    xstrdup(container && !container->running ? "stopped, waiting for Kubernetes to remove the pod"
		                                             : "stopping");
	} else if (pod->unscheduled_message) {
		not_ready->reason = with_message("not scheduled", pod->unscheduled_message);
		not_ready->needs_events = true;
	} else if (pod->status_reason) {
		not_ready->reason = with_message("pod terminated", pod->status_reason);
	} else if (explain_blocker(pod, not_ready)) {
		return;
	} else if (container) {
		explain_container(container, not_ready);
	} else {
		not_ready->reason = xstrdup("starting");
		not_ready->needs_events = true;
	}
}

static const char *consul_reason(const struct agent_view *view, bool peer, bool voter)
{
	if (voter)
		return "voting, not ready yet";
	if (peer)
		return "joined, not voting yet";
	if (!agent_view_answered(view))
		return "running, not responding yet";
	return "running, not in raft yet";
}

/*
 * Replaces the reason with Consul's own error message if its log was read (consul/observe/diagnostics/data_dir.h).
 * Kubernetes reports only that the container exited.
 */
static void add_exit_message(const struct server *server, struct not_ready *not_ready)
{
	const struct kube_container *container = server->container;
	const char *state = container ? container->waiting_reason : NULL;

	if (!server->exit_message || !container || (state && not_ready_kind_of(state) != NOT_READY_CRASHED))
		return;
	replace_string(&not_ready->reason,
	               xasprintf("%s: %s", state ? state : "container exited", server->exit_message));
}

void not_ready_explain(const struct server *server, bool peer, bool voter, struct not_ready *ret_not_ready)
{
	if (!server->has_pod) {
		ret_not_ready->reason = xstrdup("pod not created yet");
		ret_not_ready->needs_events = true;
	} else if (server_is_running(server)) {
		ret_not_ready->reason = xstrdup(consul_reason(&server->view, peer, voter));
		ret_not_ready->needs_events = !server->pod.ready;
	} else {
		explain_pod(&server->pod, server->container, ret_not_ready);
		add_exit_message(server, ret_not_ready);
	}
}

void not_ready_release(struct not_ready *not_ready)
{
	free(not_ready->reason);
	*not_ready = (struct not_ready)NOT_READY_INIT;
}

/* --------------------------------------------------------------------------------------- from events */

/*
 * Returns true for a warning that does not indicate a problem yet. During a normal stop, the container runtime can
 * report an error because the process has already exited. During a normal start, the kubelet's first attempt to mount a
 * ConfigMap or Secret can time out.
 */
static bool is_routine(const struct kube_event *event, int64_t now_s)
{
	const bool is_of_stop = str_is_one_of(event->reason, WORDS("FailedKillPod", "FailedPreStopHook"));
	const bool is_of_start = str_equal(event->reason, "FailedMount") && strstr(event->message, "failed to sync ");
	const int64_t first_at = event->first_at != 0 ? event->first_at : event->last_at;

	if (!is_of_stop && !is_of_start)
		return false;
	return event->count < ROUTINE_COUNT && now_s - first_at < ROUTINE_AGE_S;
}

/* containerd and CRI-O include this text from the low-level runtime in their errors. */
#define EXEC_FAILED "exec failed: "

/*
 * Returns true if the event shows that a probe's program, such as a shell, is missing from the image. The pod then
 * never becomes ready. Errors about other missing files, such as cgroup files, are ignored because they can be
 * temporary.
 */
static bool is_about_probe(const char *reason, const char *message)
{
	return str_equal(reason, "Unhealthy") && strstr(message, EXEC_FAILED) &&
	       (strstr(message, "executable file") || strstr(message, ": stat "));
}

/* Returns whether an event with this reason and message can explain why the server is not ready. */
static bool is_relevant(const struct server *server, const struct not_ready *not_ready, const char *reason,
                        const char *message)
{
	/* A terminating pod still has the events from its start. Only the events about a slow stop count. */
	if (server->pod.deleting)
		return str_is_one_of(
		    reason, WORDS("FailedKillPod", "FailedPreStopHook", "ExceededGracePeriod", "NodeNotReady"));
	if (server_is_running(server))
		return is_about_probe(reason, message);
	if (not_ready->broken)
		return str_starts_with(message, "Failed to pull image");
	/* For these reasons, the pod status has the same information and is more recent. */
	return !str_is_one_of(reason, WORDS("Unhealthy", "Failed", "BackOff", "FailedScheduling"));
}

/* Returns the newest relevant and recent event about the server's pod, or about its workload if it has no pod. */
static struct kube_event newest_event(const cJSON *items, const struct cluster_state *state,
                                      const struct server *server, const struct not_ready *not_ready)
{
	const char *uid = server->has_pod ? server->pod.uid : cluster_state_set_of(state, server)->uid;
	const int64_t now_s = state->taken_at;
	struct kube_event newest = { 0 };

	JSON_FOR_EACH (item, items) {
		const struct kube_event event = kube_event_of(item);

		if (!uid || !event.reason || !event.message || !str_equal(event.object.uid, uid))
			continue;
		if (!is_relevant(server, not_ready, event.reason, event.message))
			continue;
		if (now_s - event.last_at > REASON_AGE_MAX_S || is_routine(&event, now_s))
			continue;
		if (!newest.reason || event.last_at > newest.last_at)
			newest = event;
	}
	return newest;
}

/*
 * Returns the not-ready reason for a pod whose probe cannot run. The reason quotes the cause from the event's
 * `message`, such as "executable file `/bin/sh` not found in $PATH: …".
 */
static char *probe_cause(const char *message)
{
	const char *cause = message;

	for (const char *at = message; (at = strstr(at, EXEC_FAILED));)
		cause = at += strlen(EXEC_FAILED);
	return with_message("probe cannot run", cause);
}

bool not_ready_add_event(const cJSON *events, const struct cluster_state *state, const struct server *server,
                         struct not_ready *not_ready)
{
	const bool running = server_is_running(server);
	const struct kube_event event = newest_event(json_get(events, "items"), state, server, not_ready);
	const char *reason = event.reason, *message = event.message;
	_cleanup_free_ char *shown = NULL;

	if (!not_ready->needs_events || !reason || !message)
		return false;
	if (running)
		shown = probe_cause(message);
	else
		shown = not_ready->broken ? one_line(not_ready_cause(message)) : with_message(reason, message);
	replace_string(&not_ready->reason, xasprintf("%s: %s", not_ready->reason, shown));
	not_ready->broken |= running || (!server->has_pod && str_equal(reason, "FailedCreate"));
	return true;
}
