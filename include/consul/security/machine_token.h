/*
 * consul/security/machine_token.h - manages the ACL token of a machine outside Kubernetes.
 *
 * The token has a node identity and a service identity with the machine's name, and the policy kubectl-consul-machine,
 * which grants operator:read. Kubernetes does not store the token.
 *
 * The plugin reads the secret from Consul when it writes the files again. The functions block, and need a token with
 * acl = "write". Source: Consul's api-docs acl/tokens. Node identities are available since Consul 1.8.1.
 */
#ifndef CONSUL_SECURITY_MACHINE_TOKEN_H
#define CONSUL_SECURITY_MACHINE_TOKEN_H

#include "consul/security/acl_token.h"

/*
 * These functions check that `name` is available for a new machine, and otherwise fail with ERR_REFUSED.
 * machine_token_check_node fails if the catalog already has a node with this name. machine_token_check_services fails
 * if another node runs the service NAME or NAME-sidecar-proxy, because the machine's token could modify that service.
 * Both functions see only the nodes and services that the caller's token can read.
 */
int machine_token_check_node(const struct acl_caller *caller, const char *name, struct err *err)
	__attribute__((warn_unused_result));
int machine_token_check_services(const struct acl_caller *caller, const char *name, struct err *err)
	__attribute__((warn_unused_result));

/* Creates the machine's token with this accessor ID and secret. */
int machine_token_create(const struct acl_caller *caller, const char *name, const char *datacenter, const char *accessor,
			 const char *token, struct err *err) __attribute__((warn_unused_result));

/* Attaches the policy to a token that an earlier release created without it. A dry run only sets *ret_changed. */
int machine_token_update(const struct acl_caller *caller, const char *token, bool dry_run, bool *ret_changed, struct err *err)
	__attribute__((warn_unused_result));

#endif
