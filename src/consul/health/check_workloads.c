/* Findings on the workloads that the servers' pods belong to: their kind and number (55x), strategy and owner. */
#include <inttypes.h>

#include "consul/health/diagnosis.h"
#include "consul/health/remedy.h"
#include "consul/model/labels.h"
#include "consul/model/owner_advice.h"
#include "util/format.h"
#include "util/mem.h"

/* Outside of StatefulSets pods have no fixed names: which one is missing is not known, only how many. */
static void check_too_few_pods(struct diagnosis *diagnosis)
{
	const struct kube_statefulset *set = &diagnosis->state->set;
	struct finding *finding;
	int64_t pods = 0;

	FOR_EACH_SERVER (info, diagnosis)
		pods += !info->server->other;
	if (set->workload == KUBE_STATEFULSET || pods >= set->replicas)
		return;
	finding = diagnosis_add(diagnosis, "pod-missing", NULL, "%s %s has %" PRId64 " of %" PRId64 " pods",
	                        kube_workload_kind(set->workload), set->name, pods, set->replicas);
	finding_set_cause(finding, "deleted a moment ago; or Kubernetes cannot create them (quota, admission, Pod "
	                           "Security): see the events");
	remedy_describe_set(diagnosis, finding);
}

static void check_no_statefulset(struct diagnosis *diagnosis)
{
	const struct kube_statefulset *set = &diagnosis->state->set;
	struct finding *finding;

	if (set->workload == KUBE_STATEFULSET)
		return;
	finding = diagnosis_add(diagnosis, "no-statefulset", NULL, "the servers run in %s %s, not in a StatefulSet",
	                        kube_workload_kind(set->workload), set->name);
	finding_set_cause(finding, "%s; the commands that change a cluster work with StatefulSets only",
	                  set->workload == KUBE_DAEMONSET
	                      ? "the number of nodes decides how many servers there are"
	                      : "each new pod is a new server, and an update may replace all of them at once");
	remedy_explain(finding);
}

/* If the quorum is lost, quorum-lost reports it, with the same command. */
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
	finding = diagnosis_add(diagnosis, "scaled-to-zero", NULL, "%s %s scaled to 0, and the data of %s still exists",
	                        set_list, sets.count == 1 ? "is" : "are", pod_list);
	finding_set_cause(finding, "after a scale-up %s with the existing claims",
	                  pods.count == 1 ? "the server continues" : "the servers continue");
	finding_set_command(finding, "%s", command);
}

/* "registry-b (registry-b-0)", "registry-c (scaled to 0)". */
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
	finding = diagnosis_add(diagnosis, "several-sets", NULL, "the cluster has its servers in %zu %s: %s",
	                        sets.count, mixed ? "workloads" : "StatefulSets", list);
	if (state->set.workload == KUBE_STATEFULSET)
		finding_set_cause(finding, "all voters count together; scale changes only StatefulSet %s",
		                  state->set.name);
}

const struct diagnosis_check workload_checks[] = {
	{ .cluster = check_too_few_pods },
	{ .cluster = check_no_statefulset },
	{ .cluster = check_scaled_to_zero },
	{ .cluster = check_several_sets },
	{ 0 },
};

/* -------------------------------------------------------- 52x: what the updateStrategy means for the quorum */

/* deploy corrects the strategy of the StatefulSets that it made; others the user changes. */
static void set_strategy_command(const struct diagnosis *diagnosis, const char *strategy, const char *values,
                                 struct finding *finding)
{
	_cleanup_free_ char *field = xasprintf("updateStrategy: %s", strategy);

	if (remedy_owner(diagnosis, values, field, finding))
		return;
	if (str_equal(diagnosis->state->set.managed_by, MANIFEST_MANAGED_BY))
		remedy_plugin(diagnosis, "deploy", finding);
	else
		finding_set_command(
		    finding,
		    "kubectl patch statefulset %s {namespace} --type=merge -p '{\"spec\":{\"updateStrategy\":%s}}'",
		    diagnosis->set_word, strategy);
}

static void check_at_once(struct diagnosis *diagnosis)
{
	const struct kube_statefulset *set = &diagnosis->state->set;
	int64_t at_once = kube_statefulset_at_once(set), size = cluster_state_size(diagnosis->state);
	int64_t spare = (size - 1) / 2;
	bool recreates = str_equal(set->update_strategy, "Recreate");
	struct finding *finding;

	if (set->workload != KUBE_STATEFULSET || size < 3 || at_once <= spare)
		return;
	finding = diagnosis_add(
	    diagnosis, "updates-at-once", NULL,
	    "an update of the StatefulSet stops %" PRId64 " of %" PRId64 " servers at the same time: %s%s", at_once,
	    size, recreates ? "updateStrategy Recreate" : "maxUnavailable ", recreates ? "" : set->max_unavailable);
	finding_set_cause(finding,
	                  "the cluster tolerates the loss of %" PRId64 ": until the others are back there is no quorum",
	                  spare);
	set_strategy_command(diagnosis,
	                     recreates ? "{\"type\":\"RollingUpdate\"}" : "{\"rollingUpdate\":{\"maxUnavailable\":1}}",
	                     NULL, finding);
}

