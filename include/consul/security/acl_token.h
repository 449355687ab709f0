/*
 * consul/security/acl_token.h - ACL tokens and policies of clients, in any cluster that has ACLs.
 *
 * All functions block, and need a management token in access: ERR_FORBIDDEN. Source: Consul's api-docs acl/tokens.
 */
#ifndef CONSUL_SECURITY_ACL_TOKEN_H
#define CONSUL_SECURITY_ACL_TOKEN_H

#include "consul/run/progress.h"
#include "util/str.h"

/* Who is asked. Borrowed. */
struct acl_caller {
	struct kube_client *client;
	const struct server *server;
	const struct access *access;
	int64_t deadline_ms;
	struct lease_check lease;
};

/* What a token may do: that of a policy, or else of a service identity. A policy that exists keeps its rules. */
struct acl_grant {
	const char *policy;
	const char *rules;
	const char *service;
};

/* Creates the token with this secret, unless it exists. */
int acl_token_create(const struct acl_caller *caller, const struct acl_grant *grant, const char *description,
		     const char *token, struct err *err) __attribute__((warn_unused_result));

/* *ret_accessor: the public id of the token, a new string; NULL: Consul does not know the token. */
int acl_token_find(const struct acl_caller *caller, const char *token, char **ret_accessor, struct err *err)
	__attribute__((warn_unused_result));

/* The token as Consul has it, freed by json_free_secret; NULL: Consul does not know it. */
int acl_token_read(const struct acl_caller *caller, const char *token, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Gives the token with the SecretID of wanted all policies, roles and identities of wanted, which has the form of
 * acl_token_read; what else it has stays. Creates it if it does not exist. Links go by name, and must exist.
 */
int acl_token_extend(const struct acl_caller *caller, const cJSON *wanted, bool *ret_changed, struct err *err)
	__attribute__((warn_unused_result));

/* Adds the public ids of all tokens with this description. */
int acl_token_list(const struct acl_caller *caller, const char *description, struct strv *accessors, struct err *err)
	__attribute__((warn_unused_result));

int acl_token_delete(const struct acl_caller *caller, const char *accessor, struct err *err)
	__attribute__((warn_unused_result));

/* Gives the policy of grant to the token of requests without one, or takes it away. All else that this token has stays. */
int acl_anonymous_set(const struct acl_caller *caller, const struct acl_grant *grant, bool has, bool dry_run, bool *ret_had,
		      struct err *err) __attribute__((warn_unused_result));

/* *ret_json stays NULL if there is no such policy. */
int acl_policy_read(const struct acl_caller *caller, const char *name, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/* Creates a policy like this one of acl_policy_read, or that of grant, unless one has its name. */
int acl_policy_copy(const struct acl_caller *caller, const cJSON *policy, struct err *err) __attribute__((warn_unused_result));
int acl_policy_create(const struct acl_caller *caller, const struct acl_grant *grant, struct err *err)
	__attribute__((warn_unused_result));

/* ERR_REFUSED if a policy of that name has other rules. A grant without rules is of the user's policy: ERR_NOT_FOUND. */
int acl_policy_check(const struct acl_caller *caller, const struct acl_grant *grant, struct err *err)
	__attribute__((warn_unused_result));

#endif
