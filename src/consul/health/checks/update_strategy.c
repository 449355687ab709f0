/* Findings 52x report how the StatefulSet's updateStrategy affects the quorum. */
#include <inttypes.h>

#include "consul/health/diagnosis.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/labels.h"
#include "util/mem.h"

/*
 * Sets the finding's command to one that corrects the update strategy. If a tool such as Helm manages the StatefulSet,
 * the change must be made through that tool. Otherwise, the command is `deploy` if deploy created the StatefulSet, and
 * `kubectl patch` if it did not.
 */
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
	    diagnosis, FINDING_UPDATES_AT_ONCE, NULL,
	    "an update of the StatefulSet stops %" PRId64 " of %" PRId64 " servers at the same time: %s%s", at_once,
	    size, recreates ? "updateStrategy Recreate" : "maxUnavailable ", recreates ? "" : set->max_unavailable);
	finding_set_cause(finding,
	                  "the cluster tolerates the loss of only %" PRId64
	                  " of its servers, so it has no quorum until the stopped servers return",
	                  spare);
	set_strategy_command(diagnosis,
	                     recreates ? "{\"type\":\"RollingUpdate\"}" : "{\"rollingUpdate\":{\"maxUnavailable\":1}}",
	                     NULL, finding);
}

static void check_held_back(struct diagnosis *diagnosis)
{
	const bool is_pending = cluster_state_has_held_update(diagnosis->state);
	_cleanup_group_ struct group group = GROUP_INIT;
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis)
		if (cluster_state_is_held(diagnosis->state, info->server))
			group_add(&group, info);
	if (group.count == 0)
		return;
	finding = diagnosis_add(diagnosis, FINDING_UPDATES_HELD_BACK, NULL,
	                        is_pending ? "an update of the StatefulSet is not rolled out to %s"
	                                   : "future updates of the StatefulSet will not be rolled out to %s",
	                        group_names(&group));
	finding_set_cause(finding,
	                  "its updateStrategy has partition %" PRId64
	                  ", so Kubernetes does not update pods with a lower ordinal",
	                  diagnosis->state->set.partition);
	/*
	 * If an update is pending, suggest `restart` instead of removing the partition. Without the partition,
	 * Kubernetes would stop each server as soon as the previous one is ready, possibly before the previous one is a
	 * voter.
	 */
	if (is_pending)
		remedy_request(diagnosis, ADVICE_RESTART, finding);
	else
		set_strategy_command(diagnosis, "{\"rollingUpdate\":{\"partition\":0}}", "server.updatePartition=0",
		                     finding);
}

const struct diagnosis_check update_checks[] = { { .cluster = check_at_once }, { .cluster = check_held_back }, { 0 } };
