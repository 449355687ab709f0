/* Findings 1xx report the problems that Kubernetes shows for the servers' pods. */
#include "consul/agent/crash.h"
#include "consul/health/remedies/pod_reasons.h"
#include "consul/health/remedies/remedy.h"
#include "consul/health/remedies/render.h"
#include "consul/model/logs/data_too_new.h"
#include "consul/model/errors/not_ready_reason.h"
#include "consul/model/settings/data_volume.h"
#include "consul/model/tls/encryption.h"

#include <inttypes.h>

#include "kube/objects/exits.h"
#include "util/format.h"
#include "util/mem.h"

static enum not_ready_kind waiting_of(const struct server_info *info)
{
	const struct kube_container *container = info->server->container;

	return not_ready_kind_of(container ? container->waiting_reason : NULL);
}

/*
 * Returns ": TEXT" for a message from Kubernetes, or an empty string if there is no message. The caller frees the
 * string.
 */
static char *after_colon(const char *text)
{
	return str_is_empty(text) ? xstrdup("") : xasprintf(": %s", text);
}

/*
 * Adds one finding for a group of pods that have the same problem. what_of describes a pod's problem in a new string,
 * or returns NULL if the pod has no such problem. The finding's message is "pod NAME" or "pods NAMES", followed by that
 * description. Servers that another finding already explains are skipped.
 *
 * The search starts at *info, and moves *info to the first pod of the group. Returns the finding, or NULL if no
 * remaining pod has a problem.
 */
static struct finding *add_alike(struct diagnosis *diagnosis, enum finding_id kind,
                                 char *(*what_of)(const struct server_info *info), struct server_info **info)
{
	struct server_info *end = diagnosis->infos + diagnosis->state->server_count;

	for (; *info < end; ++*info) {
		_cleanup_free_ char *what = (*info)->explained ? NULL : what_of(*info);
		_cleanup_group_ struct group group = GROUP_INIT;
		struct finding *finding;

		for (struct server_info *other = *info; what && other < end; other++) {
			_cleanup_free_ char *same = other->explained ? NULL : what_of(other);

			if (str_equal(same, what))
				group_add(&group, other);
		}
		if (!what)
			continue;
		finding = diagnosis_add(diagnosis, kind, group_single(&group), "pod%s %s %s", PLURAL(group.count),
		                        group_names(&group), what);
		group_mark(&group, finding, true);
		return finding;
	}
	return NULL;
}

/* -------------------------------------------------------------------------------- pods that do not exist */

static void check_missing(struct diagnosis *diagnosis)
{
	const struct kube_statefulset *set = &diagnosis->state->set;
	_cleanup_group_ struct group group = GROUP_INIT;
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis)
		if (info->wanted && !info->server->has_pod && !server_waits_for(diagnosis, info))
			group_add(&group, info);
	if (group.count == 0)
		return;
	finding = diagnosis_add(diagnosis, FINDING_POD_MISSING, group_single(&group), "pod%s %s do%s not exist",
	                        PLURAL(group.count), group_names(&group), group.count == 1 ? "es" : "");
	group_mark(&group, finding, true);
	if (set->observed_generation < set->generation)
		finding_explain(finding, CURE_CONTROLLER_BEHIND,
		                "the StatefulSet was changed a moment ago, and its controller has not seen "
		                "the change yet");
	else
		finding_suspect(finding, CURE_POD_NOT_CREATED,
		                "the pod was just deleted, or Kubernetes cannot create it because of a quota, "
		                "admission control or Pod Security");
	remedy_describe_set(diagnosis, finding);
}

