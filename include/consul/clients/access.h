/* consul/clients/access.h - gives a client its permissions, and revokes them. The functions block. */
#ifndef CONSUL_CLIENTS_ACCESS_H
#define CONSUL_CLIENTS_ACCESS_H

#include "consul/model/tokens/grants.h"
#include "consul/clients/list.h"

/*
 * Creates or updates the client of `client app` or `client token`, and records its options. `texts`, ret_changed and
 * ret_token are as for client_secret_write. ret_grants receives all options, and must be released even after a failure.
 *
 * `given` is added to the earlier options. Those come from the client's token, so that a policy that the user has
 * detached stays detached, or from the record if the token is lost. The exception is a lost or expired token of `client
 * token`: if `given` has any permission, it replaces the earlier ones, because temporary access must not accumulate.
 */
int client_access_give(const struct client_secret *client, const struct grants *given, const cJSON *texts,
		       struct grants *ret_grants, bool *ret_changed, char **ret_token, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Deletes the client's tokens, Secret and record. If any_namespace is true, the client may be in any namespace, and the
 * function fails with ERR_REFUSED if there are several. Scripts repeat the removal of a client that has a Secret, so
 * its absence is only a warning.
 */
int client_access_revoke(const struct client_secret *client, bool any_namespace, struct err *err)
	__attribute__((warn_unused_result));

#endif
