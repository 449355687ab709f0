/* See year_backups.h: the rules. */
#include "consul/health/assess.h"
#include "view.h"
#include "year_access.h"
#include "year_backups.h"

static bool is_part_of(uint64_t writes, uint64_t other)
{
	return writes != other && (writes & ~other) == 0;
}

uint64_t restore_rules_recoverable(const struct year_backups *backups)
{
	uint64_t writes = backups->writes | backups->saved_by_user | (backups->kept.exists ? backups->kept.writes : 0);

	ARRAY_FOR_EACH (file, backups->files, backups->file_count)
		if (!file->is_removed)
			writes |= file->writes;
	return writes;
}

void restore_rules_latest(struct year *year, const struct cluster_state *state, const struct backup_file *selected)
{
	const struct year_backups *backups = year->backups;
	struct rules *rules = year->model->rules;

	if (selected->is_copy)
		rules_violation(rules, "latest", "latest selects an undo copy");
	if (state->lineage.loss.evidence && backups->is_counted && is_part_of(selected->writes, backups->writes))
		rules_violation(rules, "latest", "latest replaces the cluster's data with a part of that data");
	ARRAY_FOR_EACH (file, backups->files, backups->file_count) {
		if (file->is_copy)
			continue;
		if (file > selected && is_part_of(selected->writes, file->writes))
			rules_violation(rules, "latest", "latest skips %s, which has more data", file->name);
		if (selected->writes >> FOREIGN_WRITE && !(backups->writes >> FOREIGN_WRITE) &&
		    !state->lineage.loss.evidence && stored_shares_server(&file->servers, &state->lineage.voters) &&
		    !stored_shares_server(&selected->servers, &state->lineage.voters))
			rules_violation(rules, "latest", "latest selects another installation's backup");
	}
}

uint64_t restore_rules_removal(const struct promises *approved, const struct backup_file *copy)
{
	return copy->is_copy && promises_have(approved, RISK_DELETES, copy->name) ? copy->writes : 0;
}

void restore_rules_retries(struct year *year, uint64_t newest_writes, int64_t stored)
{
	const struct year_backups *backups = year->backups;
	int copies = 0;

	ARRAY_FOR_EACH (file, backups->files, backups->file_count)
		copies += file->is_copy && !file->is_removed;
	/* Only a run that stores a copy removes any, and only the ones that the run before it has selected. */
	if (copies > UNDO_COPIES_MAX && stored > 1)
		rules_violation(year->model->rules, "retries", "%d undo copies remain", copies);
	if (newest_writes & ~restore_rules_recoverable(backups))
		rules_violation(year->model->rules, "retries", "the only copy of the newest writes was removed");
}

/* ----------------------------------------------------------------------------------- unfinished restores */

void restore_rules_forget(struct year_backups *backups, bool is_certain)
{
	if (is_certain)
		backups->doubtful_count = 0;
	else if (backups->pending.file && backups->doubtful_count < ARRAY_SIZE(backups->doubtful_writes))
		backups->doubtful_writes[backups->doubtful_count++] = backups->pending.first_writes;
	backups->may_be_pending = !is_certain && (backups->may_be_pending || backups->pending.file);
	backups->pending = (struct pending_restore){ 0 };
}

/* Once all servers have been replaced, nothing shows that the data is still from the same restore. */
static const struct pending_restore *find_pending(struct year *year)
{
	const struct pending_restore *pending = &year->backups->pending;

	if (!pending->file)
		return NULL;
	ARRAY_FOR_EACH (peer, pending->servers.peers, pending->servers.count) {
		const struct raft_peer *present = raft_find(&year->model->committed, peer->id);

		if (peer->voter && present && present->voter)
			return pending;
	}
	restore_rules_forget(year->backups, false);
	return NULL;
}

bool restore_rules_is_pending(struct year *year)
{
	return find_pending(year) != NULL;
}

static bool repeats_confirmed(struct year *year)
{
	const struct year_backups *backups = year->backups;
	const struct pending_restore *pending = find_pending(year);

	if (!pending || !pending->is_confirmed || pending->file != backups->source)
		return false;
	return backups->acl_option == TRISTATE_UNSET || backups->acl_option == tristate_of(pending->restores_acls);
}

static bool has_server_of(const struct year *year, const struct backup_file *file)
{
	_cleanup_strv_ struct strv servers = STRV_INIT;

	ARRAY_FOR_EACH (peer, year->model->committed.peers, year->model->committed.count)
		strv_take(&servers, view_id_text(peer->id));
	return stored_shares_server(&file->servers, &servers);
}

