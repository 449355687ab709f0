/* See year.h: the rules "origin", "writes" and "loss". */
#include "year.h"

/* So many entries can be written while the plugin observes the cluster. */
enum { INDEX_MARGIN = 30 };

static bool has_all_writes(const struct model *model, int ordinal)
{
	const struct raft_log *log = &model->servers[ordinal].claim.data.log;

	return !is_foreign(model, ordinal) && raft_common(log, &model->acknowledged) == model->acknowledged.last;
}

void year_rules_data(struct year *year)
{
	const struct model *model = year->model;
	const int leader = raft_leader(model);
	int copies = 0;

	for (int i = 0; i < ORDINALS; i++) {
		const struct pod *pod = &model->servers[i].pod;

		if (pod->phase != PHASE_NONE && pod->uid != year->pods[i] && is_foreign(model, i))
			rules_violation(model->rules, "origin", "server %d starts on the data of a lost cluster", i);
		copies += has_all_writes(model, i);
	}
	if (copies == 0)
		rules_violation(model->rules, "writes", "no volume holds all acknowledged writes");
	else if (leader >= 0 && !has_all_writes(model, leader))
		rules_violation(model->rules, "writes", "leader %d lacks acknowledged writes", leader);
}

/* Returns whether a user could have arrived at the servers' PVCs by replacing one server at a time. */
static bool may_be_replacements(const struct year *year)
{
	const struct model *model = year->model;
	const struct sim_entry *entry = &year->journal.entry;
	const bool has_grown = entry->replicas < 3 && model->set.replicas > entry->replicas;

	for (int i = 0; i < (has_grown ? model->set.replicas : entry->replicas); i++)
		if (!wanted(model, i) || model->servers[i].claim.created_at > year->lost_at + SECONDS(5))
			return true;
	/* Servers that were added and removed again could have held the data. */
	return model->set.replicas < 3 && model->set.generation >= entry->generation + 2;
}

void year_rules_evidence(struct year *year)
{
	const struct model *model = year->model;
	const struct sim_entry *entry = &year->journal.entry;
	const bool has_higher_term = model->committed_term > entry->term || raft_leader(model) < 0;
	const bool has_outgrown = model->acknowledged.last + INDEX_MARGIN >= entry->index && has_higher_term;

	if (!year->is_loss_recorded || entry->origin == model->origin || !has_outgrown || !may_be_replacements(year))
		return;
	trace(model, "EVENT nothing proves the loss any more");
	year->is_loss_recorded = false;
	year->story->totals->unprovable_losses++;
}

void year_rules_health(struct year *year, const struct cluster_state *state, const struct assessment *assessment)
{
	if (state->lineage.loss.is_proven && !year->is_lost)
		rules_violation(year->model->rules, "loss",
		                "health reports a loss that did not happen, or is resolved: %s",
		                state->lineage.loss.evidence);
	year->story->totals->reported_losses += year->is_loss_recorded;
	if (year->is_loss_recorded && assessment->verdict == VERDICT_HEALTHY)
		rules_violation(year->model->rules, "loss", "the verdict is HEALTHY, although all data was lost");
}
