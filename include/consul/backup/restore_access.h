/*
 * consul/backup/restore_access.h - shows how a restore differs from the record of access, and has the differences
 * repaired (consul/model/tokens/plan.h). Functions with a `caller` parameter send requests and block.
 */
#ifndef CONSUL_BACKUP_RESTORE_ACCESS_H
#define CONSUL_BACKUP_RESTORE_ACCESS_H

#include "consul/model/tokens/record.h"
#include "consul/security/owner_acls.h"

struct restore_access {
	bool lacks_token; /* Set by the caller if Consul's current tokens cannot be read, as after a loss of data. */

	struct token_record before; /* The record and the tokens before the restore. */
	struct token_record after;  /* The prediction, or what restore_access_repair has left. */
	struct strv reattached;     /* Names the policies that a token has only in the snapshot. */
	struct strv extended;       /* The clients that have gained a policy since the snapshot. */
	struct strv recreated;      /* The clients that have a token which is newer than the snapshot. */
	bool is_of_other_cluster;
	struct err unread; /* Why the record is not accessible. */
};

void restore_access_release(struct restore_access *access);

/* Reads the record and the tokens, and predicts the restore. This and the next function sort saved->accessors. */
int restore_access_read(const struct acl_caller *caller, const struct cluster_state *state, struct saved_tokens *saved,
			struct restore_access *access, struct err *err) __attribute__((warn_unused_result));

/* Returns whether ACLs are enabled. If the leader's settings are unknown, a successful restore_access_read shows it. */
bool restore_access_applies(const struct restore_access *access, const struct server *leader);

/* Updates the record. Call it under the Lease, before the clients' tokens are read for the last time. */
int restore_access_prepare(const struct acl_caller *caller, const struct cluster_state *state, struct saved_tokens *saved,
			   const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

/* Call it after the restore, and after the clients' tokens were recreated. Fails if a revoked token may be valid. */
int restore_access_repair(const struct acl_caller *caller, const struct cluster_state *state, const struct progress *progress,
			  struct restore_access *access, struct err *err) __attribute__((warn_unused_result));

/* Adds one sentence for each kind of difference, except for lost tokens. */
void restore_access_describe(const struct restore_access *access, struct strv *lines);

/* Adds the clients without a Secret whose token is lost. */
void restore_access_name_lost(const struct restore_access *access, struct strv *names);

/* Adds the commands that repair those clients, and any client that is still missing recorded permissions. */
void restore_access_add_commands(const struct restore_access *access, struct command_target target, struct strv *commands);

#endif