static void check_waiting(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	struct server_info *first = NULL;
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis) {
		if (!info->wanted || info->server->has_pod || info->explained)
			continue;
		first = first ? first : server_waits_for(diagnosis, info);
		group_add(&group, info);
	}
	if (!first)
		return;
	finding = diagnosis_add(diagnosis, FINDING_PODS_WAITING, NULL,
	                        "Kubernetes will not create a pod for %s until %s is ready", group_names(&group),
	                        server_name(first));
	group_mark(&group, finding, true);
	if (first->running && !diagnosis->leader_address && server_has_settled(diagnosis, first)) {
		finding_set_cause(
		    finding,
		    "podManagementPolicy is OrderedReady, which causes a deadlock if %s needs a leader to become ready",
		    server_name(first));
		remedy_parallel(diagnosis, finding);
		return;
	}
	finding_explain(finding, CURE_EARLIER_POD,
	                "podManagementPolicy is OrderedReady, so Kubernetes creates one pod at a time");
	if (first->server->has_pod)
		remedy_describe_pod(first, finding);
	else
		remedy_describe_set(diagnosis, finding);
}

/* --------------------------------------------------------------------------------- nodes that are lost */

/*
 * Describes a pod on a NotReady node, or returns NULL. A server that still responds is not reported, because its node
 * has just recovered or only the kubelet has a problem.
 */
static char *on_lost_node(const struct server_info *info)
{
	const struct kube_pod *pod = &info->server->pod;

	return pod->node_lost && !info->answered ? xasprintf("cannot be reached: node %s is NotReady", pod->node)
	                                         : NULL;
}

static void check_node_lost(struct diagnosis *diagnosis)
{
	struct server_info *info = diagnosis->infos;
	struct finding *finding;

	while ((finding = add_alike(diagnosis, FINDING_NODE_LOST, on_lost_node, &info))) {
		finding_guess(finding, "the node is down, or has no connection to the control plane; Kubernetes "
		                       "replaces the pod only when the node returns or is deleted");
		remedy_describe_node(info, finding);
	}
}

/* ------------------------------------------------------------------------------------ pods that do not run */

static bool check_terminating(struct diagnosis *diagnosis, struct server_info *info)
{
	const struct kube_pod *pod = &info->server->pod;
	struct finding *finding;

	if (!info->server->has_pod || !pod->deleting)
		return false;
	finding = diagnosis_add(diagnosis, FINDING_POD_TERMINATING, info, "pod %s is being deleted", server_name(info));
	finding_guess(finding,
	              "a rollout, a drain of node %s, or kubectl delete is deleting the pod, which has up to %" PRId64
	              " s to stop",
	              pod->node ? pod->node : "(none)", diagnosis->state->set.grace_seconds);
	remedy_health("--wait", finding);
	return true;
}

static bool check_ended(struct diagnosis *diagnosis, struct server_info *info)
{
	const struct kube_pod *pod = &info->server->pod;
	_cleanup_free_ char *reason = after_colon(pod->status_reason);
	struct finding *finding;

	if (!info->server->has_pod || (!str_equal(pod->phase, "Failed") && !str_equal(pod->phase, "Succeeded")))
		return false;
	finding = diagnosis_add(diagnosis, FINDING_POD_ENDED, info, "pod %s has terminated (%s)%s", server_name(info),
	                        pod->phase, reason);
	finding_guess(finding, str_equal(pod->status_reason, "Evicted")
	                           ? "its node ran out of memory or disk space, and evicted the pod"
	                           : "its node rejected it or shut down; Kubernetes should replace it");
	remedy_describe_pod(info, finding);
	return true;
}

/*
 * Returns the pod's PVC that is most likely to prevent scheduling, or NULL if no PVC of the pod is known. A PVC whose
 * volume is on a deleted node is preferred, followed by a PVC whose volume is on a cordoned node.
 */
static const struct kube_claim *claim_in_the_way(const struct diagnosis *diagnosis, const struct server_info *info)
{
	const struct cluster_state *state = diagnosis->state;
	const struct kube_claim *found = NULL;

	ARRAY_FOR_EACH (claim, state->claims, state->claim_count)
		if (strv_contains(&info->server->pod.claims, claim->name) &&
		    (!found || claim->node_state > found->node_state))
			found = claim;
	return found;
}

