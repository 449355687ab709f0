/*
 * consul/observe/inventory/token_holders.h - checks whether Consul recognizes the ACL tokens of the clients in the
 * inventory.
 *
 * The functions block. They need the RBAC permissions in consul/agent/http.h, and get on the Secrets NAME-agent and
 * NAME-dataplane and on the ConfigMap NAME-clients. They also need the ACL permission acl:read.
 */
#ifndef CONSUL_OBSERVE_TOKEN_HOLDERS_H
#define CONSUL_OBSERVE_TOKEN_HOLDERS_H

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

/* Returns the token in a Secret that `client` or `snapshot schedule` wrote, or NULL. The caller frees it with free_secret. */
char *token_holders_secret_token(const cJSON *secret) __attribute__((warn_unused_result));

/*
 * Checks the clients' ACL tokens, and stores the results in state->diagnostics.tokens. Call inventory_read_holders
 * first. Sends no request if ACLs are disabled. Fails only when it is interrupted.
 */
int token_holders_read(struct kube_client *client, const struct access *access, struct cluster_state *state,
		       int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Reads the anonymous token, or why it cannot be read, into state->diagnostics.tokens. Fails only when interrupted. */
int token_holders_read_anonymous(struct kube_client *client, const struct access *access, struct cluster_state *state,
				 int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
