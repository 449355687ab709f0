/*
 * consul/security/acl_additions.h - attaches policies to many tokens, using three tunnels for any number of tokens.
 * Blocks, and needs a management token. Source: Consul's api-docs acl/policies and acl/tokens.
 */
#ifndef CONSUL_SECURITY_ACL_ADDITIONS_H
#define CONSUL_SECURITY_ACL_ADDITIONS_H

#include "consul/model/tokens/plan.h"
#include "consul/security/acl_token.h"

/*
 * Creates the plugin's policies that are missing, and attaches each addition's policies to its token. A token gets all of
 * them or none, because one policy can limit another. An addition gets an error if a policy of the user is missing, or if
 * a policy of the plugin has been edited. The function itself fails if Consul cannot be asked.
 */
int acl_additions_write(const struct acl_caller *caller, struct token_addition *additions, size_t count, struct err *err)
	__attribute__((warn_unused_result));

#endif
