/*
 * consul/security/snapshot_token.h - the ACL token with which scheduled snapshots are saved (consul/manifest/cronjob.h).
 *
 * It is in the Secret NAME-snapshot before Consul knows it, like the servers' own tokens (consul/security/acl.h). Its policy
 * kubectl-consul-snapshot has the one rule that Consul wants for a snapshot, acl = "write": a snapshot has all tokens.
 * Source: Consul's api-docs snapshot; agent/consul/snapshot_endpoint.go.
 */
#ifndef CONSUL_SNAPSHOT_TOKEN_H
#define CONSUL_SNAPSHOT_TOKEN_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "consul/run/progress.h"
#include "kube/rest/client.h"
#include "util/err.h"

/*
 * Creates the token of secret/NAME-snapshot in Consul, unless Consul knows it. Without that Secret there is no schedule, and
 * nothing to do. Needs a management token in access. leader: any server that answers. Blocks.
 */
int snapshot_token_add(struct kube_client *client, const struct cluster_state *state, const struct server *leader,
		       const struct access *access, const struct lease_check *lease, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* Deletes it in Consul, if Consul knows it. */
int snapshot_token_remove(struct kube_client *client, const struct cluster_state *state, const struct server *leader,
			  const struct access *access, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
