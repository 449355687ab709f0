/*
 * consul/security/client_tokens.h - keeps the tokens of clients working through a restore: those in the Secrets of
 * the inventory (OBSERVE_HOLDERS), and in NAME-agent, NAME-dataplane and NAME-snapshot; the tokens of machines; and the policy of
 * `client dns`.
 *
 * Only a token that this program has made, and that works before the restore, is written again, with the same secret and
 * rights. A Secret alone proves nothing: any user may have written it, or its token may have been revoked. Functions block.
 */
#ifndef CONSUL_SECURITY_CLIENT_TOKENS_H
#define CONSUL_SECURITY_CLIENT_TOKENS_H

#include "consul/security/acl_token.h"

struct client_token {
	char *place;   /* "secret/consul-app-web in namespace shop" */
	char *command; /* that gives it a new token */
	char *namespace_name, *name; /* of the Secret; NULL for DNS */
	char *secret;
	cJSON *json;   /* secret; as Consul had it; NULL: it is not to be written again */
	bool needs_reissue; /* set by client_tokens_repair if the token may not work */
};

struct client_tokens {
	struct client_token *items;
	size_t count;
	cJSON *policies;       /* that they have, by name */
	struct strv unchecked; /* a sentence for each thing that could not be read */
};

/* Before the restore. Fails only when interrupted. */
int client_tokens_read(const struct acl_caller *caller, const struct cluster_state *state, struct client_tokens *ret_tokens,
		       struct err *err) __attribute__((warn_unused_result));

/*
 * After it. A policy that the snapshot has keeps the snapshot's rules. Each token that does not work afterwards is a warning to
 * progress: this fails only when interrupted, or if the Lease is lost.
 */
int client_tokens_repair(const struct acl_caller *caller, struct client_tokens *tokens, const struct progress *progress,
			 struct err *err) __attribute__((warn_unused_result));

void client_tokens_release(struct client_tokens *tokens);

#endif
