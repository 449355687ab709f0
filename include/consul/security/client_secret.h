/*
 * consul/security/client_secret.h - the Secret of an application or of Prometheus, in its namespace, and its ACL token.
 *
 * The Secret has the marks of consul/model/tls/client_copy.h; one without them is not touched: ERR_REFUSED. Tokens are found by
 * their description, so also after the Secret was deleted. Both functions block, and report each change to progress.
 * RBAC there: get, create, patch and delete on secrets.
 */
#ifndef CONSUL_SECURITY_CLIENT_SECRET_H
#define CONSUL_SECURITY_CLIENT_SECRET_H

#include "consul/security/acl_token.h"

/* Borrowed. */
struct client_secret {
	const struct acl_caller *caller; /* of the leader */
	const struct cluster_state *state;
	const struct progress *progress;
	const char *kind;        /* "app" */
	const char *namespace_name;
	const char *name;
	const char *token_key;
	struct acl_grant grant; /* its service, if any, is the name of the client */
	const struct acl_grant *policies; /* that the token gets beside it; those without rules must exist */
	size_t policy_count;
	bool uses_agent; /* for CLIENT_ANNOTATION_THROUGH */
	bool has_token; /* ACLs are on */
	bool dry_run;
};

/*
 * Writes the keys of texts, an object of strings, and the token. A token that Consul does not know as this client's is
 * replaced, and never created again: it may have been revoked. *ret_changed: a Secret that existed has other content now.
 * *ret_token is freed by free_secret, and stays NULL in a dry run.
 */
int client_secret_write(const struct client_secret *secret, const cJSON *texts, bool *ret_changed, char **ret_token,
			struct err *err) __attribute__((warn_unused_result));

/* Deletes all tokens of this client, and then the Secret. */
int client_secret_remove(const struct client_secret *secret, struct err *err) __attribute__((warn_unused_result));

/* The authority of the servers' HTTPS; a new string. RBAC: get on the Secret NAME-tls of `deploy`; for other clusters pods/exec. */
int client_read_authority(const struct acl_caller *caller, const struct cluster_state *state, char **ret_pem, struct err *err)
	__attribute__((warn_unused_result));

#endif
