/*
 * acl_setup.h - what acl*.c share.
 *
 *     acl.c             carries the steps out, until the servers have their tokens
 *     acl_next.c        which step is next; what Secrets and Consul's answers say. Pure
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

/* ------------------------------------------------------------------------------- Consul's answers */

enum acl_response {
	ACL_RESPONSE_FINE,
	ACL_RESPONSE_UNKNOWN_TOKEN, /* 403 "ACL not found" */
	ACL_RESPONSE_DENIED,        /* 403 "Permission denied" */
	ACL_RESPONSE_OFF,           /* 401 "ACL support disabled": this server runs without ACLs */
	ACL_RESPONSE_NOT_YET,       /* no leader, or some servers still run without ACLs ("legacy mode") */
	ACL_RESPONSE_TAKEN,         /* the token or policy exists already */
	ACL_RESPONSE_BOOTSTRAPPED,  /* already; a reset needs the index in the answer */
	ACL_RESPONSE_TOO_OLD,       /* 404: no such API, a Consul before 1.4 */
	ACL_RESPONSE_OTHER,
};

/* Sets *ret_reset_index for BOOTSTRAPPED only. */
enum acl_response acl_read(long http_status, const char *text, int64_t *ret_reset_index);

/* The management token in the answer to bootstrapping, freed by free_secret, and its path in the API: new strings. */
int acl_decode_bootstrap(const char *text, size_t length, char **ret_token, char **ret_path, struct err *err)
    __attribute__((warn_unused_result));

/* -------------------------------------------------------------------- the tokens that servers need */

enum { ACL_PROBE, ACL_AGENT, ACL_TOKENS, ACL_CLIENT = ACL_TOKENS, ACL_DATAPLANE, ACL_POLICIES };

/* Name of the policy, and the description of its token. */
const char *acl_policy_name(int which);

/* Which of the policies are in the answer to /v1/acl/policies. */
int acl_decode_policies(const char *text, size_t length, bool has[ACL_TOKENS], struct err *err)
    __attribute__((warn_unused_result));

/* Whether earlier releases gave this policy other rules. */
bool acl_policy_has_changed(int which);

/*
 * The body and path of the request that gives today's rules to the policy in text, as Consul has it; new strings. NULL: it
 * does not have the rules of an earlier release. So what a user has edited stays.
 */
char *acl_policy_update(int which, const char *text, size_t length, char **ret_path) __attribute__((warn_unused_result));

/* Bodies of requests; new strings, those of tokens freed by free_secret. */
char *acl_policy_body(int which) __attribute__((warn_unused_result));
char *acl_token_body(int which, const char *secret) __attribute__((warn_unused_result));
char *acl_management_body(const char *secret) __attribute__((warn_unused_result));

/* The tokens in "agent.json" and "probe" of Secret NAME-acl; freed by free_secret. ERR_INVALID does not quote them. */
int acl_decode_agent(const char *text, char **ret_token, struct err *err) __attribute__((warn_unused_result));
int acl_decode_probe(const char *text, char **ret_token, struct err *err) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------- what is next */

enum acl_known { ACL_NOT_ASKED, ACL_YES, ACL_NO };

struct acl_state {
	bool given;               /* the user gave a management token: do not bootstrap */
	bool missing;             /* its Secret does not exist, or may not be read */
	bool may_reset;
	bool revives;             /* the token in the Secret is to stay, also if Consul chooses another */
	enum acl_known management; /* Consul knows the management token */
	bool bootstrapped;        /* Consul bootstraps only once, unless it is reset */
	bool unkept;              /* the management token must still be written to its Secret */
	bool policies_asked;
	bool policy[ACL_TOKENS];
	enum acl_known token[ACL_TOKENS];
};

enum acl_step_kind {
	ACL_STEP_ASK_MANAGEMENT,
	ACL_STEP_BOOTSTRAP,
	ACL_STEP_RESET,
	ACL_STEP_RECREATE_TOKEN, /* create the Secret's token with the one that Consul chose, and delete that */
	ACL_STEP_STORE, /* write the management token to its Secret, before any other step can fail */
	ACL_STEP_ASK_POLICIES,
	ACL_STEP_ADD_POLICY,
	ACL_STEP_ASK_TOKEN,
	ACL_STEP_ADD_TOKEN,
	ACL_STEP_DONE,
	/* errors: */
	ACL_STEP_MISSING,     /* a management token is needed, and there is none */
	ACL_STEP_LOST,        /* the management token is lost, and reset is not set */
	ACL_STEP_NOT_GIVEN,   /* Consul does not know the user's token */
};

struct acl_step {
	enum acl_step_kind kind;
	int which; /* of ADD_POLICY, ASK_TOKEN, ADD_TOKEN */
};

struct acl_step acl_next(const struct acl_state *state);

/* ------------------------------------------------------------------------------------------ doing */

/* Asks with token, unless that is NULL. *ret_json stays NULL if Consul does not know that token, or that policy. */
int acl_get(const struct acl_caller *caller, const char *path, const char *token, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/* Takes json. An object that exists already is no failure. what is for errors: "create an ACL policy". */
int acl_put(const struct acl_caller *caller, const char *path, cJSON *json, const char *what, struct err *err)
	__attribute__((warn_unused_result));

/* Lets the caller's server, which must be the leader, bootstrap once more. index: of acl_read. */
int acl_write_reset_file(const struct acl_caller *caller, int64_t index, struct err *err) __attribute__((warn_unused_result));

/*
 * Creates this token of clients (ACL_CLIENT, ACL_DATAPLANE) with its policy, unless Consul knows it, and updates the
 * policies. Errors as for acl_setup.
 */
int acl_add_client(struct kube_client *client, const struct cluster_state *state, struct access *access, int which,
		   const char *token, const struct progress *progress, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
