/*
 * consul/security/client_tokens.h - ensures that the ACL tokens of clients still work after a snapshot is restored.
 *
 * This covers the tokens in the inventory's Secrets (OBSERVE_HOLDERS) and in the Secrets NAME-agent, NAME-dataplane and
 * NAME-snapshot. It also covers the other tokens in the record, and the policy of `client dns`.
 *
 * A token is recreated in Consul only if the plugin created it and it worked before the restore. It gets the same
 * secret ID and permissions. Finding a token in a Secret is not enough, because any user might have written that
 * Secret, or the token might have been revoked. The functions block.
 */
#ifndef CONSUL_SECURITY_CLIENT_TOKENS_H
#define CONSUL_SECURITY_CLIENT_TOKENS_H

#include "consul/model/tokens/record.h"
#include "consul/security/acl_token.h"

struct client_token {
	char *place;   /* "secret/consul-app-web in namespace shop" */
	char *command; /* the command that issues a new token for this client */
	char *namespace_name, *name; /* the Secret's namespace and name; NULL if there is no Secret, as for DNS */
	char *secret;
	cJSON *json;   /* the token's JSON, including its secret; NULL if the plugin must not restore the token */
	bool needs_reissue; /* set by client_tokens_repair if the token may not work */
};

struct client_tokens {
	struct client_token *items;
	size_t count;
	cJSON *policies;       /* the policies of these tokens, by name */
	struct strv unchecked; /* one message for each item that could not be read */
};

/* Reads the clients' tokens before the restore. Fails only if it is interrupted. */
int client_tokens_read(const struct acl_caller *caller, const struct cluster_state *state, const struct token_record *record,
		       struct client_tokens *ret_tokens, struct err *err) __attribute__((warn_unused_result));

/*
 * Writes the tokens back after the restore. A policy that exists in the snapshot keeps the snapshot's rules. Each token
 * that does not work afterward is reported as a warning to progress. Fails only if it is interrupted or the Lease is
 * lost.
 */
int client_tokens_repair(const struct acl_caller *caller, struct client_tokens *tokens, const struct progress *progress,
			 struct err *err) __attribute__((warn_unused_result));

void client_tokens_release(struct client_tokens *tokens);

#endif
