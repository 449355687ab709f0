/*
 * consul/security/acl_token.h - manages the ACL tokens and policies of clients, in any cluster that has ACLs enabled.
 *
 * All functions block. They need a management token in `access`, and otherwise fail with ERR_FORBIDDEN. The exceptions
 * are acl_token_find and acl_token_read, which authenticate with the token that they look up. Source: Consul's api-docs
 * acl/tokens.
 */
#ifndef CONSUL_SECURITY_ACL_TOKEN_H
#define CONSUL_SECURITY_ACL_TOKEN_H

#include "consul/model/acl_summary.h"
#include "consul/model/tokens/client_key.h"
#include "consul/model/tokens/grants.h"
#include "consul/run/poller.h"
#include "util/json_stream.h"

/* This struct specifies the server that receives the requests, and how to reach it. All pointers are borrowed. */
struct acl_caller {
	struct kube_client *client;
	const struct server *server;
	const struct access *access;
	int64_t deadline_ms;
	struct lease_check lease;
};

/* After a restore, the leader reinitializes its ACLs, and an election can follow. Both fit into this time. */
#define ACL_ELECTION_MS ((int64_t)60 * 1000)

/* Returns a poller that retries the caller's requests for at most timeout_ms, and checks the Lease of `progress`. */
struct poller acl_poller(const struct acl_caller *caller, const struct progress *progress, int64_t timeout_ms);

/* Reads the secret of the token with this accessor ID. Free it with free_secret. */
int acl_token_secret(const struct acl_caller *caller, const char *accessor, char **ret_token, struct err *err)
	__attribute__((warn_unused_result));

/* Sets *ret_accessor to the token's accessor ID, as a new string, or to NULL if Consul does not know the token. */
int acl_token_find(const struct acl_caller *caller, const char *token, char **ret_accessor, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Reads the token from Consul. Free *ret_json with json_free_secret. Leaves *ret_json unchanged if Consul does not know
 * the token.
 */
int acl_token_read(const struct acl_caller *caller, const char *token, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/* Passes each token to `take`. The list is streamed, because logins can create thousands of tokens. */
int acl_token_each(const struct acl_caller *caller, json_stream_fn *take, void *context, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Deletes a token. Also succeeds if Consul does not find the token, which is the same response as for an unknown token
 * of the caller. To be sure, list the tokens afterward.
 */
int acl_token_delete(const struct acl_caller *caller, const char *accessor, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Attaches the policy of `grant` to the anonymous token if `has` is true, and detaches it otherwise. The token's other
 * permissions are kept. *ret_had reports whether the policy was attached before.
 */
int acl_anonymous_set(const struct acl_caller *caller, const struct acl_grant *grant, bool has, bool dry_run, bool *ret_had,
		      struct err *err) __attribute__((warn_unused_result));

/* Reads the policy with this name. Leaves *ret_json unchanged if the policy does not exist. */
int acl_policy_read(const struct acl_caller *caller, const char *name, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/* Creates the policy of a grant, unless a policy with that name exists. */
int acl_policy_create(const struct acl_caller *caller, const struct acl_grant *grant, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Checks the policy that the grant names. If the grant has rules, fails with ERR_REFUSED if the policy exists with
 * different rules. A grant without rules refers to a policy that the user created, so a missing policy then fails with
 * ERR_NOT_FOUND.
 */
int acl_policy_check(const struct acl_caller *caller, const struct acl_grant *grant, struct err *err)
	__attribute__((warn_unused_result));

#endif
