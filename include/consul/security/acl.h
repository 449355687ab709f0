/*
 * consul/security/acl.h - bootstraps the ACLs of a cluster created by deploy, and creates the tokens that the servers
 * need.
 *
 * deploy creates these Secrets before the first server starts (consul/manifest/manifest.h):
 *   NAME-acl            agent.json       a server configuration file with the agent token and the recovery token:
 *                                        {"acl":{"tokens":{"agent":"UUID","agent_master":"UUID"}}}
 *                       agent-1.11.json  the same file with the key "agent_recovery", for Consul 1.11 and later
 *                       probe            the readiness probe's header, "X-Consul-Token: UUID"
 *   NAME-acl-bootstrap  token            the management token; no pod mounts this Secret
 *                       recovery         the recovery token, which is the same on every server
 * The UUIDs are generated before Consul knows them. Each token is then created in Consul with the UUID from the Secret,
 * so that no server has to restart. Before 1.15, Consul generates the management token itself. The plugin uses that
 * token to create the Secret's token, and then deletes the generated token. The Secret therefore does not change, and
 * its rendered manifest can be applied again.
 *
 * Consul rejects an unknown token under any default policy. With the policy "deny", only the leader is ready until
 * Consul knows the probe's token. ACLs are therefore set up as soon as there is a leader, without waiting for all
 * servers to be ready. While some servers still run without ACLs, a server with ACLs responds with "ACL not found" even
 * to requests without a token (tested on 1.8.7), because it asks the leader, which has ACLs disabled.
 *
 * Each server reads the recovery token from its configuration. The other tokens are replicated by Raft, so a server
 * that has had no leader since its restart, or has lost its data, responds to them with "ACL not found" (tested on
 * 1.8.7). On such a server, the recovery token grants agent:read, agent:write and node:read, but not operator:read. Its
 * configuration key is "agent_master" since 1.4, and "agent_recovery" since 1.11. Older servers fail to start with the
 * new key, and newer servers log a warning for the old key. If a cluster has no recovery token, the next deploy creates
 * it, and each server loads it at its next start.
 *
 * The servers use two policies, each with one token: kubectl-consul-probe (operator "read") and kubectl-consul-agent
 * (node_prefix "" write, service_prefix "" read). If one of the plugin's policies still has the rules of an earlier
 * release, it is updated to the current rules.
 *
 * Sources: Consul's api-docs acl, acl/policies, acl/tokens (SecretID on create since 1.5; BootstrapSecret since 1.15).
 * For agent_master: agent/config/deprecated.go, and "acl.tokens.agent_recovery" in the configuration reference. For the
 * file "acl-bootstrap-reset" in the leader's data directory: the documentation page "Reset the ACL system". On 1.8.7,
 * only the leader reads that file, and then deletes it.
 */
#ifndef CONSUL_ACL_H
#define CONSUL_ACL_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "consul/run/progress.h"
#include "kube/rest/client.h"
#include "util/err.h"

/*
 * Creates the ACL tokens and policies that are missing in the Secrets and in Consul. After an interruption, the next
 * run continues the setup. If Consul already knows the servers' tokens, no management token is needed, so users may
 * delete its Secret. The recovery token is created last, and a failure to create it does not fail the function. This
 * function blocks. On success, `access` contains the management token, unless the user passed a token or the Secret is
 * missing or may not be read.
 *
 * The management token is considered lost if ACLs are bootstrapped, but Consul does not know the Secret's token. If
 * *reset is true (deploy --reset-acls), the function then resets the ACL bootstrap as Consul documents, using exec on
 * the leader, and bootstraps again. Otherwise it fails with ERR_REFUSED, and the hint shows that command. If *reset is
 * true, the Secret must exist, and the management token is checked even if Consul knows the servers' tokens.
 *
 * The function sets *reset if Consul's response to the bootstrap request is lost, for example because the leader
 * changed. Consul might then have created a token that was never saved, so the next call must reset the bootstrap.
 * Before 1.15, Consul returns the management token only once, so a reset is also needed if the plugin is killed before
 * it saves the token.
 *
 * A token whose secret was revoked is never created again. It is replaced in its Secret instead
 * (consul/security/retired_secrets.h).
 *
 * The Lease in `progress` is checked before each write, with one exception: a management token that Consul has just
 * generated is always saved, because Consul does not return it again.
 *
 * Errors:
 *  - ERR_UNAVAILABLE: no server responds, there is no leader, or some servers still run without ACLs. Try again later.
 *  - ERR_FORBIDDEN: RBAC denies access to the Secrets or to pods/portforward, or the user's token is unknown or has
 *    insufficient permissions.
 *  - ERR_NOT_FOUND or ERR_INVALID: a Secret is missing or invalid.
 */
int acl_setup(struct kube_client *client, const struct cluster_state *state, struct access *access, bool *reset,
	      const struct progress *progress, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Calls acl_setup with *reset set to true, which allows it to reset the ACL bootstrap if Consul does not know the
 * management token. Use this after data has been restored from a snapshot.
 */
int acl_restore(struct kube_client *client, const struct cluster_state *state, struct access *access,
		const struct progress *progress, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Adds or updates agent-1.11.json in secret/NAME-acl, so that a pod template can use that file. If the Secret cannot be
 * read or changed, the servers use the older file. This function blocks, and fails only if it is interrupted.
 */
int acl_add_agent_file(struct kube_client *client, const char *namespace_name, const char *set_name,
                       int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* -------------------------------------------------------------------------------------- scheduled snapshots */

/*
 * These functions manage the ACL token that scheduled snapshots use (consul/manifest/cronjob.h).
 *
 * Like the servers' own tokens, this token is stored in the Secret NAME-snapshot before Consul knows it. Its policy,
 * kubectl-consul-snapshot, has the rule acl = "write", which Consul requires because a snapshot contains all tokens.
 * The rule operator = "read" allows a job to find the leader.
 * Source: Consul's api-docs snapshot; agent/consul/snapshot_endpoint.go.
 */

/*
 * Creates in Consul the token that is stored in secret/NAME-snapshot, unless Consul already knows it. Also updates the
 * policy if it has the rules of an earlier release. Does nothing if that Secret does not exist, because there is then
 * no schedule. `access` must contain a management token. `leader` can be any responding server. This function blocks.
 */
int snapshot_token_add(struct kube_client *client, const struct cluster_state *state, const struct server *leader,
		       const struct access *access, const struct lease_check *lease, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Deletes from Consul the token that is stored in secret/NAME-snapshot, if Consul knows it. The Secret is not changed.
 */
int snapshot_token_remove(struct kube_client *client, const struct cluster_state *state, const struct server *leader,
			  const struct access *access, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
