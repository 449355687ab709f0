/* Findings 542 to 545 report conflicts between the cluster and the tool that manages it, such as Helm. */
#include <inttypes.h>

#include "consul/health/diagnosis.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/owners/owner_advice.h"
#include "util/format.h"
#include "util/mem.h"

static void add_other_number(struct diagnosis *diagnosis)
{
	const struct owner *owner = &diagnosis->state->owner;
	int64_t replicas = diagnosis->state->set.replicas;
	_cleanup_free_ char *warning = owner_revert_warning(owner, replicas),
	                    *values = owner_advice_size_values(&diagnosis->state->owner, replicas, replicas);
	_cleanup_free_ char *field = xasprintf("replicas: %" PRId64, replicas);
	struct finding *finding;

	if (owner->replicas_known)
		finding = diagnosis_add(diagnosis, FINDING_OWNER_REPLICAS, NULL,
		                        "the StatefulSet has replicas: %" PRId64 ", but %s specifies %" PRId64,
		                        replicas, owner->title, owner->replicas);
	else
		finding = diagnosis_add(diagnosis, FINDING_OWNER_REPLICAS, NULL,
		                        "%s has set replicas: %" PRId64 ", and the replica count of %s cannot be read",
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
	finding = diagnosis_add(diagnosis, FINDING_OWNER_FIELD_TAKEN, NULL,
	                        "%s has set spec.replicas of the StatefulSet, which belongs to %s", owner->scaled_by,
	                        owner->title);
	finding_set_cause(
	    finding,
	    "the replica counts match, but Helm no longer owns spec.replicas, so a `helm upgrade` to a different count "
	    "fails with a conflict; the plugin's scale command makes Helm own the field again");
	remedy_scale(diagnosis, replicas, finding);
}

/*
 * Reports a min_quorum that does not match the cluster size. Consul reads the setting from its configuration only once,
 * so the value does not change when the managing tool scales the cluster.
 */
static void check_min_quorum(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	int64_t size = cluster_state_size(state), min_quorum = state->autopilot.min_quorum;
	struct finding *finding;

	/*
	 * HashiCorp's chart sets min_quorum to the quorum, so any other value is a mismatch. With other managing tools,
	 * any value up to the number of servers is accepted.
	 */
	if (state->owner.kind == OWNER_NONE || !state->autopilot.known || min_quorum == 0 ||
	    (state->owner.is_chart ? min_quorum == size / 2 + 1 : min_quorum <= size))
		return;
	finding =
	    diagnosis_add(diagnosis, FINDING_MIN_QUORUM, NULL,
	                  "autopilot's min_quorum is %" PRId64 ", but the quorum of %" PRId64 " server%s is %" PRId64,
	                  min_quorum, size, PLURAL(size), size / 2 + 1);
	finding_set_cause(finding, "%s; the plugin's scale command corrects the setting without restarting a server",
	                  min_quorum > size / 2 + 1 ? "autopilot may keep dead servers as voters"
	                                            : "autopilot may remove too many voters");
	remedy_scale(diagnosis, state->set.replicas, finding);
}

static void check_unfinished(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	struct finding *finding;

	if (!unfinished_has(&diagnosis->state->unfinished, UNFINISHED_RESTART))
		return;
	group_add_old_pods(&group, diagnosis);
	finding = diagnosis_add(
	    diagnosis, FINDING_RESTART_UNFINISHED, NULL, "a restart is in progress, or was interrupted%s%s",
	    group.count > 0 ? ": the update has not reached " : "", group.count > 0 ? group_names(&group) : "");
	finding_set_cause(finding, "the restart command temporarily set the StatefulSet's updateStrategy to OnDelete "
	                           "to override the partition, and restores the original strategy when it finishes");
	remedy_resume(diagnosis, UNFINISHED_RESTART, finding);
}

const struct diagnosis_check owner_checks[] = {
	{ .cluster = check_replicas }, { .cluster = check_min_quorum }, { .cluster = check_unfinished }, { 0 }
};
