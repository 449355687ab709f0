/*
 * tasks/rotate/holders.h - finds the holders of the plugin's tokens, and the tokens that a rotation replaces.
 * Pure.
 *
 * A holder is a client in the record, or a kind of own token (consul/model/tokens/own_tokens.h). The accessor ID of its
 * new token follows from the rotation's ID, so a later run recognizes that token, and no position has to be stored.
 */
#ifndef TASKS_ROTATE_HOLDERS_H
#define TASKS_ROTATE_HOLDERS_H

#include "consul/model/cluster_state.h"
#include "consul/model/tokens/acl_set.h"
#include "consul/model/tokens/links.h"
#include "consul/model/tokens/own_tokens.h"
#include "consul/model/tokens/record.h"

/* What a rotation has read. The struct must be zero-initialized, and owns its members. */
struct token_facts {
	struct token_record record; /* It is compared, and its tokens have their SecretID. */
	struct acl_set acls;        /* Read only before the first step and after the last one. */
	struct retired_secrets retired;
};

/* Why a holder gets no new token. Its old tokens are revoked nevertheless. */
enum token_omission {
	TOKEN_IS_REPLACED,
	TOKEN_HAS_NO_CLIENT,  /* The client was removed, or has no current token. */
	TOKEN_HAS_NO_SECRET,  /* The Secret is missing, or was not created for this holder. */
	TOKEN_IS_OF_USER,     /* The client's Secret has a token that the plugin did not create for it. */
	TOKEN_EXPIRES,        /* Consul creates no token that expires so soon. */
	TOKEN_LACKS_POLICY,   /* A policy of the new token does not exist. */
	TOKEN_LACKS_OPTIONS,  /* The recorded options are damaged. */
};

/* The struct owns its members, except for the listed tokens, which point into the facts. */
struct holder {
	char *key;          /* The client's key, or "own.KIND". */
	enum own_token own; /* OWN_TOKENS for a client. */
	char *namespace_name, *secret_name; /* Both are NULL if the holder has no Secret. */
	cJSON *secret;                      /* The caller reads it. NULL if it does not exist. */
	cJSON *copy_secret; /* For the recovery token: NAME-acl-bootstrap, which has a copy. The caller reads it. */

	/* holders_compare sets the following members. */
	char *held;           /* The token in the Secret, or NULL. Secret. */
	char *copy;           /* The token in copy_secret, or NULL. Secret. */
	char *accessor;       /* The ID of the new token. */
	const cJSON *created; /* The new token, or NULL if Consul does not have it. */
	const cJSON *source;  /* The token that the holder has used so far, or NULL. */
	const cJSON **old;    /* The listed tokens that the rotation revokes. */
	size_t old_count;
	struct links links; /* The new token's links. */
	int64_t expires_at;
	enum token_omission omission;
	char *missing_policy; /* Set with TOKEN_LACKS_POLICY. */
	bool holds_unknown;   /* Consul does not know the token in the Secret. */
	bool keeps_copies;    /* A token of another installation stays, because that installation may share these ACLs. */
	bool is_current;      /* The record says that the new token is the client's current one. */
	bool is_privileged;   /* An old token can read other tokens, including the new ones. */
};

struct holders {
	struct holder *items;
	size_t count;
};

/* All pointers are borrowed. */
struct token_scope {
	const struct cluster_state *state;
	const struct unfinished_goal *goal; /* The members for UNFINISHED_TOKEN_ROTATION. */
};

void token_facts_release(struct token_facts *facts);
void holders_release(struct holders *holders);

/*
 * Converts the values of --only to the form of unfinished_goal.only. Each value is a list of KIND, KIND/NAME or
 * app/NAME.NAMESPACE, separated by commas. Fails with ERR_USAGE.
 */
int token_scope_parse(const struct strv *values, struct unfinished_goal *goal, struct err *err)
	__attribute__((warn_unused_result));

/* Returns whether one item of --only selects the holder with this key. */
bool token_scope_item_selects(const char *item, const char *key);

/* Returns whether the plugin has created the servers' tokens, and not a Helm chart or another tool. */
bool token_scope_has_servers(const struct cluster_state *state);

/* Returns false if the servers are known to be the only datacenter. Otherwise another installation may use their ACLs. */
bool token_scope_may_share_acls(const struct cluster_state *state);

/* Replaces *ret with the selected holders. The own ones come first. The caller then reads their Secrets. */
void holders_list(const struct token_scope *scope, const struct token_facts *facts, struct holders *ret);

/* Finds each holder's tokens, and removes the holders that have none and get none. */
void holders_compare(const struct token_scope *scope, const struct token_facts *facts,
			   struct holders *holders);

/* Returns the holder of this kind of own token, or NULL. */
struct holder *holders_find_own(const struct holders *holders, enum own_token kind);

/* Returns whether a user must give the new token to the holder, or must restart it. */
bool holder_needs_user(const struct holder *holder);

/* Returns the key of the client's Secret that has its token. */
const char *holder_secret_key(const struct holder *holder);

/* Returns the body of the request that writes the new token, without a SecretID. Free it with json_free_secret. */
cJSON *holder_request(const struct holder *holder) __attribute__((warn_unused_result));

/* Adds what `token` has and the new token does not, such as "policy operators", and the reverse. */
void holder_compare_links(const struct holder *holder, const cJSON *token, struct strv *ret_lost,
				struct strv *ret_gained);

#endif