/*
 * Returns whether the node of the PVC's volume is cordoned. If the node could not be read, the function looks for
 * "unschedulable" in the scheduler's message. The scheduler gives a different reason for the nodes that lack the
 * volume, so the word can only refer to the node that has the volume.
 */
static bool is_cordoned(const struct kube_claim *claim, const struct server_info *info)
{
	if (claim->node_state == KUBE_NODE_UNKNOWN)
		return claim->node && strstr(info->server->pod.unscheduled_message, "unschedulable");
	return claim->node_state == KUBE_NODE_CORDONED;
}

/*
 * Returns whether the pod cannot be scheduled because its volume ties it to a node. The scheduler's message does not
 * always say so: for a local volume, Kubernetes 1.30 tries only the volume's node, and reports that node's problem
 * without mentioning the volume. The function therefore also returns true if the volume is on a cordoned or deleted
 * node.
 */
static bool is_tied_by_volume(const struct diagnosis *diagnosis, const struct server_info *info)
{
	const struct kube_claim *claim = claim_in_the_way(diagnosis, info);

	return kube_pod_is_tied_by_volume(&info->server->pod) ||
	       (claim && (claim->node_state == KUBE_NODE_CORDONED || claim->node_state == KUBE_NODE_GONE));
}

static void explain_volume_node(const struct diagnosis *diagnosis, const struct server_info *info,
                                struct finding *finding)
{
	const struct kube_claim *claim = claim_in_the_way(diagnosis, info);

	if (claim && claim->node_state == KUBE_NODE_GONE) {
		finding_explain(finding, CURE_VOLUME_NODE, "its volume is on a node that is no longer in the cluster");
		remedy_explain(finding);
		remedy_replace(diagnosis, info, finding);
	} else if (claim && is_cordoned(claim, info)) {
		_cleanup_free_ char *node = shell_quote(claim->node);

		finding_set_cause(finding,
		                  "its volume is on node %s, which is cordoned (for example, by kubectl drain)",
		                  claim->node);
		finding_set_command(finding, "kubectl uncordon %s {context}", node);
	} else if (claim && claim->node && claim->node_state == KUBE_NODE_THERE) {
		finding_explain(finding, CURE_VOLUME_NODE, "its volume is on node %s, which does not accept the pod",
		                claim->node);
	} else {
		finding_suspect(finding, CURE_VOLUME_NODE,
		                "its volume is on a node, or in a zone, that accepts no pods because it is "
		                "cordoned, full or deleted");
		finding_set_lookup(finding, "kubectl get nodes {context}");
	}
}

static char *unscheduled(const struct server_info *info)
{
	const struct kube_pod *pod = &info->server->pod;

	return pod->unscheduled_message && !pod->node ? xasprintf("cannot be scheduled: %s", pod->unscheduled_message)
	                                              : NULL;
}

/*
 * Returns whether to suggest relaxing the anti-affinity rule. That is suggested only for a cluster that has never had
 * voters. Any other cluster once had enough nodes, so its real problem is a missing node.
 */
static bool may_share_nodes(const struct diagnosis *diagnosis, const char *message)
{
	const struct kube_statefulset *set = &diagnosis->state->set;

	return strstr(message, "match pod anti-affinity") && !strstr(message, "unschedulable") &&
	       diagnosis->answered > 0 && !diagnosis->leader_address && diagnosis->assessment->quorum.voters == 0 &&
	       set->workload == KUBE_STATEFULSET && !statefulset_is_ours(set);
}

