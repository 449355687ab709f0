/*
 * Findings 606, 610 and 611 report client workloads (see consul/model/inventory/inventory.h) that are not ready. Each
 * check first examines the status of the workload itself, and then its pods.
 */
#include "consul/health/evidence/log_quotes.h"
#include "consul/health/evidence/pod_spec.h"

#include <inttypes.h>

#include "consul/health/remedies/pod_reasons.h"
#include "consul/health/remedies/clients.h"
#include "util/format.h"
#include "util/json.h"

/*
 * An unready pod counts as stuck only after this time, because pods are briefly unready during a leader election, or
 * while the scheduler waits for a pod to terminate. A crashing pod with no running container counts as stuck
 * immediately.
 */
#define UNREADY_S ((int64_t)30)
/* A container that has restarted this many times is treated as crashing, even if its pod is new. */
#define CRASHES 2

/*
 * If a workload already has ready pods, a pod that has not started counts as stuck only after this time, because it may
 * be waiting for a new node or for its image. This longer limit does not apply to a pod that is initializing, to a pod
 * that has restarted, or to a pod that reports a problem and is tied to a node.
 */
#define SCALE_UP_S ((int64_t)5 * 60)

static bool is_stuck(const struct inventory_workload *workload, const struct inventory_pod *pod, int64_t now_s)
{
	if (workload->ready > 0 && pod->started_at == 0 && pod->restarts == 0 && !pod->is_initializing &&
	    !((pod->node || pod->wanted_node) && pod->problem))
		return now_s - pod->created_at >= SCALE_UP_S;
	if (pod->restarts >= CRASHES)
		return pod->started_at == 0 || now_s - pod->ready_since_at >= UNREADY_S;
	return now_s - pod->ready_since_at >= UNREADY_S &&
	       now_s - pod->created_at >= (pod->problem ? UNREADY_S : STARTING_S);
}

static bool is_established(const struct inventory_workload *workload, int64_t now_s)
{
	return workload->uid && now_s - workload->created_at >= STARTING_S;
}

static bool matches_no_node(const struct inventory_workload *workload, int64_t now_s)
{
	return workload->component == COMPONENT_AGENT && str_starts_with(workload->name, "daemonset/") &&
	       workload->desired == 0 && is_established(workload, now_s);
}

static bool cannot_create_pods(const struct inventory_workload *workload)
{
	return workload->ready < workload->desired &&
	       (workload->failure || (str_equal(workload->event.object, workload->name) &&
	                              str_equal(workload->event.reason, "FailedCreate")));
}

/*
 * Returns whether the workload has a lasting problem. A rolling update also causes missing and unready pods, but only
 * for a short time.
 */
static bool is_broken(const struct inventory_workload *workload, int64_t now_s)
{
	const struct inventory_pod *pod = inventory_unready_pod(workload);

	if ((pod && is_stuck(workload, pod, now_s)) || cannot_create_pods(workload) || matches_no_node(workload, now_s))
		return true;
	return workload->pod_count == 0 && workload->ready == 0 && workload->desired > 0 &&
	       is_established(workload, now_s);
}

/* -------------------------------------------------------------------------------------------- evidence */

static void add_node_selector(const struct inventory_workload *workload, struct finding *finding)
{
	_cleanup_strv_ struct strv pairs = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	JSON_FOR_EACH (label, json_at(workload->template, "spec.nodeSelector"))
		if (cJSON_IsString(label))
			strv_addf(&pairs, "%s=%s", label->string, label->valuestring);
	list = strv_join(&pairs, ",", ",");
	if (pairs.count > 0)
		finding_add_evidence(finding, EVIDENCE_STATE, "the pod template has the nodeSelector %s", list);
}

static void add_event(const struct diagnosis *diagnosis, const struct inventory_event *event, struct finding *finding)
{
	_cleanup_free_ char *age = diagnosis_age(diagnosis, event->last_at);

	if (event->object && !(finding->cause && strstr(finding->cause, event->message)))
		finding_add_evidence(finding, EVIDENCE_EVENT, "event %s of %s, %s ago: %s", event->reason,
		                     event->object, age, event->message);
}

/*
 * Searches the pod's spec for the cause of the error in pod->quote, and adds the result to the finding. No fix command
 * is suggested if the workload belongs to a Helm release, because the next `helm upgrade` would undo the fix.
 */
static void look_up_quote(const struct inventory_workload *workload, const struct client_pod *pod,
                          struct finding *finding)
{
	const struct kube_container *container = kube_pod_container(&pod->pod, pod->quote.container);
	_cleanup_spec_lookup_ struct spec_lookup lookup = { 0 };
	_cleanup_free_ char *object = NULL, *name = shell_quote(pod->quote.container);

	if (!container)
		return;
	spec_look_up_quote(&pod->pod, container, &pod->quote, &lookup);
	spec_lookup_add_origin(&lookup, &pod->quote);
	finding_add_lookup(finding, &lookup);
	if (lookup.fix == SPEC_FIX_NONE || workload->release || !inventory_can_restart(workload))
		return;
	object = shell_quote(lookup.fix == SPEC_FIX_OBJECT ? lookup.object : workload->name);
	if (lookup.fix == SPEC_FIX_PERMISSIONS)
		finding_set_command(finding, "kubectl set env %s {namespace} -c %s %s", object, name,
		                    SPEC_SKIP_PERMISSIONS);
	else
		finding_set_lookup(finding, "kubectl edit %s {namespace}", object);
}

