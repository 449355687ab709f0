/*
 * consul/security/client_agents.h - keeps the client agents created by `client agent` connected without restarting
 * them. A restart would invalidate the sessions of their applications.
 *
 * Required RBAC permissions: list on pods, pods/exec, and get on the Secret NAME-agent. Permission to patch pods and
 * that Secret is optional.
 */
#ifndef CONSUL_SECURITY_CLIENT_AGENTS_H
#define CONSUL_SECURITY_CLIENT_AGENTS_H

#include "consul/run/progress.h"

/*
 * Waits until each agent's mounted files contain the CAs in bundle and the certificate from the Secret NAME-agent, and
 * then sends SIGHUP to the agent. This takes at most three minutes. Agents that could not be reloaded are reported as a
 * warning to progress. Fails only if it is interrupted or the Lease is lost. If no agent is left, removes
 * AGENT_PREVIOUS_KEY from the Secret.
 */
int client_agents_reload(struct kube_client *client, const struct cluster_state *state, const char *bundle,
			 const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

/* Works like client_agents_reload, but only for the agents that may still use the certificate in AGENT_PREVIOUS_KEY. */
int client_agents_finish_reload(struct kube_client *client, const struct cluster_state *state, const char *bundle,
				const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

/*
 * Works like client_agents_reload, for the token in the Secret NAME-agent. Fails if a ready agent could not be reloaded,
 * because that agent would lose its access. An agent that is not ready is only reported.
 */
int client_agents_load_token(struct kube_client *client, const struct cluster_state *state, const char *token,
			     const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

#endif