static void advise_on_scheduling(const struct diagnosis *diagnosis, const char *message, struct finding *finding)
{
	const struct scheduling_reason *reason = scheduling_reason_of(message);

	finding_suspect(finding, reason->cure, "%s", reason->text);
	if (may_share_nodes(diagnosis, message)) {
		finding_suspect(finding, CURE_TOO_FEW_NODES,
		                "too few nodes: anti-affinity allows only one server per node. Add nodes, or "
		                "remove the rule and accept that the failure of one node can stop the cluster");
		remedy_share_nodes(diagnosis, finding);
	} else if (strstr(message, "unbound") || strstr(message, "persistentvolumeclaim")) {
		finding_set_lookup(finding, "kubectl get pvc,storageclasses {namespace}");
	} else if (strstr(message, "Insufficient") || strstr(message, "taint")) {
		finding_set_lookup(finding, "kubectl describe nodes {context}");
	} else if (strstr(message, "free ports") || strstr(message, "existing pods")) {
		finding_set_lookup(finding, "kubectl get pods -A -o wide {context}");
	} else {
		finding_set_lookup(finding, "kubectl get nodes --show-labels {context}");
	}
}

static void check_unschedulable(struct diagnosis *diagnosis)
{
	struct server_info *info = diagnosis->infos;
	struct finding *finding;

	while ((finding = add_alike(diagnosis, FINDING_POD_UNSCHEDULABLE, unscheduled, &info))) {
		advise_on_scheduling(diagnosis, info->server->pod.unscheduled_message, finding);
		if (is_tied_by_volume(diagnosis, info))
			explain_volume_node(diagnosis, info, finding);
	}
}

static bool lacks_image(const struct server_info *info)
{
	enum not_ready_kind kind = waiting_of(info);

	return kind == NOT_READY_PULL || kind == NOT_READY_IMAGE;
}

static void explain_image(const char *message, struct finding *finding)
{
	if (message && (strstr(message, "not found") || strstr(message, "manifest unknown")))
		finding_explain(finding, CURE_IMAGE_NAME, "the registry has no such image or tag");
	else if (message &&
	         (strstr(message, "unauthorized") || strstr(message, "denied") || strstr(message, "authentication")))
		finding_suspect(finding, CURE_IMAGE_CREDENTIALS,
		                "the registry requires credentials that the pod does not have (imagePullSecrets), "
		                "or has no such image");
	else
		finding_suspect(
		    finding, CURE_IMAGE_PULL,
		    "the name or tag is wrong, credentials are missing, or the node cannot reach the registry");
}

/*
 * Describes a pod that cannot pull its image, or returns NULL. The text omits the message from Kubernetes, which
 * differs between pods with the same image and would prevent grouping them.
 */
static char *without_image(const struct server_info *info)
{
	return lacks_image(info) ? xasprintf("cannot pull image %s", info->server->container->image) : NULL;
}

/*
 * Returns the message from Kubernetes for the first pod that cannot pull this image. A message with more detail than
 * "Back-off" is preferred.
 */
static const char *image_words(const struct diagnosis *diagnosis, const char *image)
{
	const char *words = NULL;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct kube_container *container = info->server->container;

		if (!info->wanted || !lacks_image(info) || !str_equal(container->image, image))
			continue;
		if (!words || str_starts_with(words, "Back-off"))
			words = container->waiting_message;
	}
	return words;
}

/*
 * Returns the innermost reason of an image pull error, which is the text after its last quoted part. For `… failed to
 * resolve "REF": failed to do request: Head "URL": dial tcp: …`, that is `dial tcp: …`.
 */
static const char *exit_message(const char *text)
{
	const char *last = text;

	for (const char *at = text; (at = strstr(at, "\": ")); at += 3)
		last = at[3] ? at + 3 : last;
	return last;
}

static void check_image(struct diagnosis *diagnosis)
{
	struct server_info *info = diagnosis->infos;
	struct finding *finding;

	while ((finding = add_alike(diagnosis, FINDING_POD_IMAGE, without_image, &info))) {
		const struct kube_container *container = info->server->container;
		const char *words = image_words(diagnosis, container->image);
		bool is_news = words && !str_starts_with(words, "Back-off");

		replace_string(&finding->message, xasprintf("%s: %s", finding->message,
		                                            is_news ? exit_message(words) : container->waiting_reason));
		explain_image(words, finding);
		remedy_describe_pod(info, finding);
	}
}

