/*
 * consul/model/tokens/own_tokens.h - the tokens that a Secret in the servers' namespace defines. Pure.
 *
 * If Consul does not know such a token, a repair creates it with the secret that the Secret has. The record
 * (consul/model/tokens/record.h) therefore lists these tokens only after they were revoked, with the key "own.KIND".
 *
 * One secret can have had several accessor IDs, and the recovery token has none. So the record also has the fingerprints
 * of the secrets that were replaced. No repair creates such a retired secret again, and no restore uploads it:
 *
 *     retired   ["KIND:FINGERPRINT", ...], oldest first
 */
#ifndef CONSUL_MODEL_TOKENS_OWN_TOKENS_H
#define CONSUL_MODEL_TOKENS_OWN_TOKENS_H

#include "util/json.h"

#define OWN_TOKEN_KIND       "own"
#define TOKEN_RECORD_RETIRED "retired"

enum { RETIRED_SECRETS_MAX = 1000, TOKEN_FINGERPRINT_LENGTH = 32 };

enum own_token {
	OWN_MANAGEMENT,
	OWN_RECOVERY,
	OWN_SERVERS,
	OWN_PROBE,
	OWN_AGENT,
	OWN_DATAPLANE,
	OWN_SNAPSHOT,
	OWN_TOKENS,
};

struct own_token_kind {
	const char *name;        /* As in the key, and in `rotate tokens --only`. */
	const char *holder;      /* A phrase for messages, such as "the client agents". */
	const char *suffix;      /* The Secret's name is the cluster's name and this suffix. */
	const char *description; /* NULL for the recovery token, which exists only in the servers' configuration. */
	const char *policy;      /* NULL for the management token and the recovery token. */
	const char *repair;      /* The plugin's arguments that create the token and its policy. */
	bool is_of_servers;      /* Only servers that `deploy` created have this token. */
};

extern const struct own_token_kind own_token_kinds[OWN_TOKENS];

/* Returns the kind with this name, or OWN_TOKENS. `name` may be NULL. */
enum own_token own_token_named(const char *name);

/* Returns the token in a Secret, which may be NULL, or NULL if it has no usable one. Free the result with free_secret. */
char *own_token_read(enum own_token kind, const cJSON *secret) __attribute__((warn_unused_result));

/* Works like own_token_read, for a key whose value is only a token. */
char *own_token_read_key(const cJSON *secret, const char *key) __attribute__((warn_unused_result));

/* Returns a new object with the keys and texts that put the token into the Secret. Free it with json_free_secret. */
cJSON *own_token_texts(enum own_token kind, const cJSON *secret, const char *token) __attribute__((warn_unused_result));

/* ---------------------------------------------------------------------------------------- retired secrets */

/* Returns the first digits of the text's SHA-256 as a new string. A token is random, so they do not reveal it. */
char *token_fingerprint(const char *text) __attribute__((warn_unused_result));

/* The struct must be zero-initialized. */
struct retired_secrets {
	struct strv entries;
	struct str_index kinds; /* The kind for each fingerprint. */
};

/* Replaces *ret with the list in the record's data, which may be NULL. */
void retired_secrets_decode(const cJSON *data, struct retired_secrets *ret);

/* Writes the newest RETIRED_SECRETS_MAX entries to the record's data. */
void retired_secrets_encode(const struct retired_secrets *retired, cJSON *data);

/* Returns the kind of token that had this secret, or OWN_TOKENS if the secret is NULL or was not retired. */
enum own_token retired_secrets_find(const struct retired_secrets *retired, const char *secret);

static inline bool retired_secrets_have(const struct retired_secrets *retired, const char *secret)
{
	return retired_secrets_find(retired, secret) != OWN_TOKENS;
}

void retired_secrets_add(struct retired_secrets *retired, enum own_token kind, const char *secret);
void retired_secrets_release(struct retired_secrets *retired);

#endif
