/*
 * consul/model/tokens/record.h - the record of who should have access, and its differences from Consul's tokens. Pure.
 *
 * A restore moves Consul back in time, but not Kubernetes. The record is therefore the data of the ConfigMap
 * NAME-clients. It contains no secrets, and each value is JSON text:
 *
 *     CLIENT_KEY   the options of the client's current token (grants.h)
 *     ACCESSOR_ID  {"client":CLIENT_KEY,"state":"current","at":SECONDS,"expires":SECONDS,"index":NUMBER}
 *     declared     an object whose members are named after the clients that the values file declares
 *     retired      the fingerprints of replaced secrets (own_tokens.h)
 *     log          [{"at":SECONDS,"user":TEXT,"client":CLIENT_KEY,"action":"granted","options":TEXT}]
 *
 * Earlier releases ignore the keys that contain no dot. A missing or damaged value means "unknown".
 */
#ifndef CONSUL_MODEL_TOKENS_RECORD_H
#define CONSUL_MODEL_TOKENS_RECORD_H

#include "consul/model/tokens/client_key.h"
#include "consul/model/tokens/grants.h"

#define CLIENTS_SUFFIX   "-clients"
#define TOKEN_RECORD_LOG "log"
#define TOKEN_RECORD_DECLARED "declared"

/* Besides the current tokens, the record keeps at most this many other tokens and log entries. */
enum { TOKEN_RECORD_FORMER_MAX = 1000, TOKEN_RECORD_LOG_MAX = 100 };

enum token_status {
	TOKEN_CURRENT, /* The plugin hands out this token. A client has at most one. */
	TOKEN_FORMER,  /* A replaced token, or one whose past is unknown. It works until the client is removed. */
	TOKEN_COPIED,  /* The token comes from another installation. It also works until the client is removed. */
	TOKEN_REVOKED, /* The user has asked to revoke the token. */
};

struct token_entry {
	char *accessor, *client;
	enum token_status state;
	int64_t changed_at, expires_at; /* expires_at is 0 if the token does not expire. */
	/*
	 * The recorded options apply to any version of the token with a lower ModifyIndex, which only a restore brings
	 * back. If a later version omits a policy, a user has detached it. 0 if the options never apply.
	 */
	int64_t index;
	bool is_recorded;    /* False for a token that was recognized by its description. The next write records it. */
	bool is_held;        /* The client's Secret has this token. The caller sets it after the comparison. */
	bool is_newer;       /* The token is valid and unrecorded, and newer than all that is recorded of its client. */
	const cJSON *listed; /* Points into token_record.tokens. NULL if Consul does not have the token. */
	size_t previous;     /* Private: the position of the client's previous entry plus one, or 0. */
};

/*
 * The caller sets the members of the first group, and then calls token_record_compare. The struct owns its members.
 * The lookups take constant time. They use indexes, so `data` and `policies` must not be edited after the comparison.
 */
struct token_record {
	cJSON *data;      /* NULL if the record is missing or was not read. */
	cJSON *tokens;    /* An array of Consul's tokens. Those from logins may be omitted. */
	cJSON *anonymous; /* Optional: the anonymous token as Consul lists it. */
	cJSON *policies;  /* Optional: an object with policies by name, for token_record_policy. */
	char *installation; /* See client_accessor_mark. */
	int64_t now_s;

	struct token_entry *entries;
	size_t count;

	/* The following members are private. */
	struct str_index by_accessor, last_of_client, outdated_options;
	struct json_index data_index, policy_index;
};

enum token_difference {
	TOKEN_AGREES,
	TOKEN_REVIVED,  /* A revoked token is valid. */
	TOKEN_LOST,     /* Consul does not have a current token that has not expired. */
	TOKEN_OUTDATED, /* A current token is older than its recorded options, and misses some or has a withdrawn link. */
};

void token_record_release(struct token_record *record);

/*
 * Decodes the entries, and matches them with the tokens by accessor ID. A token without an entry gets one if its
 * description names a client. Such a token becomes current only if the record knows no token of that client.
 *
 * Kubernetes can also be restored, so the record can be older than Consul. If a client has a newer token instead of the
 * recorded one, no token of the client is current. Its recorded options are then ignored and no longer encoded, unless
 * the newer token has all of them, because they may have been taken away on purpose.
 */
void token_record_compare(struct token_record *record);

/* Adds an entry in the state TOKEN_FORMER. Earlier pointers to entries become invalid. */
struct token_entry *token_record_add(struct token_record *record, const char *accessor, const char *client);
void token_record_set_state(const struct token_record *record, struct token_entry *entry, enum token_status state);

/* These functions return NULL if there is no such entry. `accessor` may be NULL. */
struct token_entry *token_record_find(const struct token_record *record, const char *accessor);
struct token_entry *token_record_current(const struct token_record *record, const char *client);

/* Loops over the entries of one client, from the last to the first. The loop body must not add an entry. */
#define TOKEN_RECORD_FOR_CLIENT(entry, record, client)                                             \
	for (struct token_entry *entry = token_record_last(record, client); (entry);               \
	     (entry) = token_record_previous(record, entry))
struct token_entry *token_record_last(const struct token_record *record, const char *client);
struct token_entry *token_record_previous(const struct token_record *record, const struct token_entry *entry);

/* Returns the policy with its Rules, or NULL if Consul has none of that name, or if it was not read. `name` may be NULL. */
const cJSON *token_record_policy(const struct token_record *record, const char *name);

/* Adds a policy that the record does not have yet. Takes ownership of `policy`. */
void token_record_add_policy(struct token_record *record, const char *name, cJSON *policy);

/* Returns the client's recorded options for grants_decode, or NULL. */
const char *token_record_options(const struct token_record *record, const char *client);

/* Returns a token of the client that shows the record to be outdated, or NULL. */
const struct token_entry *token_record_newer(const struct token_record *record, const char *client);

/* Returns whether the record lists any token of the client. */
bool token_record_knows(const struct token_record *record, const char *client);

bool token_entry_is_expired(const struct token_record *record, const struct token_entry *entry);
bool token_entry_is_valid(const struct token_record *record, const struct token_entry *entry);
bool token_entry_is_older_than_record(const struct token_entry *entry);

/* If the result is TOKEN_OUTDATED, adds the missing options to ret_missing, which may be NULL. */
enum token_difference token_entry_difference(const struct token_record *record, const struct token_entry *entry,
					     struct grants *ret_missing);

/*
 * Returns the data for the ConfigMap as a new object, within the limits. Unknown keys are preserved. A token is omitted
 * a day after it has expired. If it was current, the client's options are omitted too, unless the client is declared or
 * has another valid token.
 */
cJSON *token_record_encode(const struct token_record *record) __attribute__((warn_unused_result));

/* Adds a log entry to the result of token_record_encode. Takes ownership of `event`. */
void token_record_log(cJSON *data, cJSON *event);

/* Returns the log in `data` as a new array, oldest first. */
cJSON *token_record_read_log(const cJSON *data) __attribute__((warn_unused_result));

#endif
