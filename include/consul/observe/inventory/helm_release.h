/*
 * consul/observe/inventory/helm_release.h - reads the last release that Helm deployed, from the Secret in which Helm
 * stores the release.
 *
 * RBAC: list on secrets. Without this permission, or with another Helm storage driver, the release remains unknown.
 *
 * Source: Helm's pkg/storage/driver (secrets.go, util.go). The key "release" contains JSON that is compressed with gzip
 * and encoded in base64.
 */
#ifndef CONSUL_OBSERVE_HELM_RELEASE_H
#define CONSUL_OBSERVE_HELM_RELEASE_H

#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

/*
 * Adds the information from the Helm release, if there is one, to state->owner. Blocks for one request of up to a
 * megabyte, and for a second request if the release must be looked up in Flux's namespace, until deadline_ms at the
 * latest. Fails only when interrupted.
 */
int helm_release_read(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* Decodes the content of a revision's Secret. *ret_release is new, and can contain the user's secrets. */
int helm_release_unpack(const cJSON *secret, cJSON **ret_release, struct err *err) __attribute__((warn_unused_result));

/*
 * Adds the information from the release's Secret to owner. The release may contain the user's secrets, so only a few
 * facts are kept, such as the chart version and the StatefulSet's replicas and updateStrategy. Sends no requests.
 */
int helm_release_decode(const cJSON *secret, const char *set_name, struct owner *owner, struct err *err)
    __attribute__((warn_unused_result));

#endif
