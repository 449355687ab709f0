/*
 * consul/model/tokens/acl_set.h - all ACL objects of a cluster or of a snapshot. Pure.
 *
 * A set is filled either from the records of a snapshot or from the lists of Consul's API, and must then be sorted. Only
 * a set from a snapshot can be encoded. The formats come from Consul's agent/structs/acl.go.
 */
#ifndef CONSUL_MODEL_TOKENS_ACL_SET_H
#define CONSUL_MODEL_TOKENS_ACL_SET_H

#include "consul/model/acl_summary.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/msgpack.h"
#include "util/str.h"

/* A set is encoded in this order, because Consul raises the index of a table when it loads one of its objects. */
enum acl_kind {
	ACL_KIND_OTHER, /* Indexes, the mark of the bootstrap and the servers' internal token. The API lists none. */
	ACL_KIND_TOKEN,
	ACL_KIND_POLICY,
	ACL_KIND_ROLE,
	ACL_KIND_METHOD,
	ACL_KIND_RULE,
	ACL_KINDS,
};

/* The ID of the item that has the servers' internal management token. */
#define ACL_SERVER_TOKEN_ID "31/server-management-token"

/* One object. A string is empty if it does not apply to the kind. No string is safe to print. */
struct acl_item {
	char *id;     /* A token's accessor ID, or the scope and name of an auth method. */
	char *name;   /* A token's description. For a binding rule, a text that equal rules share. */
	char *scope;  /* The partition and namespace of Consul Enterprise. Empty for the default ones. */
	char *secret; /* Empty if the API hides it, as it does before Consul 1.10. */
	char *method; /* The ID of the auth method of a login token or a binding rule. */
	char *role;   /* The name of the role that a binding rule grants. */
	struct strv policies, roles; /* The IDs to which a token or a role links. */
	int64_t created_at, expires_at; /* expires_at is 0 if the token does not expire. */
	int64_t created_ms;             /* created_at in milliseconds */
	int64_t index;                  /* ModifyIndex */
	bool is_kubernetes;             /* The type of an auth method. */
	unsigned char *record;          /* The type byte and the value in the snapshot, or NULL. Secret. */
	size_t record_size;
};

struct acl_list {
	struct acl_item *items;
	size_t count;
};

/* The struct must be zero-initialized. Adding or removing an item invalidates all pointers to items. */
struct acl_set {
	struct acl_list of[ACL_KINDS];
	bool has_remote_tokens; /* The API has listed the tokens of the primary datacenter, which no local snapshot has. */
	const struct acl_item **by_secret; /* The tokens with a secret. Private. */
	size_t secret_count;
};

void acl_set_release(struct acl_set *set);

/* These functions add a record for which splice_is_access is true, an item of an API list, or a copy of an item. */
void acl_set_add_record(struct acl_set *set, unsigned char type, struct msgpack value);
void acl_set_add_listed(struct acl_set *set, enum acl_kind kind, const cJSON *json);
struct acl_item *acl_set_add_copy(struct acl_set *set, enum acl_kind kind, const struct acl_item *item);

/* Call this function after adding items, and before any function below. */
void acl_set_sort(struct acl_set *set);

/* These functions return NULL if the set has no such item. `secret` may be NULL. */
const struct acl_item *acl_set_find(const struct acl_set *set, enum acl_kind kind, const char *id);
const struct acl_item *acl_set_find_secret(const struct acl_set *set, const char *secret);
const struct acl_item *acl_set_find_name(const struct acl_set *set, enum acl_kind kind, const char *scope,
                                         const char *name);

/* Finds the token that accepts the same secret. If a secret is hidden, the accessor ID decides. */
const struct acl_item *acl_set_find_token(const struct acl_set *set, const struct acl_item *token);

/* Returns whether both sets have a token with the same accessor ID. The anonymous token does not count. */
bool acl_set_shares_token(const struct acl_set *set, const struct acl_set *other);

/* Adds the names of the policies and roles that a token has, such as "policy web". */
void acl_set_list_links(const struct acl_set *set, const struct acl_item *token, struct strv *ret_names);

/* Returns whether the token has the policy global-management, directly or through a role. */
bool acl_set_is_management(const struct acl_set *set, const struct acl_item *token);

bool acl_item_is_expired(const struct acl_item *token, int64_t now_s);

/* Makes a token or a role link to another ID of the same length. No other byte of its record changes. */
void acl_item_relink(struct acl_item *item, enum acl_kind kind, size_t position, const char *id);

/* Appends all records. Returns -1 if they exceed out->max. */
int acl_set_encode(const struct acl_set *set, struct buf *out) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------------------- drift */

enum acl_drift {
	ACL_DRIFT_NONE,
	ACL_DRIFT_LOGINS, /* Only logins and logouts have happened. */
	ACL_DRIFT_OTHER,
};

/* Compares a copy of the cluster's ACLs with the lists that the API has returned afterward, at the time now_s. */
enum acl_drift acl_set_drift(const struct acl_set *copy, const struct acl_set *listed, int64_t now_s);

/* Removes the copy's login tokens that the API no longer lists. The copy stays sorted. */
void acl_set_remove_logouts(struct acl_set *copy, const struct acl_set *listed, int64_t now_s);

#endif
