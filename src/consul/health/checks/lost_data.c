/* Findings 124 to 127 report that the cluster has lost its data, and the PVCs that are left from before a loss. */
#include "consul/health/diagnosis.h"
#include "consul/health/evidence/acl_denial.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/tls/encryption.h"

/* The tokens were lost with the data, and a restore repairs them. */
static void link_lost_tokens(const struct diagnosis *diagnosis, const struct finding *loss)
{
	FOR_EACH_FINDING (effect, diagnosis) {
		if (!finding_is(effect, FINDING_ACL_DENIED) && !finding_is(effect, FINDING_ACL_LIMITED) &&
		    !finding_is(effect, FINDING_POD_NOT_READY))
			continue;
		effect->cause_id = loss->id;
		finding_copy_command(effect, loss);
	}
}

static void check_loss(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	const struct data_loss *loss = &state->lineage.loss;
	_cleanup_free_ char *text = NULL;
	struct finding *finding;

	if (!loss->evidence)
		return;
	text = data_loss_describe(loss);
	finding =
	    diagnosis_add(diagnosis, loss->is_proven ? FINDING_DATA_LOST : FINDING_DATA_MAYBE_LOST, NULL, "%s", text);
	finding_set_cause(finding, "%s; restore a snapshot from before the loss, or run `recover --accept-data-loss`",
	                  loss->evidence);
	if (gaps_have(&state->gaps, GAP_KEY_LEASE))
		finding_add_evidence(
		    finding, EVIDENCE_STATE,
		    "not checked: whether the data was restored, because the Lease with the journal could not be read");
	if (state->schedule.exists || state->schedule.was_removed)
		finding_set_command(finding, "kubectl consul snapshot restore latest {set}");
	else
		remedy_explain(finding);
	if (loss->is_proven && acl_denial_is_unknown_token(diagnosis) && statefulset_is_ours(&state->set))
		link_lost_tokens(diagnosis, finding);
}

static void check_restore(struct diagnosis *diagnosis)
{
	const struct unfinished_change *change = &diagnosis->state->unfinished.of[UNFINISHED_RESTORE];
	_cleanup_free_ char *description = NULL, *arguments = NULL;
	struct finding *finding;

	if (change->phase == UNFINISHED_ABSENT)
		return;
	description = unfinished_describe(change);
	arguments = unfinished_resume_arguments(change);
	finding = diagnosis_add(diagnosis, FINDING_RESTORE_UNFINISHED, NULL, "%s", description);
	if (change->phase == UNFINISHED_UPLOADED)
		finding_set_cause(finding,
		                  "Consul has replaced the data, but the catalog and the clients were not checked; "
		                  "the command finishes the restore without another upload");
	else
		finding_set_cause(finding, "Consul has not confirmed the upload, so the data may or may not be the "
		                           "snapshot's; the command replaces the data again");
	finding_set_command(finding, "kubectl consul %s {set}", arguments);
}

static void check_foreign_servers(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	struct finding *finding;

	/* A server that follows another leader has its own finding. */
	FOR_EACH_SERVER (info, diagnosis)
		if (info->wanted && lineage_is_foreign(diagnosis->state, info->server) &&
		    !diagnosis_is_stranger(diagnosis, info))
			group_add(&group, info);
	if (group.count == 0)
		return;
	finding = diagnosis_add(diagnosis, FINDING_FOREIGN_DATA, NULL, "%s %s the data of a lost or separate cluster",
	                        group_names(&group), group.count == 1 ? "uses" : "use");
	finding_set_cause(finding, "Raft may not notice the difference, and acknowledged writes can disappear if such "
	                           "a server becomes the leader");
	group_mark(&group, finding, false);
	remedy_explain(finding);
	/* Until the loss is resolved, these PVCs may have the last copy of the data. */
	if (!diagnosis->state->lineage.loss.evidence)
		remedy_replace(diagnosis, group.infos[0], finding);
}

static void check_foreign_claims(struct diagnosis *diagnosis)
{
	_cleanup_free_ char *list = leftover_list_suspects(diagnosis->state);
	struct finding *finding;

	if (!list)
		return;
	finding = diagnosis_add(diagnosis, FINDING_FOREIGN_CLAIMS, NULL,
	                        "PVCs of removed servers may not match the cluster's current data: %s", list);
	finding_set_cause(finding, "`scale` refuses these PVCs, but a scale-up with another tool would reuse them");
	remedy_explain(finding);
}

const struct diagnosis_check lost_data_checks[] = {
	{ .cluster = check_loss },
	{ .cluster = check_restore },
	{ .cluster = check_foreign_servers },
	{ .cluster = check_foreign_claims },
	{ 0 },
};