/* The tokens of other servers belong to no life, but two lives can both have restored them. */
static bool has_tokens_of(const struct acl_data *data, const struct acl_data *snapshot)
{
	for (int token = ANONYMOUS_TOKEN + 1; token < ACCESS_TOKENS_MAX; token++)
		if (data->tokens[token].exists && snapshot->tokens[token].exists)
			return true;
	return (data->lives & snapshot->lives) != 0;
}

void restore_rules_choice(struct year *year, const struct restore_plan *plan)
{
	const struct year_backups *backups = year->backups;
	const struct data_loss *loss = &year->journal.of_run.loss;
	const bool is_rescue = loss->is_proven && stored_shares_server(&backups->source->servers, &loss->voters);
	const bool has_acls_back = has_tokens_of(&year->access->consul, &backups->source->acls);
	struct rules *rules = year->model->rules;

	if (repeats_confirmed(year) && !plan->only_finishes)
		rules_violation(rules, "once", "the run uploads %s again", backups->source->name);
	if (plan->acls.way == ACLS_UNDECIDED && has_server_of(year, backups->source))
		rules_violation(rules, "choice", "a snapshot of the current servers is refused");
	if (is_rescue && !has_acls_back && !plan->only_finishes && backups->acl_option == TRISTATE_UNSET &&
	    plan->acls.way != ACLS_RESTORED)
		rules_violation(rules, "choice", "the ACLs are not restored after a proven loss");
}

void restore_rules_begun(struct year *year, const struct pending_restore *earlier)
{
	struct year_backups *backups = year->backups;
	const bool is_repeated = earlier->file && !earlier->is_confirmed;

	backups->pending =
	    (struct pending_restore){ .file = backups->source,
		                      .servers = year->model->committed,
		                      .is_repeated = is_repeated,
		                      .first_writes = is_repeated ? earlier->first_writes : backups->writes };
}

void restore_rules_upload(struct year *year, bool may_widen, enum acl_way way)
{
	struct year_backups *backups = year->backups;

	backups->pending.restores_acls = way == ACLS_RESTORED;
	backups->uploaded.replaced_writes = backups->writes;
	backups->uploaded.life = year->access->life;
	backups->uploaded.may_widen = may_widen;
}

void restore_rules_finishing(struct year *year)
{
	if (year->backups->uploaded.life != year->access->life)
		rules_violation(year->model->rules, "once", "the run uploads nothing, although the upload was lost");
}

static void check_copy(struct year *year, const char *name, uint64_t writes)
{
	const struct backup_file *copy = backups_find(year->backups, name);

	if ((copy ? copy->writes : 0) != writes)
		rules_violation(year->model->rules, "undo", "%s does not have the data from before the upload",
		                copy ? copy->name : "the missing copy");
}

/*
 * The journal may still know an attempt from before the servers were replaced, and then starts with that attempt. If
 * that attempt found no data, the first copy is from any later one.
 */
static bool precedes_doubtful_attempt(const struct year_backups *backups, const struct backup_file *copy)
{
	ARRAY_FOR_EACH (writes, backups->doubtful_writes, backups->doubtful_count)
		if (copy && (copy->writes == *writes || *writes == 0))
			return true;
	return false;
}

void restore_rules_undo(struct year *year, const struct journal_restore *record)
{
	const struct pending_restore *pending = &year->backups->pending;

	check_copy(year, record->undo, year->backups->uploaded.replaced_writes);
	if (precedes_doubtful_attempt(year->backups, backups_find(year->backups, record->earlier_undo)))
		return;
	if (pending->is_repeated && pending->first_writes != 0)
		check_copy(year, record->earlier_undo, pending->first_writes);
}

void restore_rules_reported(struct year *year, const struct assessment *assessment)
{
	const bool is_pending = restore_rules_is_pending(year);
	bool is_reported = false;

	ARRAY_FOR_EACH (finding, assessment->findings.items, assessment->findings.count)
		is_reported |= finding_is(finding, FINDING_RESTORE_UNFINISHED);
	year->story->totals->reported_restores += is_reported;
	if (is_pending && !is_reported && year_is_settled(year))
		rules_violation(year->model->rules, "resume", "health does not report the unfinished restore");
	if (!is_pending && is_reported && !year->backups->may_be_pending)
		rules_violation(year->model->rules, "resume", "health reports a restore that is finished or abandoned");
}

void restore_rules_end(struct year *year, uint64_t recoverable_before)
{
	const uint64_t lost = recoverable_before & ~restore_rules_recoverable(year->backups);

	if (lost)
		rules_violation(year->model->rules, "recoverable",
		                "the restore has made the writes %#llx unrecoverable", (unsigned long long)lost);
}
