/* Findings 55x report on the workloads that own the servers' pods. */
#include <inttypes.h>

#include "consul/health/diagnosis.h"
#include "consul/health/remedies/remedy.h"
#include "util/format.h"
#include "util/mem.h"

/*
 * Reports missing pods of a workload other than a StatefulSet. Such pods have no fixed names, so only the number of
 * missing pods is known.
 */
static void check_too_few_pods(struct diagnosis *diagnosis)
{
	const struct kube_statefulset *set = &diagnosis->state->set;
	struct finding *finding;
	int64_t pods = 0;

	FOR_EACH_SERVER (info, diagnosis)
		pods += !info->server->other;
	if (set->workload == KUBE_STATEFULSET || pods >= set->replicas)
		return;
	finding = diagnosis_add(diagnosis, FINDING_POD_MISSING, NULL, "%s %s has %" PRId64 " of %" PRId64 " pods",
	                        kube_workload_kind(set->workload), set->name, pods, set->replicas);
	finding_suspect(finding, CURE_POD_NOT_CREATED,
	                "the pods were just deleted; or Kubernetes cannot create them (quota, admission, Pod "
	                "Security): see the events");
	remedy_describe_set(diagnosis, finding);
}

static void check_no_statefulset(struct diagnosis *diagnosis)
{
	const struct kube_statefulset *set = &diagnosis->state->set;
	struct finding *finding;

	if (set->workload == KUBE_STATEFULSET)
		return;
	finding =
	    diagnosis_add(diagnosis, FINDING_NO_STATEFULSET, NULL, "the servers run in %s %s, not in a StatefulSet",
	                  kube_workload_kind(set->workload), set->name);
	finding_set_cause(finding, "%s; the plugin can change a cluster only if its servers run in a StatefulSet",
	                  set->workload == KUBE_DAEMONSET
	                      ? "the number of nodes determines the number of servers"
	                      : "each new pod joins as a new server, and an update may replace all servers at once");
	if (!remedy_move(diagnosis, finding))
		remedy_explain(finding);
}

/*
 * Reports StatefulSets that are scaled to 0 but still have data. If the quorum is lost, the finding quorum-lost reports
 * this instead, with the same command.
 */
static void check_scaled_to_zero(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_strv_ struct strv pods = STRV_INIT, sets = STRV_INIT;
	_cleanup_free_ char *pod_list = NULL, *set_list = NULL, *command = NULL;
	struct finding *finding;

	cluster_state_asleep(state, &pods);
	if (pods.count == 0 || !diagnosis_has_quorum(diagnosis))
		return;
	for (size_t i = 0; i < pods.count; i++)
		strv_add_once(&sets, cluster_state_set_of_name(state, pods.items[i])->name);
	pod_list = list_names(&pods);
	set_list = list_names(&sets);
	command = remedy_scale_back(state, &pods);
	finding =
	    diagnosis_add(diagnosis, FINDING_SCALED_TO_ZERO, NULL, "%s %s scaled to 0, and the data of %s still exists",
	                  set_list, sets.count == 1 ? "is" : "are", pod_list);
	finding_set_cause(finding, "after a scale-up, %s with the existing PVCs",
	                  pods.count == 1 ? "the server continues" : "the servers continue");
	finding_set_command(finding, "%s", command);
}

/*
 * Describes a workload and its servers, for example "registry-b (registry-b-0)" or "registry-c (scaled to 0)". The
 * caller frees the string.
 */
static char *set_with_servers(const struct diagnosis *diagnosis, const struct kube_statefulset *set, bool with_kind)
{
	_cleanup_group_ struct group group = GROUP_INIT;

	FOR_EACH_SERVER (info, diagnosis)
		if (cluster_state_set_of(diagnosis->state, info->server) == set)
			group_add(&group, info);
	return xasprintf("%s%s%s (%s)", with_kind ? kube_workload_kind(set->workload) : "", with_kind ? " " : "",
	                 set->name, group.count > 0 ? group_names(&group) : "scaled to 0");
}

static void check_several_sets(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	bool mixed = state->set.workload != KUBE_STATEFULSET;
	_cleanup_strv_ struct strv sets = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	struct finding *finding;

	if (state->other_count == 0)
		return;
	for (size_t i = 0; i < state->other_count; i++)
		mixed |= state->others[i].workload != KUBE_STATEFULSET;
	strv_take(&sets, set_with_servers(diagnosis, &state->set, mixed));
	for (size_t i = 0; i < state->other_count; i++)
		strv_take(&sets, set_with_servers(diagnosis, &state->others[i], mixed));
	list = list_names(&sets);
	finding =
	    diagnosis_add(diagnosis, FINDING_SEVERAL_SETS, NULL, "the cluster's servers are spread across %zu %s: %s",
	                  sets.count, mixed ? "workloads" : "StatefulSets", list);
	if (state->set.workload == KUBE_STATEFULSET)
		finding_set_cause(finding,
		                  "the voters in all these workloads count toward the same quorum, but `kubectl consul "
		                  "scale` changes only StatefulSet %s",
		                  state->set.name);
}

const struct diagnosis_check workload_checks[] = {
	{ .cluster = check_too_few_pods },
	{ .cluster = check_no_statefulset },
	{ .cluster = check_scaled_to_zero },
	{ .cluster = check_several_sets },
	{ 0 },
};
