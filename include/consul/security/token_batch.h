/*
 * consul/security/token_batch.h - lists, writes and deletes any number of ACL tokens through one tunnel each.
 *
 * The functions block, need a token with acl = "write", and fail as those of consul/security/acl_token.h do.
 */
#ifndef CONSUL_SECURITY_TOKEN_BATCH_H
#define CONSUL_SECURITY_TOKEN_BATCH_H

#include "consul/security/acl_token.h"

/*
 * Returns a new array of the tokens with their SecretID, except for logins and the anonymous token. Before Consul 1.10,
 * the list has no secrets, so a second tunnel reads them. Free the array with json_free_secret.
 */
int token_batch_list(const struct acl_caller *caller, cJSON **ret_tokens, struct err *err) __attribute__((warn_unused_result));

/* Creates the tokens in the array that have a SecretID, unless they exist, and updates the others by their AccessorID. */
int token_batch_write(const struct acl_caller *caller, const cJSON *tokens, struct err *err) __attribute__((warn_unused_result));

#endif
