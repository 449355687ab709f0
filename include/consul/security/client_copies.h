/*
 * consul/security/client_copies.h - updates the copies of the CA in the Secrets that `client app` and `client
 * prometheus` have written, in all namespaces.
 *
 * Optional RBAC permissions: list on Secrets in all namespaces, and patch on the Secrets with a copy.
 */
#ifndef CONSUL_SECURITY_CLIENT_COPIES_H
#define CONSUL_SECURITY_CLIENT_COPIES_H

#include "consul/run/progress.h"

/*
 * Writes bundle to each Secret that has a copy of the CA. A copy that the user has edited also keeps its existing
 * certificates. If a Secret cannot be changed, for example because permission is denied, a warning is reported to
 * progress. However, a conflict or a transient error fails the function. This function blocks.
 */
int client_copies_publish(struct kube_client *client, const struct cluster_state *state, const char *bundle,
			  const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

/*
 * Writes bundle to one Secret in the same way, but fails if it cannot. Sends no request if the Secret has no CA, or
 * already has this bundle.
 */
int client_copies_publish_one(struct kube_client *client, const cJSON *secret, const char *bundle,
			      const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

/*
 * Writes bundle to the ConfigMap NAME-ca. If the ConfigMap is missing, unreadable or another tool's, reports that to
 * progress, and sets *ret_is_skipped. This function blocks.
 */
int client_copies_publish_config_map(struct kube_client *client, const struct cluster_state *state, const char *bundle,
				     const struct progress *progress, bool *ret_is_skipped, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Records on the ConfigMap NAME-ca that clients have had a CA with a new key since changed_at, so that `health` can find
 * processes that started earlier and may still use the previous CA. A missing permission is only a warning, which is
 * reported through `progress`. This function blocks.
 */
int client_copies_record_change(struct kube_client *client, const struct cluster_state *state, const char *new_ca,
				int64_t changed_at, const struct progress *progress, struct err *err)
	__attribute__((warn_unused_result));

#endif
