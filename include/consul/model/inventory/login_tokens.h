/*
 * consul/model/inventory/login_tokens.h - matches the ACL tokens that come from logins with the pods of the inventory. Pure.
 *
 * The only link between a token and a pod is the metadata of the login, which Consul copies into the token's description. Some
 * clients name no pod there: the sidecars of Deployments before consul-k8s 1.0.10, and catalog sync. Such a token can belong to
 * any pod that fits its namespace, its component and its age.
 *
 * Sources: Consul's agent/consul/auth/login.go, and the tokens of consul-k8s 1.0.9.
 */
#ifndef CONSUL_MODEL_LOGIN_TOKENS_H
#define CONSUL_MODEL_LOGIN_TOKENS_H

#include "consul/model/inventory/inventory.h"

struct login_token {
	char *accessor;
	char *owner;     /* "NAMESPACE/POD"; "NAMESPACE/" or "/" if the metadata does not say more */
	char *component; /* the component of HashiCorp's chart in the metadata, or NULL */
	int64_t created_at; /* 0 if it is not known */
	bool is_lost;       /* the token works now, but a planned change removes it */
};

/* Contains no secrets. */
struct login_tokens {
	struct login_token *items;
	size_t count;
	struct strv methods, roles; /* the names of the tokens' auth methods and roles */
};

/* Adds a token and returns it, if the description is that of a login. Otherwise returns NULL. description may be NULL. */
struct login_token *login_tokens_add(struct login_tokens *tokens, const char *accessor, const char *description);

/* Adds an item of /v1/acl/tokens, if it comes from a login. */
void login_tokens_take(struct login_tokens *tokens, const cJSON *json);

/* Call this after the last token is added, and before the following functions. */
void login_tokens_sort(struct login_tokens *tokens);

/* Returns how many ready pods of the workload log in, but cannot own any token that is not lost. */
size_t login_tokens_count_lacking(const struct login_tokens *tokens, const struct inventory_workload *workload,
				  int64_t now_s);

/* Returns whether a pod of the workload may own a lost token. */
bool login_tokens_may_lose(const struct login_tokens *tokens, const struct inventory_workload *workload);

/* Adds "NAMESPACE/POD", or else the accessor, for each lost token that no pod of the inventory can own. */
void login_tokens_find_unowned(const struct login_tokens *tokens, const struct inventory *inventory, struct strv *names);

void login_tokens_release(struct login_tokens *tokens);

#endif
