/*
 * consul/security/client_agents.h - keeps the running agents of `client agent` connected without a restart, which would end
 * the sessions of their applications.
 *
 * RBAC: list on pods, pods/exec, get on the Secret NAME-agent; optional: patch on pods.
 */
#ifndef CONSUL_SECURITY_CLIENT_AGENTS_H
#define CONSUL_SECURITY_CLIENT_AGENTS_H

#include "consul/run/progress.h"

/*
 * Waits until each agent's files have the authorities of bundle and the certificate of that Secret, and sends it SIGHUP. That
 * takes at most three minutes. Agents that were not reached are a warning to progress: this fails only when it is interrupted,
 * or the Lease is lost.
 */
int client_agents_reload(struct kube_client *client, const struct cluster_state *state, const char *bundle,
			 const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

/*
 * After all servers have left: makes them join the agents that they do not list. An agent uses retry_join only at its
 * start, and a server that has left forgets all members. Warns and fails in the same way.
 */
int client_agents_join(struct consul_cluster *cluster, const struct progress *progress, struct err *err)
	__attribute__((warn_unused_result));

#endif
