/*
 * consul/run/token_changes.h - carries out the plans of consul/model/tokens/plan.h. The functions block.
 *
 * A revocation is recorded before the token is deleted, and a grant after the token is written. An interrupted run
 * therefore never leaves a record of more access than the user wanted. The record is written only if it has not changed
 * since it was read. Otherwise the run reads and plans again, so concurrent runs lose no update.
 */
#ifndef CONSUL_RUN_TOKEN_CHANGES_H
#define CONSUL_RUN_TOKEN_CHANGES_H

#include "consul/plan/declared_access.h"
#include "consul/run/poller.h"

/* One implementation is in tasks/clients/access_run.c, and the simulation has another. */
struct token_ops {
	void *context;
	struct poller poller; /* Paces and limits the attempts. */
	const struct progress *progress;

	/* Reads the record, and then the tokens. The result is compared, and is valid until the next call. */
	int (*read)(void *context, struct token_record **ret_record, struct err *err);
	/* Replaces the record's data. Fails with ERR_CONFLICT if the record has changed since the last `read`. */
	int (*save)(void *context, const cJSON *data, struct err *err);
	/* Writes the plans' edits, and the Secrets that hold their tokens. For a new token, sets plan->accessor first. */
	int (*write)(void *context, struct token_plan *plans, size_t count, struct err *err);
	/* Writes existing tokens, and sets the error of each edit that Consul refuses. */
	int (*edit)(void *context, struct token_edit *const *edits, size_t count, struct err *err);
	int (*replace_policies)(void *context, const cJSON *policies, struct err *err);
	/* Deletes tokens. It is not an error if a token does not exist. */
	int (*revoke)(void *context, const struct strv *accessors, struct err *err);
};

/* Carries out the plans, which must be of different clients, and revokes their revived tokens again. */
int token_changes_grant(const struct token_ops *ops, struct token_plan *plans, size_t count, struct err *err)
	__attribute__((warn_unused_result));

/* Revokes all tokens of the clients, and adds their accessor IDs to `revoked`. Succeeds only if Consul lists none. */
int token_changes_revoke(const struct token_ops *ops, const struct strv *clients, const char *user, struct strv *revoked,
			 struct err *err) __attribute__((warn_unused_result));

/* Records that no restore and no repair may bring these secrets back. Call this before their tokens are deleted. */
int token_changes_retire(const struct token_ops *ops, enum own_token kind, const struct strv *secrets, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Stores the plan's declaration, and then changes the policies and the tokens. The leaving clients must have been revoked,
 * because no later run would know them.
 */
int token_changes_declare(const struct token_ops *ops, struct access_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Revokes all revived tokens again, such as a token that was revoked during an upload. With gives_back, also repeats
 * the grants and withdrawals that are newer than the restored ACLs. A token that cannot be written is only a warning.
 */
int token_changes_repair(const struct token_ops *ops, bool gives_back, struct err *err) __attribute__((warn_unused_result));

/* Prepares the record for a restore of the snapshot's ACLs. */
int token_changes_prepare_restore(const struct token_ops *ops, const struct token_snapshot *snapshot, struct err *err)
	__attribute__((warn_unused_result));

#endif
