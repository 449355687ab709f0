/*
 * acl_setup.h - declares the internals that the files acl*.c share.
 *
 *     acl.c             performs the steps until the servers have their tokens
 *     acl_next.c        chooses the next step, and parses the Secrets and Consul's responses. Pure
 */
#ifndef CONSUL_ACL_SETUP_H
#define CONSUL_ACL_SETUP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/run/progress.h"
#include "consul/security/acl.h"
#include "consul/security/acl_token.h"
#include "util/err.h"

/* ----------------------------------------------------------------------------- Consul's responses */

enum acl_response {
	ACL_RESPONSE_FINE,
	ACL_RESPONSE_UNKNOWN_TOKEN, /* 403 "ACL not found", or 404 "Cannot find token to delete" */
	ACL_RESPONSE_DENIED,        /* 403 "Permission denied" */
	ACL_RESPONSE_OFF,           /* 401 "ACL support disabled": this server runs without ACLs */
	ACL_RESPONSE_NOT_YET,       /* temporary: no leader, status 429 or 503, or ACLs in "legacy mode" */
	ACL_RESPONSE_TAKEN,         /* the token or policy already exists */
	ACL_RESPONSE_BOOTSTRAPPED,  /* ACLs are already bootstrapped; a reset needs the index in the response */
	ACL_RESPONSE_TOO_OLD,       /* 404: this Consul is older than 1.4, and does not have the API */
	ACL_RESPONSE_OTHER,
};

/*
 * Classifies a response from Consul's ACL API. Sets *ret_reset_index only if the result is ACL_RESPONSE_BOOTSTRAPPED.
 */
enum acl_response acl_read(long http_status, const char *text, int64_t *ret_reset_index);

/*
 * Extracts the management token and its API path from the response to a bootstrap request. The caller frees *ret_token
 * with free_secret, and *ret_path with free.
 */
int acl_decode_bootstrap(const char *text, size_t length, char **ret_token, char **ret_path, struct err *err)
    __attribute__((warn_unused_result));

/* -------------------------------------------------------------------- the tokens that servers need */

enum { ACL_PROBE, ACL_AGENT, ACL_TOKENS, ACL_CLIENT = ACL_TOKENS, ACL_DATAPLANE, ACL_POLICIES };

/* Returns the name of the policy. */
const char *acl_policy_name(int which);

/* Sets has[i] for each of the servers' policies that appears in the response from /v1/acl/policies. */
int acl_decode_policies(const char *text, size_t length, bool has[ACL_TOKENS], struct err *err)
    __attribute__((warn_unused_result));

/*
 * Returns the body of a request that updates a policy to the current rules, and sets *ret_path to the request's path.
 * text is the policy as Consul returned it. The caller frees both strings. Returns NULL if the policy does not have the
 * rules of an earlier release, so that a policy edited by the user is preserved.
 */
char *acl_policy_update(int which, const char *text, size_t length, char **ret_path) __attribute__((warn_unused_result));

/* Returns the path of an ACL object, such as "/v1/acl/token/ID", as a new string. The name is URL-escaped. */
char *acl_path(const char *kind, const char *name) __attribute__((warn_unused_result));

/* Returns the request that creates the policy of a grant, as a new object. */
cJSON *acl_policy_json(const struct acl_grant *grant) __attribute__((warn_unused_result));

/* These functions return request bodies as new strings. Free the bodies that contain a token with free_secret. */
char *acl_policy_body(int which) __attribute__((warn_unused_result));
char *acl_token_body(int which, const char *secret) __attribute__((warn_unused_result));
char *acl_management_body(const char *secret) __attribute__((warn_unused_result));

/*
 * These functions extract the token from the keys "agent.json" and "probe" of the Secret NAME-acl. Free the token with
 * free_secret. They fail with ERR_INVALID, and the error never quotes the text.
 */
int acl_decode_agent(const char *text, char **ret_token, struct err *err) __attribute__((warn_unused_result));
int acl_decode_probe(const char *text, char **ret_token, struct err *err) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------ the next step */

enum acl_known { ACL_NOT_ASKED, ACL_YES, ACL_NO };

struct acl_state {
	bool given;               /* the user passed a management token, so ACLs must not be bootstrapped */
	bool missing;             /* the management token's Secret does not exist, or reading it is forbidden */
	bool may_reset;
	bool revives;             /* if the bootstrap generates a different token, recreate the Secret's token in Consul */
	enum acl_known management; /* whether Consul knows the management token */
	bool bootstrapped;        /* Consul reported that it is already bootstrapped, so another bootstrap needs a reset */
	bool unkept;              /* the bootstrap returned a management token that the Secret does not contain */
	bool policies_asked;
	bool policy[ACL_TOKENS];
	enum acl_known token[ACL_TOKENS];
};

enum acl_step_kind {
	ACL_STEP_ASK_MANAGEMENT,
	ACL_STEP_BOOTSTRAP,
	ACL_STEP_RESET,
	ACL_STEP_RECREATE_TOKEN, /* recreate the Secret's token in Consul, then delete the temporary bootstrap token */
	ACL_STEP_STORE, /* write the management token to its Secret, before any other step can fail */
	ACL_STEP_ASK_POLICIES,
	ACL_STEP_ADD_POLICY,
	ACL_STEP_ASK_TOKEN,
	ACL_STEP_ADD_TOKEN,
	ACL_STEP_DONE,
	/* The remaining steps report errors. */
	ACL_STEP_MISSING,     /* a management token is needed, and there is none */
	ACL_STEP_LOST,        /* the management token is lost, and a reset is not allowed */
	ACL_STEP_NOT_GIVEN,   /* Consul does not know the user's token */
};

struct acl_step {
	enum acl_step_kind kind;
	int which; /* the policy or token, for ADD_POLICY, ASK_TOKEN and ADD_TOKEN */
};

struct acl_step acl_next(const struct acl_state *state);

/* --------------------------------------------------------------------------------------- requests */

/*
 * Sends a GET request, authenticated with `token`, or with the caller's token if `token` is NULL. Two cases succeed but
 * leave *ret_json unchanged: Consul does not know `token`, or `path` names a policy that does not exist.
 */
int acl_get(const struct acl_caller *caller, const char *path, const char *token, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Sends json in a PUT request, and frees it. It is not an error if the object already exists. `what` describes the
 * request in error messages, for example "create an ACL policy".
 */
int acl_put(const struct acl_caller *caller, const char *path, cJSON *json, const char *what, struct err *err)
	__attribute__((warn_unused_result));

/* *token and *secret are replaced if the token was revoked. */
struct acl_client {
	int which; /* ACL_CLIENT or ACL_DATAPLANE */
	char **token;
	cJSON **secret; /* The Secret that has the token. */
	bool is_new;    /* The token has just been generated. */
};

/*
 * Creates a token for clients and its policy, unless Consul already knows the token. Also
 * updates outdated policies. The errors are the same as for acl_setup.
 */
int acl_add_client(struct kube_client *client, const struct cluster_state *state, struct access *access,
		   const struct acl_client *added, const struct progress *progress, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
