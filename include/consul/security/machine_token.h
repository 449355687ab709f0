/*
 * consul/security/machine_token.h - the ACL token of a machine outside Kubernetes.
 *
 * The token has a node identity and a service identity with the machine's name. Kubernetes does not store it: the plugin
 * finds the token by its description, and reads the secret from Consul. The functions block, and need a token with
 * acl = "write". Source: Consul's api-docs acl/tokens; node identities exist from Consul 1.8.1.
 */
#ifndef CONSUL_SECURITY_MACHINE_TOKEN_H
#define CONSUL_SECURITY_MACHINE_TOKEN_H

#include "consul/security/acl_token.h"

/* Returns the secret of the machine's token, which free_secret frees. *ret_token stays NULL if the machine has no token. */
int machine_token_read(const struct acl_caller *caller, const char *name, char **ret_token, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Fail with ERR_REFUSED if the catalog has a node of this name, or if another node has an instance of a service that the
 * token could change. They see only what the caller's token may read.
 */
int machine_token_check_node(const struct acl_caller *caller, const char *name, struct err *err)
	__attribute__((warn_unused_result));
int machine_token_check_services(const struct acl_caller *caller, const char *name, struct err *err)
	__attribute__((warn_unused_result));

/* Creates the machine's token with this secret. */
int machine_token_create(const struct acl_caller *caller, const char *name, const char *datacenter, const char *token,
			 struct err *err) __attribute__((warn_unused_result));

/* Deletes all tokens of the machine, and returns their number. A dry run only counts them. */
int machine_token_revoke(const struct acl_caller *caller, const char *name, bool dry_run, size_t *ret_count, struct err *err)
	__attribute__((warn_unused_result));

#endif
