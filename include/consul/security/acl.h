/*
 * consul/security/acl.h - ACLs of a cluster that deploy created: bootstraps them, and creates the tokens that the
 * servers need.
 *
 * deploy creates these Secrets before the first server starts (consul/manifest/manifest.h):
 *   NAME-acl            agent.json  {"acl":{"tokens":{"agent":"UUID","agent_master":"R"}}}, a file of the servers' configuration
 *                       agent-1.11.json  the same with "agent_recovery", for servers from 1.11 on (consul/manifest/manifest.h)
 *                       probe       "X-Consul-Token: P", the readiness probe's header
 *   NAME-acl-bootstrap  token       the management token; no pod mounts it
 *                       recovery    R, the recovery token of every server
 * The UUIDs exist before Consul knows them: a token is created in Consul with the UUID from the Secret, so that no
 * server restarts. Consul before 1.15 chooses the management token itself. That token is used to create the Secret's
 * token and is then deleted, so the Secret does not change and its rendered file can be applied again.
 *
 * Consul refuses an unknown token under any default policy: with "deny" only the leader is ready until Consul knows P.
 * So ACLs are set up as soon as there is a leader, not when all servers are ready. While some servers still run without
 * ACLs, a server with ACLs answers "ACL not found" even without a token (tried on 1.8.7): it asks the leader, which has
 * no ACLs.
 *
 * Each server knows R from its configuration. The other tokens are replicated by raft: a server that has had no leader
 * since its restart, or has lost its data, answers "ACL not found" to them (tried on 1.8.7). R allows agent:read,
 * agent:write and node:read there, but not operator:read. The key is "agent_master" from 1.4 on, and "agent_recovery"
 * from 1.11 on: older servers do not start with the new name, newer ones log a warning for the old one. If a cluster
 * has no R, the next deploy creates it; servers know it after their next start.
 *
 * Two policies, each with one token: kubectl-consul-probe (operator "read") and kubectl-consul-agent (node_prefix ""
 * write, service_prefix "" read). One of our policies that has the rules of an earlier release gets today's.
 *
 * Sources: Consul's api-docs acl, acl/policies, acl/tokens (SecretID on create from 1.5; BootstrapSecret from 1.15);
 * agent_master: agent/config/deprecated.go, "acl.tokens.agent_recovery" in the docs of the configuration;
 * "acl-bootstrap-reset" in the data directory of the leader (docs, "Reset the ACL system"): on 1.8.7 only the leader
 * reads it, and deletes it.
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
 * Creates what is missing in the Secrets and in Consul. After an interruption the next run continues. If Consul knows
 * the servers' tokens, nothing is missing, and no management token is needed: its Secret may be deleted. The recovery
 * token comes last; a failure there does not fail the function.
 *
 * If the management token is lost (ACLs are bootstrapped, but Consul does not know the Secret's token), reset (deploy
 * --reset-acls) resets the bootstrapping as Consul documents it, by exec on the leader, and bootstraps again; without
 * reset it is ERR_REFUSED with that command. With reset the Secret must exist, and the management token is checked even
 * if Consul knows the servers' tokens. If Consul's answer to bootstrapping is lost, for example because the leader changes,
 * *reset is set: Consul may have created a token that is lost, and the next call resets it.
 *
 * The Lease of progress is checked before each write but one: a management token that Consul has just chosen is saved in
 * any case, because Consul returns it only once.
 *
 * ERR_UNAVAILABLE: no server answers, there is no leader, or some servers still run without ACLs: try again later.
 * ERR_FORBIDDEN: RBAC on the Secrets or pods/portforward, or the user's token is unknown or lacks permissions.
 * ERR_NOT_FOUND, ERR_INVALID: the Secrets. Consul before 1.15 returns the management token only once: if this program
 * is killed before it writes the token, a reset is needed. Blocks. Afterwards access has the management token, unless
 * the user gave one or its Secret does not exist.
 */
int acl_setup(struct kube_client *client, const struct cluster_state *state, struct access *access, bool *reset,
	      const struct progress *progress, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* As acl_setup with reset, for data that came from a snapshot. */
int acl_restore(struct kube_client *client, const struct cluster_state *state, struct access *access,
		const struct progress *progress, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Adds agent-1.11.json to secret/NAME-acl, or updates it, so that a pod template can use it. If the Secret cannot be
 * read or changed, servers use the older file. Fails only when interrupted. Blocks.
 */
int acl_add_agent_file(struct kube_client *client, const char *namespace_name, const char *set_name,
                       int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* -------------------------------------------------------------------------------------- scheduled snapshots */

/*
 * The ACL token with which scheduled snapshots are saved (consul/manifest/cronjob.h).
 *
 * It is in the Secret NAME-snapshot before Consul knows it, like the servers' own tokens. Its policy
 * kubectl-consul-snapshot has the rule that Consul wants for a snapshot, acl = "write": a snapshot has all tokens. With
 * operator = "read" a job finds the leader.
 * Source: Consul's api-docs snapshot; agent/consul/snapshot_endpoint.go.
 */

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
