/*
 * consul/security/owner_token.h - recreates the management token of ACLs that another tool has set up, such as a Helm
 * chart, so that a snapshot can be restored. The functions block. Source: Consul's api-docs acl.
 */
#ifndef CONSUL_SECURITY_OWNER_TOKEN_H
#define CONSUL_SECURITY_OWNER_TOKEN_H

#include "consul/model/tokens/acl_set.h"
#include "consul/security/acl_token.h"

/*
 * Sets *ret_secret to a management token from the snapshot that Consul currently accepts, or to NULL if there is none.
 * Only a few tokens are tried. The string belongs to `saved`.
 */
int owner_token_find_working(const struct acl_caller *caller, const struct acl_set *saved, const char **ret_secret,
			     struct err *err) __attribute__((warn_unused_result));

/*
 * Creates a management token in Consul that has the same secret as the caller's token. The request is authorized with a
 * management token from the snapshot, which works if another tool has restored that snapshot.
 *
 * If no such token works, the function bootstraps the ACLs, but never resets the bootstrap. That works for a Helm
 * release that was installed again on new volumes: `helm uninstall` leaves the token's Secret, and the chart's ACL job
 * does not bootstrap while that Secret exists (consul-k8s, server-acl-init/servers.go).
 */
int owner_token_revive(const struct acl_caller *caller, const struct acl_set *saved, struct err *err)
	__attribute__((warn_unused_result));

#endif
