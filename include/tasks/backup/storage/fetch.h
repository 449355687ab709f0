/* tasks/backup/storage/fetch.h - selects the snapshot that `snapshot fetch` copies. */
#ifndef TASKS_BACKUP_STORAGE_FETCH_H
#define TASKS_BACKUP_STORAGE_FETCH_H

#include "tasks/backup/storage/choice.h"

struct fetch_request {
	struct choice_filter filter;
	const char *remote;         /* The remote that the user has named, or NULL. */
	const char *list_arguments; /* The arguments of the command that lists the same locations, for hints. */
};

/*
 * Selects the newest match among the listed snapshots, without asking the servers. Fails with ERR_REFUSED if the
 * matches come from several schedules, or if the filter has no time and the jobs have detected a possible data loss.
 * May block.
 */
int fetch_choose(struct places *places, const struct fetch_request *request, const struct stored_snapshot **ret_item,
		 struct err *err) __attribute__((warn_unused_result));

#endif
