/*
 * consul/security/client_copies.h - updates the copies of the CA in the Secrets that `client app` and `client prometheus`
 * have written, in all namespaces.
 *
 * RBAC, optional: list on secrets in all namespaces, and patch on these Secrets.
 */
#ifndef CONSUL_SECURITY_CLIENT_COPIES_H
#define CONSUL_SECURITY_CLIENT_COPIES_H

#include "consul/run/progress.h"

/*
 * Writes bundle to each Secret that has a copy of the CA. A copy that the user has edited keeps all its certificates. If a
 * Secret may not be changed, a warning goes to progress. Blocks.
 */
int client_copies_publish(struct kube_client *client, const struct cluster_state *state, const char *bundle,
			  const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

/*
 * Records on the ConfigMap NAME-ca that clients get a CA with a new key now, so that `health` can find the processes that are
 * older. Keeps an existing record of the same CA. A missing permission is a warning to progress. Blocks.
 */
int client_copies_record_change(struct kube_client *client, const struct cluster_state *state, const char *new_ca,
				const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

#endif
