/* See journal.h. */
#include "journal.h"

#define RENEWAL_MS SECONDS(30)

void sim_journal_delete(struct sim_journal *journal)
{
	lineage_release(&journal->stored);
	lineage_release(&journal->of_run);
	cJSON_Delete(journal->lease);
	*journal = (struct sim_journal){ .schedule = journal->schedule };
}

void sim_journal_lock(struct sim_journal *journal)
{
	if (!journal->is_locked)
		lineage_copy(&journal->of_run, &journal->stored);
	journal->is_locked = true;
}

static void store(struct sim_journal *journal)
{
	if (!journal->entry_of_run.exists)
		return;
	lineage_copy(&journal->stored, &journal->of_run);
	journal->entry = journal->entry_of_run;
}

/* Each renewal of the Lease also writes the journal. */
static void renew_if_due(struct sim_journal *journal, int64_t now)
{
	if (journal->entry_of_run.exists && now < journal->renewal_at)
		return;
	store(journal);
	journal->renewal_at = now + RENEWAL_MS;
}

void sim_journal_unlock(struct sim_journal *journal, bool loses_observations)
{
	if (!loses_observations)
		store(journal);
	journal->is_locked = journal->entry_of_run.exists = false;
}

static struct sim_entry entry_of(const struct model *model)
{
	return (struct sim_entry){ .exists = true,
		                   .at = model->now,
		                   .origin = model->origin,
		                   .replicas = model->set.replicas,
		                   .generation = model->set.generation,
		                   .index = model->acknowledged.last,
		                   .term = model->committed_term };
}

void sim_journal_observe(struct sim_journal *journal, const struct model *model, struct cluster_state *state)
{
	if (journal && journal->schedule) {
		state->schedule.saved_at = journal->schedule->saved_at;
		replace_string(&state->schedule.file, xstrdup_null(journal->schedule->file));
	}
	if (journal && journal->is_locked) {
		renew_if_due(journal, model->now);
		if (lineage_follow(&journal->of_run, state))
			journal->entry_of_run = entry_of(model);
		lineage_copy(&state->lineage, &journal->of_run);
		return;
	}
	if (journal)
		lineage_copy(&state->lineage, &journal->stored);
	lineage_follow(&state->lineage, state);
}

void sim_journal_read_runs(const struct sim_journal *journal, struct cluster_state *state)
{
	journal_read_runs(journal->lease, &state->runs);
	unfinished_observe_restore(state);
}

struct journal_run sim_journal_begin_run(struct sim_journal *journal, const char *command)
{
	return (struct journal_run){ .id = xasprintf("%d", ++journal->run_count),
		                     .user = xstrdup("user"),
		                     .command = xstrdup(command) };
}

void sim_journal_write_run(struct sim_journal *journal, const struct journal_run *run)
{
	if (!journal->lease)
		journal->lease = json_object("metadata", cJSON_CreateObject(), NULL);
	journal_write(journal->lease, run, &journal->of_run);
	store(journal);
}

void sim_journal_accept(struct sim_journal *journal)
{
	_cleanup_(journal_run_release) struct journal_run run = sim_journal_begin_run(journal, "recover");

	lineage_accept(&journal->of_run);
	run.accepts_data = true;
	sim_journal_write_run(journal, &run);
}
