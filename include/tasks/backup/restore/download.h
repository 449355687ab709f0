/* tasks/backup/restore/download.h - selects and downloads the stored snapshot that the user has asked for. */
#ifndef TASKS_BACKUP_RESTORE_DOWNLOAD_H
#define TASKS_BACKUP_RESTORE_DOWNLOAD_H

#include "tasks/backup/storage/choice.h"

#define SOURCE_LATEST "latest"

/* Describes a snapshot that the user can name if `latest` is refused. */
struct source_offer {
	char *label;    /* For example, "to use it anyway (20 keys)". */
	char *snapshot; /* The operand that selects the snapshot. */
};

struct source_request {
	const char *operand;         /* SOURCE_LATEST, a name or a time. Borrowed. */
	struct choice_filter filter; /* The parsed name or time. */
	bool keeps;                  /* See `keep` in snapshot_file_verify. */

	/* These results let the caller add hints after a failure. */
	struct source_offer *offers;
	size_t offer_count;
	bool has_listed_any;
};

/*
 * Lists the stored snapshots, selects one, and downloads and verifies it. Only `latest` needs the servers, which show
 * whether data was lost. Fails with ERR_REFUSED if the choice is doubtful (choice_latest) or ambiguous. Blocks.
 */
int source_download(struct consul_cluster *cluster, struct source_request *request, const struct progress *progress,
		    struct snapshot_file *file, struct err *err) __attribute__((warn_unused_result));
void source_request_release(struct source_request *request);

#endif
