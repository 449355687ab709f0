/*
 * tasks/backup/restore/access.h - reads who has access before a restore, and describes how the restore changes that.
 * Functions with a `caller` parameter send requests and block.
 */
#ifndef TASKS_BACKUP_RESTORE_ACCESS_H
#define TASKS_BACKUP_RESTORE_ACCESS_H

#include "tasks/backup/restore/acls.h"
#include "consul/model/tokens/acl_changes.h"
#include "consul/model/tokens/plan.h"
#include "consul/security/acl_lists.h"

/* The struct must be zero-initialized. */
struct restore_access {
	struct acl_lists lists;
	struct strv held;           /* See acl_lists_read_held. */
	struct token_record record; /* Without Consul's tokens. */
	struct gaps gaps;           /* The Secrets and the record that the user may not read. */

	/* restore_access_merge sets these members. */
	struct acl_set merged;
	struct acl_changes changes;
};

void restore_access_release(struct restore_access *access);

/* Reads the Secrets and the record again. An object that cannot be read is an error, unless RBAC denies the request. */
int restore_access_read_record(const struct acl_caller *caller, const struct cluster_state *state,
			       struct restore_access *access, struct err *err) __attribute__((warn_unused_result));

/* Merges the snapshot's ACLs with `current`, which is access->lists.set or a copy of the cluster's records. */
void restore_access_merge(struct restore_access *access, const struct acl_facts *facts, const struct acl_set *current,
			  const char *own_token, int64_t now_s);

/* Adds the plan's sentences about access. The lines that name a token start with RESTORE_ITEM_INDENT. */
#define RESTORE_ITEM_INDENT "  - "
void restore_access_describe(const struct restore_access *access, const struct acl_facts *facts,
			     const struct acl_choice *choice, int64_t now_s, struct strv *lines);

/* Records the snapshot's client tokens. Call it under the Lease, before the snapshot's ACLs are uploaded. */
int restore_access_prepare(const struct acl_caller *caller, const struct cluster_state *state,
			   const struct token_snapshot *snapshot, const struct progress *progress, struct err *err)
	__attribute__((warn_unused_result));

/* Runs token_changes_repair (consul/run/token_changes.h) after the upload, and waits for a leader if necessary. */
int restore_access_repair(const struct acl_caller *caller, const struct cluster_state *state, bool gives_back,
			  const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

#endif
