/*
 * consul/model/tokens/links.h - compares and edits the links of a token: its policies, roles and identities. Pure.
 *
 * Tokens have the format of Consul's API. A link is identified by a name such as "policy web", "role admins" or "service
 * identity web". The record stores these names, so they must not change.
 */
#ifndef CONSUL_MODEL_TOKENS_LINKS_H
#define CONSUL_MODEL_TOKENS_LINKS_H

#include "consul/model/tokens/grants.h"

/* These policies are the whole access of `client prometheus`, `ui --create-token` and `client dns`. */
extern const struct acl_grant links_prometheus_policy, links_ui_policy, links_dns_policy;

/* Adds the name of each link of the token, which may be NULL. */
void links_list(const cJSON *token, struct strv *ret_names);

/* Returns the name of the link to a policy, as a new string. */
char *links_name_of_policy(const char *policy) __attribute__((warn_unused_result));

/* The links that a token should have. The struct must be zero-initialized, and owns its members. */
struct links {
	cJSON *token; /* A token with nothing but these links. */
	cJSON *rules; /* Maps the name of each of the plugin's own policies among them to its rules. */
	struct strv names;
};

void links_release(struct links *links);
#define _cleanup_links_ _cleanup_(links_release)

void links_add_policy(struct links *links, const struct acl_grant *policy);

/* Returns the links of the client with this key and these options. A machine has none that the plans manage. */
struct links links_of_client(const char *client, const struct grants *grants) __attribute__((warn_unused_result));

/* One write of a token. The struct owns its members. */
struct token_edit {
	char *client; /* The owner's key, or NULL if the record does not cover the token. */
	cJSON *token; /* The token afterward, without its secret. A new token has no AccessorID yet. */
	cJSON *rules; /* As in struct links, but only for the added policies. */
	struct strv added, removed;
	bool is_new;
	struct err err; /* Why Consul did not get the token. */
};

void token_edit_release(struct token_edit *edit);

/*
 * Returns the edit that gives `token` the links of `wanted`, and takes away the links in `unwanted`. Both may be NULL. The
 * token's other links and members stay.
 */
struct token_edit token_edit_of(const cJSON *token, const struct links *wanted, const struct strv *unwanted)
	__attribute__((warn_unused_result));

/* Adds the names of the token's links that `wanted` does not have. */
void links_list_surplus(const cJSON *token, const struct links *wanted, struct strv *ret_names);

static inline bool token_edit_is_empty(const struct token_edit *edit)
{
	return !edit->is_new && edit->added.count + edit->removed.count == 0;
}

/* Returns the policy that the link names, or NULL for a role or an identity. The result points into `name`. */
const char *links_policy_of(const char *name);

/*
 * Returns a new, printable phrase for a link, such as "write access to shop/". `rules` is the linked policy's text, or
 * NULL.
 */
char *links_describe(const char *name, const char *rules) __attribute__((warn_unused_result));

#endif
