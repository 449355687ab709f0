/*
 * consul/security/acl_edits.h - writes or deletes any number of tokens and policies, using at most three tunnels.
 * The functions block, and need a management token. Source: Consul's api-docs acl/policies and acl/tokens.
 */
#ifndef CONSUL_SECURITY_ACL_EDITS_H
#define CONSUL_SECURITY_ACL_EDITS_H

#include "consul/model/tokens/links.h"
#include "consul/security/acl_token.h"

/*
 * Creates the plugin's policies that are missing, and writes the tokens. An existing token is addressed by its accessor ID
 * and sent without its secret, so a token that was revoked in the meantime is not created again.
 *
 * One request writes all links of a token, because one policy can limit another. An edit gets an error if Consul refuses
 * it, or if a policy of the plugin has been edited. The function itself fails if Consul cannot be asked.
 */
int acl_edits_write(const struct acl_caller *caller, struct token_edit *const *edits, size_t count, struct err *err)
	__attribute__((warn_unused_result));

/* Replaces each policy in the array, which is identified by its ID. */
int acl_edits_replace_policies(const struct acl_caller *caller, const cJSON *policies, struct err *err)
	__attribute__((warn_unused_result));

/* Works like acl_token_delete for each accessor ID. */
int acl_edits_delete(const struct acl_caller *caller, const struct strv *accessors, struct err *err)
	__attribute__((warn_unused_result));

#endif
