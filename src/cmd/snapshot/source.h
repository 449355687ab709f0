/* cmd/snapshot/source.h - reads the snapshot that the first operand of a `snapshot` command names. */
#ifndef CMD_SNAPSHOT_SOURCE_H
#define CMD_SNAPSHOT_SOURCE_H

#include "file.h"
#include "tasks/backup/restore/download.h"

#define SOURCE_OPERANDS "latest|NAME|TIME|FILE|-"

/*
 * Reads and verifies a local file, or a snapshot that is stored beside the schedule. Only the second case needs a
 * cluster. For `keep`, see snapshot_file_verify.
 */
int source_read(const struct cmd_context *context, bool keep, struct snapshot_file *file, struct err *err)
	__attribute__((warn_unused_result));

/* Returns true if source_read has selected the snapshot itself. */
bool source_is_latest(const struct cmd_context *context, const struct snapshot_file *file);

/* Returns the borrowed operand that selects the same snapshot in a later run, or NULL for standard input. */
const char *source_operand(const struct cmd_context *context, const struct snapshot_file *file);

/*
 * Adds the current command to err as a hint, and returns -1. If `snapshot` is not NULL, it replaces the operand, because
 * `latest` can stand for another snapshot in the next run. If snapshot_option is not NULL, it replaces --snapshot, and may be empty.
 */
int source_hint(const struct cmd_context *context, const struct consul_cluster *cluster, const char *label,
                const char *snapshot, const char *snapshot_option, struct err *err);

#endif