static void check_held_back(struct diagnosis *diagnosis)
{
	const struct kube_statefulset *set = &diagnosis->state->set;
	_cleanup_group_ struct group group = GROUP_INIT;
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis)
		if (cluster_state_is_held(diagnosis->state, info->server))
			group_add(&group, info);
	if (group.count == 0)
		return;
	finding = diagnosis_add(diagnosis, "updates-held-back", NULL, "updates of the StatefulSet do not reach %s",
	                        group_names(&group));
	finding_set_cause(
	    finding, "its updateStrategy has the partition %" PRId64 ": Kubernetes updates no pod with a lower ordinal",
	    set->partition);
	/* Without the partition Kubernetes would stop the next server as soon as the last one is ready, before it
	 * votes. */
	if (cluster_state_has_held_update(diagnosis->state))
		remedy_plugin(diagnosis, "restart", finding);
	else
		set_strategy_command(diagnosis, "{\"rollingUpdate\":{\"partition\":0}}", "server.updatePartition=0",
		                     finding);
}

const struct diagnosis_check update_checks[] = { { .cluster = check_at_once }, { .cluster = check_held_back }, { 0 } };

/* --------------------------------------------------------------- 542 to 545: the tool that owns the cluster */

static void add_other_number(struct diagnosis *diagnosis)
{
	const struct owner *owner = &diagnosis->state->owner;
	int64_t replicas = diagnosis->state->set.replicas;
	_cleanup_free_ char *warning = owner_revert_warning(owner, replicas),
	                    *values = owner_advice_size_values(replicas, replicas);
	_cleanup_free_ char *field = xasprintf("replicas: %" PRId64, replicas);
	struct finding *finding;

	if (owner->replicas_known)
		finding = diagnosis_add(diagnosis, "owner-replicas", NULL,
		                        "the StatefulSet has replicas: %" PRId64 ", but %s has %" PRId64, replicas,
		                        owner->title, owner->replicas);
	else
		finding = diagnosis_add(diagnosis, "owner-replicas", NULL,
		                        "%s has set replicas: %" PRId64 ", and the number of %s cannot be read",
		                        owner->scaled_by, replicas, owner->title);
	finding_set_cause(finding, "%s%s", owner->replicas_known ? "" : "if they differ, ", warning);
	remedy_owner(diagnosis, values, field, finding);
}

static void check_replicas(struct diagnosis *diagnosis)
{
	const struct owner *owner = &diagnosis->state->owner;
	int64_t replicas = diagnosis->state->set.replicas;
	struct finding *finding;

	if (owner->replicas_known ? owner->replicas != replicas : owner->scaled_by != NULL) {
		add_other_number(diagnosis);
		return;
	}
	if (owner->kind != OWNER_HELM || !owner->applies || !owner->scaled_by)
		return;
	finding = diagnosis_add(diagnosis, "owner-field-taken", NULL, "%s has set the replicas of %s", owner->scaled_by,
	                        owner->title);
	finding_set_cause(finding,
	                  "the numbers agree, but a `helm upgrade` to another one fails with a conflict; scale "
	                  "gives the field back to Helm");
	remedy_scale(diagnosis, replicas, finding);
}

/* Consul takes the setting from its configuration only once: an owner that changes the size leaves it as it was. */
static void check_min_quorum(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	int64_t size = cluster_state_size(state), min_quorum = state->autopilot.min_quorum;
	struct finding *finding;

	/* HashiCorp's chart wants the quorum; other sources may want up to all servers. */
	if (state->owner.kind == OWNER_NONE || !state->autopilot.known || min_quorum == 0 ||
	    (state->owner.is_chart ? min_quorum == size / 2 + 1 : min_quorum <= size))
		return;
	finding =
	    diagnosis_add(diagnosis, "min-quorum", NULL,
	                  "autopilot's min_quorum is %" PRId64 ", but the quorum of %" PRId64 " server%s is %" PRId64,
	                  min_quorum, size, PLURAL(size), size / 2 + 1);
	finding_set_cause(finding, "%s; scale corrects it, and restarts no server",
	                  min_quorum > size / 2 + 1 ? "autopilot may keep dead servers as voters"
	                                            : "autopilot may remove too many voters");
	remedy_scale(diagnosis, state->set.replicas, finding);
}

static void check_unfinished(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	struct finding *finding;

	if (!diagnosis->state->owner.is_rolling)
		return;
	FOR_EACH_SERVER (info, diagnosis)
		if (info->wanted && !info->server->other && cluster_state_has_old_pod(diagnosis->state, info->server))
			group_add(&group, info);
	finding = diagnosis_add(
	    diagnosis, "restart-unfinished", NULL, "a restart is in progress, or was interrupted%s%s",
	    group.count > 0 ? ": the update has not reached " : "", group.count > 0 ? group_names(&group) : "");
	finding_set_cause(finding, "it has lifted the partition of the StatefulSet, and puts it back at its end");
	remedy_plugin(diagnosis, "restart", finding);
}

const struct diagnosis_check owner_checks[] = {
	{ .cluster = check_replicas }, { .cluster = check_min_quorum }, { .cluster = check_unfinished }, { 0 }
};
