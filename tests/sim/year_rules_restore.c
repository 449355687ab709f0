/* See year_backups.h: the rules. */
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

void restore_rules_retries(struct year *year, uint64_t newest_writes)
{
	const struct year_backups *backups = year->backups;
	int copies = 0;

	ARRAY_FOR_EACH (file, backups->files, backups->file_count)
		copies += file->is_copy && !file->is_removed;
	if (copies > UNDO_COPIES_MAX)
		rules_violation(year->model->rules, "retries", "%d undo copies remain", copies);
	if (newest_writes & ~restore_rules_recoverable(backups))
		rules_violation(year->model->rules, "retries", "the only copy of the newest writes was removed");
}

void restore_rules_undo(struct year *year, const struct backup_file *copy)
{
	const struct year_backups *backups = year->backups;

	if ((copy ? copy->writes : 0) != backups->writes_before)
		rules_violation(year->model->rules, "undo", "%s does not have the data from before the restore",
		                copy ? copy->name : "the missing copy");
}

void restore_rules_end(struct year *year, uint64_t recoverable_before)
{
	const uint64_t lost = recoverable_before & ~restore_rules_recoverable(year->backups);

	if (lost)
		rules_violation(year->model->rules, "recoverable",
		                "the restore has made the writes %#llx unrecoverable", (unsigned long long)lost);
}
