/*
 * consul/model/tokens/plan.h - decides how a grant, a revocation or a restore changes the tokens and their record. Pure.
 *
 * The functions that return JSON change the entries of `record`, and return the ConfigMap's next data as a new object.
 */
#ifndef CONSUL_MODEL_TOKENS_PLAN_H
#define CONSUL_MODEL_TOKENS_PLAN_H

#include "consul/model/tokens/acl_set.h"
#include "consul/model/tokens/record.h"

#define TOKEN_START_OVER "run the command with --remove, and then with the options that you want"

/* This is the longest lifetime that Consul allows before version 1.16. */
#define TOKEN_UI_LIFETIME_S ((int64_t)24 * 60 * 60)

/* All pointers are borrowed. `given` is not used for a revocation. */
struct token_request {
	const char *client; /* The client's key. */
	const struct grants *given;
	const char *user; /* For the log. */
};

enum token_reason {
	TOKEN_REASON_NONE,
	TOKEN_REASON_NEARLY_EXPIRED, /* The request has --expires, and less than half of the token's lifetime is left. */
	TOKEN_REASON_RENEWED,        /* The UI gets a new token each time, because Consul cannot change an expiry. */
	TOKEN_REASON_COPIED,         /* The client has a token from another installation. */
};

/* Describes the token that a client gets. The struct owns its members. */
struct token_plan {
	char *accessor; /* The existing token. For a new token, NULL until the executor has chosen an ID. */
	bool is_new;              /* The token does not exist yet. */
	bool is_created;          /* This run creates or has created a token. */
	enum token_reason reason; /* Why an existing token is not used. */
	struct grants grants;     /* All options of the token. */
	struct grants recorded;   /* The options that the record had. */
	bool uses_record;         /* `grants` includes `recorded`. */
};

void token_plan_release(struct token_plan *plan);

/*
 * Chooses the token and its options. The given options are added to the earlier ones. Those come from the client's
 * token, so that a policy that the user has detached stays detached, and from the record if the token is lost or older
 * than the record. If `client token` needs a new token and any permission is given, the earlier ones are dropped, because
 * temporary access must not accumulate.
 *
 * Fails with ERR_REFUSED if the request would change the expiry or reduce the permissions, and with ERR_USAGE if a new
 * token of `client token` would have none.
 */
int token_plan_grant(const struct token_record *record, const struct token_request *request, struct token_plan *ret,
		     struct err *err) __attribute__((warn_unused_result));

/*
 * Updates a plan that was carried out with the changes of concurrent runs, which `record` shows. Sets *ret_needs_write
 * if the token is missing an option. Fails with ERR_CONFLICT if the token was revoked.
 */
int token_plan_review(const struct token_record *record, const struct token_request *request, struct token_plan *plan,
		      bool *ret_needs_write, struct err *err) __attribute__((warn_unused_result));

/*
 * Records the plan's token as the client's current one. Without ACLs, the plan has no token, but only options. The UI's
 * tokens that never expire are recorded as revoked, and the caller must delete them.
 */
cJSON *token_plan_record_grant(struct token_record *record, const struct token_request *request,
			       const struct token_plan *plan) __attribute__((warn_unused_result));

/* Records all tokens of the client as revoked, and forgets its options. */
cJSON *token_plan_record_revocation(struct token_record *record, const struct token_request *request)
	__attribute__((warn_unused_result));

/*
 * Returns a token that has no entry but may be the client's, with an edited description, or NULL. This is a guess, so
 * it must not select the token for deletion.
 */
const cJSON *token_plan_find_lookalike(const struct token_record *record, const char *client);

/* The recorded permissions that a restored token is missing. The struct owns `missing` and `err`. */
struct token_addition {
	const struct token_entry *entry;
	struct grants missing;
	struct err err; /* Why the token did not get them. */
};

/* Describes a snapshot whose ACLs are about to be restored. All pointers are borrowed. */
struct token_snapshot {
	const struct acl_set *acls;
	const struct strv *held; /* The secrets of the tokens in this installation's Secrets, sorted. */
	bool is_of_other_installation;
};

/*
 * Records the snapshot's client tokens before they become valid. A token that only the snapshot has does not become
 * current, because it may have been revoked without a record.
 */
cJSON *token_plan_record_restore(struct token_record *record, const struct token_snapshot *snapshot)
	__attribute__((warn_unused_result));

#endif
