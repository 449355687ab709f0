/*
 * consul/observe/helm_release.h - what Helm has deployed last, from the Secret in which it keeps the release.
 *
 * RBAC: list on secrets. Without it, or with another storage driver, the release stays unknown.
 *
 * Source: Helm's pkg/storage/driver (secrets.go, util.go): the key "release" has JSON, compressed by gzip, in base64.
 */
#ifndef CONSUL_OBSERVE_HELM_RELEASE_H
#define CONSUL_OBSERVE_HELM_RELEASE_H

#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

/*
 * Adds to state->owner what the release says, if there is one. Blocks for one request of up to a megabyte, until deadline_ms
 * at most; fails only when interrupted.
 */
int helm_release_read(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* The same from the Secret. It may have the user's secrets: only the StatefulSet's spec is kept. Pure. */
int helm_release_decode(const cJSON *secret, const char *set_name, struct owner *owner, struct err *err)
    __attribute__((warn_unused_result));

#endif