static void explain_pod(const struct diagnosis *diagnosis, const struct inventory_workload *workload,
                        const struct inventory_pod *pod, struct finding *finding)
{
	const struct client_pod *inspected =
	    client_pods_named(&diagnosis->state->inventory.inspected, workload->namespace_name, pod->name);
	_cleanup_free_ char *object = xasprintf("pod/%s", pod->name);

	if (pod->problem)
		finding_explain(finding, cure_for_pod(pod->problem), "pod %s %s", pod->name, pod->problem);
	if (!pod->node && pod->wanted_node && workload->component == COMPONENT_AGENT && !finding->is_advisory)
		finding_add_evidence(finding, EVIDENCE_STATE, "node %s has no agent of this DaemonSet",
		                     pod->wanted_node);
	if (!pod->node)
		add_node_selector(workload, finding);
	if (inspected && inspected->quote.words)
		finding_add_container_quote(finding, &inspected->quote);
	if (inspected && !pod->problem)
		remedy_inspect_client(inspected, finding);
	else
		remedy_describe_object(workload->namespace_name, object, finding);
	if (inspected && inspected->quote.words)
		look_up_quote(workload, inspected, finding);
	if (pod->crashes)
		finding_add_evidence(finding, EVIDENCE_STATE, "%s", pod->crashes);
}

static void explain(const struct diagnosis *diagnosis, const struct inventory_workload *workload,
                    struct finding *finding)
{
	const struct inventory_pod *pod = inventory_unready_pod(workload);

	finding_set_workload(finding, workload->namespace_name, workload->name);
	remedy_describe_object(workload->namespace_name, workload->name, finding);
	if (cannot_create_pods(workload)) {
		const char *reason = workload->failure ? workload->failure : workload->event.message;

		finding_explain(finding, cure_for_pod(reason), "Kubernetes cannot create its pods: %s", reason);
	} else if (matches_no_node(workload, diagnosis->state->taken_at)) {
		finding_explain(finding, CURE_NODE_LABELS,
		                "no node matches the DaemonSet's node selector, affinity and tolerations");
		add_node_selector(workload, finding);
	} else if (pod) {
		explain_pod(diagnosis, workload, pod, finding);
	}
	add_event(diagnosis, &workload->event, finding);
}

/* -------------------------------------------------------------------------------------------- findings */

static void report_workload(struct diagnosis *diagnosis, const struct inventory_workload *workload)
{
	_cleanup_free_ char *name = inventory_workload_text(workload, diagnosis->state->namespace_name);
	const bool is_agent = workload->component == COMPONENT_AGENT;
	const enum finding_id kind = is_agent ? FINDING_AGENT_ERRORS : FINDING_CONTROLLER_NOT_READY;
	struct finding *finding;

	if (workload->desired > 0 && workload->ready >= workload->desired) {
		finding =
		    diagnosis_add(diagnosis, kind, NULL, "%s: a new pod is not ready, so the rollout is stuck", name);
		finding->is_advisory = true;
	} else {
		finding = diagnosis_add(diagnosis, kind, NULL, "%s: %" PRId64 " of %" PRId64 " %s%s ready", name,
		                        workload->ready, workload->desired, is_agent ? "client agent" : "pod",
		                        PLURAL(workload->desired));
	}
	explain(diagnosis, workload, finding);
}

static void report_crash_loop(struct diagnosis *diagnosis, const struct inventory_workload *workload)
{
	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count) {
		struct finding *finding;

		if (!pod->keeps_restarting || pod->deleting)
			continue;
		finding = diagnosis_add(diagnosis, FINDING_FAILS_REPEATEDLY, NULL,
		                        "pod %s of %s restarts repeatedly (%" PRId64 " in total)", pod->name,
		                        workload->name, pod->restarts);
		explain_pod(diagnosis, workload, pod, finding);
		return;
	}
}

/* Servers report their leader even if ACLs deny all other queries. */
static bool servers_work(const struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (info->server->view.status.leader_address && diagnosis_has_only_status(diagnosis))
			return true;
	return diagnosis_works(diagnosis);
}

/*
 * Reports broken client workloads, but only while the servers work. Without a leader, clients are expected to be
 * unready.
 */
static void check_workloads(struct diagnosis *diagnosis)
{
	const struct inventory *inventory = &diagnosis->state->inventory;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		if (workload->component >= COMPONENT_MESH || !servers_work(diagnosis))
			continue;
		if (is_broken(workload, diagnosis->state->taken_at))
			report_workload(diagnosis, workload);
		else
			report_crash_loop(diagnosis, workload);
	}
}

/*
 * Reports all broken mesh workloads in one finding, with the evidence of the first workload, because one cause usually
 * stops many mesh pods.
 */
static void check_mesh_pods(struct diagnosis *diagnosis)
{
	const struct inventory *inventory = &diagnosis->state->inventory;
	const struct inventory_workload *first = NULL;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		if (workload->component != COMPONENT_MESH || !is_broken(workload, diagnosis->state->taken_at))
			continue;
		first = first ? first : workload;
		strv_take(&names, inventory_workload_text(workload, diagnosis->state->namespace_name));
	}
	if (!first || !servers_work(diagnosis))
		return;
	list = list_names(&names);
	explain(diagnosis, first,
	        diagnosis_add(diagnosis, FINDING_MESH_PODS_WAITING, NULL,
	                      "mesh pods cannot start, because an injected Consul init container has not completed: %s",
	                      list));
}

const struct diagnosis_check installation_checks[] = {
	{ .cluster = check_workloads },
	{ .cluster = check_mesh_pods },
	{ 0 },
};
