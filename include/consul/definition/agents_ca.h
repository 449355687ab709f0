/* consul/definition/agents_ca.h - finds the CA that signs the client agents' certificate. Pure. */
#ifndef CONSUL_DEFINITION_AGENTS_CA_H
#define CONSUL_DEFINITION_AGENTS_CA_H

#include "consul/definition/existing.h"
#include "consul/security/client_credentials.h"

/*
 * Stores the CA and the cluster's lifetime for certificates in `keys`. The CA is the user's own unless `own` is NULL,
 * and otherwise the CA in the Secret NAME-ca.
 * `keys` borrows from `own` and `existing`. Fails with ERR_REFUSED if the CA cannot sign the certificate.
 */
int deploy_find_agents_authority(struct command_target target, const struct key_pair *own,
				 const struct deploy_existing *existing, struct client_credentials_request *keys,
				 struct err *err) __attribute__((warn_unused_result));

#endif
