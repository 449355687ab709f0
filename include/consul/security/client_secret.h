/*
 * consul/security/client_secret.h - manages the Secret with the ACL token of an application, of Prometheus or of the
 * UI, in that client's namespace.
 *
 * The Secret is marked with the labels from consul/model/tls/client_copy.h. A Secret without these labels is never
 * changed. The functions block, and report each change to progress. Required RBAC permissions in the client's
 * namespace: get, create, patch and delete on Secrets.
 */
#ifndef CONSUL_SECURITY_CLIENT_SECRET_H
#define CONSUL_SECURITY_CLIENT_SECRET_H

#include "consul/security/acl_token.h"

/* All pointers in this struct are borrowed. */
struct client_secret {
	const struct acl_caller *caller; /* sends requests to the leader */
	const struct cluster_state *state;
	const struct progress *progress;
	const char *user;        /* who runs the command, for the record */
	const char *kind;        /* "app" */
	const char *namespace_name, *name; /* both are NULL for `client token`, which has no Secret and no service identity */
	const char *token_key;
	const char *format;     /* for CLIENT_ANNOTATION_FORMAT, or NULL */
	struct acl_grant grant; /* grant.service, if set, is the client's name */
	bool replaces_token;    /* a token that the user has written to the Secret is overwritten */
	int64_t lifetime_s; /* for a new token; 0 if it does not expire */
	bool uses_agent; /* the application connects through its node's client agent (CLIENT_ANNOTATION_THROUGH) */
	bool has_token; /* ACLs are enabled */
	bool dry_run;
};

/*
 * Writes `token` and the entries of `texts`, a JSON object of strings, to the Secret. `token` is NULL if
 * ACLs are disabled. An entry that the user has edited is left unchanged.
 * If the user has edited the CA, the function fails with ERR_CONFLICT instead. Fails with ERR_REFUSED if the Secret
 * is not this client's. Sets *ret_changed if the contents of an existing Secret have changed.
 */
int client_secret_write(const struct client_secret *secret, const cJSON *texts, const char *token, bool *ret_changed,
			struct err *err) __attribute__((warn_unused_result));

/* Deletes the Secret, unless it belongs to another client or cluster. */
int client_secret_remove(const struct client_secret *secret, struct err *err) __attribute__((warn_unused_result));

/*
 * Reads the CA for the servers' HTTPS API into *ret_pem, which the caller frees. For a cluster created by `deploy`,
 * this requires permission to get the servers' TLS Secret, which is usually NAME-tls. For other clusters, it requires
 * pods/exec.
 */
int client_read_authority(const struct acl_caller *caller, const struct cluster_state *state, char **ret_pem, struct err *err)
	__attribute__((warn_unused_result));

#endif