/* Returns a new string such as "exit code 1, 40s ago" for the container's last exit. */
static char *last_end(const struct diagnosis *diagnosis, const struct kube_container *container)
{
	const struct kube_exit last = kube_exit_last(container);
	_cleanup_free_ char *text = kube_exit_text(last), *age = diagnosis_age(diagnosis, last.at);

	if (last.kind == KUBE_EXIT_NONE)
		return xstrdup("Kubernetes does not report how it exited");
	return last.at > 0 ? xasprintf("%s, %s ago", text, age) : TAKE(text);
}

/* Returns the probable cause that the exit code indicates, or NULL if the code indicates none. */
static void guess_end(struct kube_exit last, struct finding *finding)
{
	if (last.code == 137)
		finding_suspect(finding, CURE_CONTAINER_KILLED,
		                "it was killed (SIGKILL) for lack of memory, by a liveness probe, or by a user");
	else if (last.code == 126 || last.code == 127)
		finding_suspect(finding, CURE_COMMAND_MISSING, "the command is not in the image, or is not executable");
	else if (last.kind == KUBE_EXIT_NORMAL)
		finding_suspect(finding, CURE_CONTAINER_EXITS, "it exited normally, after `consul leave` or a signal");
}

/*
 * Explains why the server's container exited, and suggests what to do. previous is true if the reason is in the log of
 * the previous container.
 */
static void explain_end(const struct diagnosis *diagnosis, const struct server_info *info, bool previous,
                        struct finding *finding)
{
	const struct server *server = info->server;

	if (server_is_out_of_memory(info)) {
		const char *limit = server->container->memory_limit;

		if (limit)
			finding_explain(finding, CURE_MEMORY_NEAR_LIMIT, "its memory limit is too low: %s", limit);
		else
			finding_suspect(finding, CURE_MEMORY_NEAR_LIMIT,
			                "its node ran out of memory (the container has no memory limit)");
		remedy_memory(diagnosis, info, finding);
		return;
	}
	guess_end(kube_exit_last(server->container), finding);
	remedy_logs(info, previous, finding);
}

static void add_too_old(struct diagnosis *diagnosis, struct server_info *info)
{
	const struct server *server = info->server;
	_cleanup_free_ char *text = data_too_new_text(server, server->startup_error);
	struct finding *finding =
	    diagnosis_add(diagnosis, FINDING_VERSION_TOO_OLD, info, "%s does not start: %s", server_name(info), text);

	finding_set_cause(
	    finding,
	    "do not delete the data; run the server with the Consul image that wrote the data; Consul reports: %s",
	    server->exit_message);
	remedy_newer_image(diagnosis, info, finding);
	info->explained = true;
}

/* A new pod discards an emptyDir. The command names all such servers, because it needs the others to be healthy. */
static void advise_new_pods(const struct diagnosis *diagnosis, struct finding *finding)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;

	FOR_EACH_SERVER (info, diagnosis)
		if (info->wanted && !info->answered && startup_error_text(info->server->startup_error))
			strv_add(&pods, server_name(info));
	remedy_request_with(diagnosis, (struct advice){ .kind = ADVICE_RESTART, .servers = pods }, finding);
}

/* If the server's data prevents it from starting, adds a finding that explains this and returns true. */
static bool add_unusable(struct diagnosis *diagnosis, struct server_info *info)
{
	static const enum finding_id kinds[] = {
		[STARTUP_CORRUPT] = FINDING_DATA_DAMAGED,     [STARTUP_TOO_OLD] = FINDING_AWAY_TOO_LONG,
		[STARTUP_BAD_PEERS] = FINDING_PEERS_FILE,     [STARTUP_BAD_METADATA] = FINDING_METADATA_FILE,
		[STARTUP_BAD_NODE_ID] = FINDING_POD_CRASHING, [STARTUP_OTHER] = FINDING_NONE,
	};
	const struct server *server = info->server;
	struct finding *finding;

	if (data_too_new(server->startup_error)) {
		add_too_old(diagnosis, info);
		return true;
	}
	if (!startup_error_text(server->startup_error) || info->answered)
		return false;
	finding = diagnosis_add(diagnosis, kinds[server->startup_error], info, "%s does not start: %s",
	                        server_name(info), startup_error_text(server->startup_error));
	finding_set_cause(finding, "Consul reports: %s", server->exit_message);
	remedy_request(diagnosis, ADVICE_RECOVER, finding);
	if (data_volume_of(diagnosis->state, server).kind == DATA_VOLUME_POD)
		advise_new_pods(diagnosis, finding);
	else if (server->startup_error == STARTUP_CORRUPT || server->startup_error == STARTUP_BAD_NODE_ID)
		remedy_replace(diagnosis, info, finding);
	info->explained = true;
	return true;
}

