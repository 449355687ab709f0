/*
 * cmd/snapshot/restore.h - declares what the two forms of `snapshot restore` share. restore.c restores all data, and
 * restore_keys.c restores selected keys.
 */
#ifndef CMD_SNAPSHOT_RESTORE_H
#define CMD_SNAPSHOT_RESTORE_H

#include "cmd/common/change.h"
#include "source.h"

#define RESTORE_TIMEOUT_MS ((int64_t)15 * 60 * 1000)

struct restore_options {
	bool yes;
	const char *snapshot_path;
	struct strv key_prefixes;
	enum change_dry_run dry_run;
};

/* Runs `snapshot restore --key-prefix`. Defined in restore_keys.c. */
int restore_keys(const struct cmd_context *context, struct err *err) __attribute__((warn_unused_result));

#endif
