/*
 * consul/run/token_changes.h - carries out the plans of consul/model/tokens/plan.h. The functions block.
 *
 * A revocation is recorded before the token is deleted, and a grant after the token is written. An interrupted run
 * therefore never leaves a record of more access than the user wanted. The record is written only if it has not changed
 * since it was read. Otherwise the run reads and plans again, so concurrent runs lose no update.
 */
#ifndef CONSUL_RUN_TOKEN_CHANGES_H
#define CONSUL_RUN_TOKEN_CHANGES_H

#include "consul/model/tokens/plan.h"
#include "consul/run/poller.h"

/* One implementation is in consul/clients/access.c, and the simulation has another. */
struct token_ops {
	void *context;
	struct poller poller; /* Paces and limits the attempts. */
	const struct progress *progress;

	/* Reads the record, and then the tokens. The result is compared, and is valid until the next call. */
	int (*read)(void *context, struct token_record **ret_record, struct err *err);
	/* Replaces the record's data. Fails with ERR_CONFLICT if the record has changed since the last `read`. */
	int (*save)(void *context, const cJSON *data, struct err *err);
	/* Creates the plan's token, or attaches its policies. For a new token, sets plan->accessor first. */
	int (*write)(void *context, const char *client, struct token_plan *plan, struct err *err);
	/* Attaches policies to existing tokens, and sets the error of each addition that Consul refuses. */
	int (*extend)(void *context, struct token_addition *additions, size_t count, struct err *err);
	/* Deletes a token. It is not an error if the token does not exist. */
	int (*revoke)(void *context, const char *accessor, struct err *err);
};

/* Gives the client a token, and revokes its revived tokens again. The caller releases *ret_plan even after a failure. */
int token_changes_grant(const struct token_ops *ops, const struct token_request *request, struct token_plan *ret_plan,
			struct err *err) __attribute__((warn_unused_result));

/* Revokes all tokens of the client, and adds their accessor IDs to `revoked`. Succeeds only if Consul lists none. */
int token_changes_revoke(const struct token_ops *ops, const struct token_request *request, struct strv *revoked,
			 struct err *err) __attribute__((warn_unused_result));

/*
 * Revokes all revived tokens again, such as a token that was revoked during an upload. With gives_back, also attaches
 * recorded permissions that are newer than the restored ACLs. A permission that cannot be attached is only a warning.
 */
int token_changes_repair(const struct token_ops *ops, bool gives_back, struct err *err) __attribute__((warn_unused_result));

/* Prepares the record for a restore of the snapshot's ACLs. */
int token_changes_prepare_restore(const struct token_ops *ops, const struct token_snapshot *snapshot, struct err *err)
	__attribute__((warn_unused_result));

#endif