/* Consul can log a refusal for a minute before it exits. */
static bool check_refusing(struct diagnosis *diagnosis, struct server_info *info)
{
	if (info->server->progress != PROGRESS_REFUSES)
		return false;
	if (!add_unusable(diagnosis, info))
		remedy_logs(info, false,
		            diagnosis_add(diagnosis, FINDING_POD_CRASHING, info,
		                          "%s does not start, although its container is still running",
		                          server_name(info)));
	return true;
}

static bool check_crashing(struct diagnosis *diagnosis, struct server_info *info)
{
	const struct kube_container *container = info->server->container;
	_cleanup_free_ char *end = NULL;
	struct finding *finding;

	if (!container || container->running ||
	    (waiting_of(info) != NOT_READY_CRASHED && !container->terminated_reason))
		return false;
	if (add_unusable(diagnosis, info))
		return true;
	end = last_end(diagnosis, container);
	finding =
	    diagnosis_add(diagnosis, FINDING_POD_CRASHING, info,
	                  "container %s of pod %s is not running after %" PRId64 " restart%s: %s", container->name,
	                  server_name(info), container->restarts, PLURAL(container->restarts), end);
	explain_end(diagnosis, info, container->was_terminated, finding);
	return true;
}

/*
 * Returns the init container or sidecar that the Consul container is waiting for, if Kubernetes reports more about it
 * than PodInitializing. Otherwise returns the Consul container, which may be NULL.
 */
static const struct kube_container *late_container(const struct server_info *info)
{
	const struct kube_container *blocker = kube_pod_blocker(&info->server->pod);

	if (blocker && (kube_container_has_run(blocker) ||
	                (blocker->waiting_reason && !str_equal(blocker->waiting_reason, "PodInitializing"))))
		return blocker;
	return info->server->container;
}

/*
 * Returns the reason why a pod is not running, for the cases that no other check covers. Examples are
 * ContainerCreating, CreateContainerConfigError, and a pod that has no node yet.
 */
static const char *not_starting_reason(const struct server_info *info)
{
	const struct kube_container *container = late_container(info);

	return container && container->waiting_reason ? container->waiting_reason : "it has not started yet";
}

static char *not_starting(const struct server_info *info)
{
	const struct kube_container *container = late_container(info);
	_cleanup_free_ char *message = after_colon(container ? container->waiting_message : NULL);
	bool is_other = container && container != info->server->container;

	if (info->running || !info->server->has_pod)
		return NULL;
	/* Pods at different points of a crash loop get the same text, so that they share one finding. */
	if (is_other && kube_container_has_run(container) &&
	    (!container->waiting_reason || not_ready_kind_of(container->waiting_reason) == NOT_READY_CRASHED))
		return xasprintf("cannot run yet: %s %s", container->name,
		                 container->running && container->last_exit_code == 0 ? "is still running"
		                                                                      : "has failed");
	return xasprintf("cannot run yet: %s%s%s%s", is_other ? container->name : "", is_other ? ": " : "",
	                 not_starting_reason(info), message);
}

