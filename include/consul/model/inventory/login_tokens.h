/*
 * consul/model/inventory/login_tokens.h - determines which pod of the inventory owns each ACL token that was created by
 * a login through an auth method. This module sends no requests.
 *
 * The only link between a token and a pod is the metadata of the login, which Consul copies into the token's
 * description. Some clients do not name their pod in that metadata: the sidecars of Deployments before consul-k8s
 * 1.0.10, and catalog sync. Their tokens can belong to any pod whose namespace, component and age match. An API gateway
 * names its Gateway, and the owner of its token is "gateway NAMESPACE/NAME".
 *
 * Sources: Consul's agent/consul/auth/login.go, and the tokens of consul-k8s 1.0.9.
 */
#ifndef CONSUL_MODEL_LOGIN_TOKENS_H
#define CONSUL_MODEL_LOGIN_TOKENS_H

#include "consul/model/inventory/inventory.h"

/* This many tokens of one auth method that never expire and name no pod are reported as piling up. */
enum { LOGIN_TOKENS_PILE = 1000 };

struct login_token {
	char *accessor;
	char *owner;     /* "NAMESPACE/POD" of the pod that logged in. Unknown parts are empty, as in "shop/" or "/". */
	char *component; /* The "component" field of the login's metadata, which names a part of the chart, or NULL. */
	char *lasting_method; /* The auth method, if the token never expires and names no pod or namespace. Otherwise NULL. */
	int64_t created_at; /* 0 if it is not known */
};

/* This list of login tokens contains no secret IDs. */
struct login_tokens {
	struct login_token *items;
	size_t count;
};

/* Returns whether a token with this description comes from a login that named no pod, namespace or gateway. */
bool login_is_podless(const char *description);

/* Adds an item of /v1/acl/tokens, if it comes from a login. */
void login_tokens_take(struct login_tokens *tokens, const cJSON *json);

/*
 * Sorts the tokens by owner. Call this function after adding the last token, and before calling any function that is
 * declared below.
 */
void login_tokens_sort(struct login_tokens *tokens);

/* Returns whether the pod has a token from a login. */
struct fact login_tokens_cover(const struct login_tokens *tokens, const struct inventory_workload *workload,
			       const struct inventory_pod *pod, int64_t now_s);

/* Counts the workload's pods for which login_tokens_cover answers no. */
size_t login_tokens_count_lacking(const struct login_tokens *tokens, const struct inventory_workload *workload,
				  int64_t now_s);

/*
 * Returns whether the workload has a pod without a token that was running at the time removed_at. Unlike
 * login_tokens_cover, the function also counts a pod that is not ready yet, because that pod may just have logged in.
 */
bool login_tokens_may_have_lost(const struct login_tokens *tokens, const struct inventory_workload *workload,
				int64_t removed_at);

void login_tokens_release(struct login_tokens *tokens);

#endif