static void explain_waiting(const struct diagnosis *diagnosis, const struct kube_container *blocker,
                            struct finding *finding)
{
	_cleanup_free_ char *end = last_end(diagnosis, blocker), *age = diagnosis_age(diagnosis, blocker->started_at);
	_cleanup_free_ char *state = NULL;

	if (blocker->was_terminated || blocker->terminated_reason)
		state = xasprintf("; its last termination: %s", end);
	else if (blocker->running)
		state = xasprintf("; it has been running for %s", age);
	finding_explain(finding, CURE_INIT_CONTAINER, "Consul starts when the %s %s has %s%s",
	                blocker->always ? "sidecar" : "init container", blocker->name,
	                blocker->always ? "started up" : "succeeded", state ? state : "");
}

static void check_not_starting(struct diagnosis *diagnosis)
{
	struct server_info *info = diagnosis->infos;
	struct finding *finding;

	while ((finding = add_alike(diagnosis, FINDING_POD_NOT_STARTING, not_starting, &info))) {
		if (strstr(not_starting_reason(info), "Config"))
			finding_suspect(finding, CURE_POD_OBJECT_MISSING,
			                "a Secret, ConfigMap or key that the container needs does not exist");
		else if (late_container(info) != info->server->container)
			explain_waiting(diagnosis, late_container(info), finding);
		else
			finding_suspect(finding, CURE_POD_SETUP,
			                "%sKubernetes cannot attach a volume, the network plugin has not assigned an "
			                "address, or the image is still being pulled",
			                diagnosis->state->taken_at - info->server->pod.created_at < STARTING_S
			                    ? "the pod was just created; or "
			                    : "");
		if (!remedy_create_secrets(diagnosis, finding))
			remedy_describe_pod(info, finding);
	}
}

/* --------------------------------------------------------------------------------- pods that run */

/* Returns whether `failover` or `recover` terminated the container on purpose. */
static bool was_ended_on_purpose(const struct kube_container *container)
{
	return container->last_message && str_starts_with(container->last_message, CRASH_MESSAGE);
}

static void check_restarted(struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis) {
		const struct kube_container *container = info->server->container;
		_cleanup_free_ char *end = NULL;
		struct finding *finding;
		int64_t since;
		bool repeats;

		if (!info->wanted || !container || !container->running || container->restarts == 0)
			continue;
		since = diagnosis->state->taken_at - container->started_at;
		repeats = kube_container_keeps_restarting(container, diagnosis->state->taken_at);
		if (container->started_at == 0 || (since > RECENT_RESTART_S && !repeats) ||
		    was_ended_on_purpose(container))
			continue;
		if (info->server->progress == PROGRESS_REFUSES || add_unusable(diagnosis, info))
			continue;
		end = last_end(diagnosis, container);
		finding = diagnosis_add(diagnosis, FINDING_POD_RESTARTED, info, "%s %s (%" PRId64 " in total): %s",
		                        server_name(info), repeats ? "restarts repeatedly" : "restarted recently",
		                        container->restarts, end);
		explain_end(diagnosis, info, true, finding);
	}
}

static void check_going(struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis) {
		int64_t replicas = cluster_state_set_of(diagnosis->state, info->server)->replicas;

		if (info->wanted || !info->server->has_pod)
			continue;
		diagnosis_add(diagnosis, FINDING_POD_GOING, info,
		              "pod %s %s: the StatefulSet wants %" PRId64 " server%s", server_name(info),
		              info->server->pod.deleting ? "is being removed" : "will be removed", replicas,
		              PLURAL(replicas));
		info->explained = true;
	}
}

const struct diagnosis_check pod_checks[] = {
	{ .cluster = check_going },
	{ .cluster = check_missing },
	{ .cluster = check_waiting },
	{ .cluster = check_node_lost },
	{ .server = check_terminating },
	{ .server = check_ended },
	{ .cluster = check_unschedulable },
	{ .cluster = check_image },
	{ .server = check_crashing },
	{ .server = check_refusing },
	{ .cluster = check_not_starting },
	{ .cluster = check_restarted },
	{ 0 },
};
