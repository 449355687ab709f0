/*
 * consul/security/retired_secrets.h - keeps a repair from creating a token whose secret was revoked
 * (consul/model/tokens/own_tokens.h), for example because an old manifest of its Secret was applied again.
 *
 * If the user may not get the ConfigMap NAME-clients, any secret may be revoked, so each one is replaced. The functions
 * block.
 */
#ifndef CONSUL_SECURITY_RETIRED_SECRETS_H
#define CONSUL_SECURITY_RETIRED_SECRETS_H

#include "consul/model/tokens/own_tokens.h"
#include "consul/security/acl_token.h"

/* The caller sets the members of the first group, and initializes the others to zero. */
struct retired_check {
	const struct cluster_state *state;
	const struct progress *progress;

	struct retired_secrets list;
	bool is_read, is_forbidden;
};

void retired_check_release(struct retired_check *check);

/* Reads the record, unless that was done. The record may not exist. */
int retired_check_read(struct retired_check *check, const struct acl_caller *caller, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Call this function before *token is created in Consul. If the token may be revoked, it writes a new one to *secret,
 * which was read earlier, and replaces both. Returns 1 in that case, and otherwise 0 or -1.
 */
int retired_check_avoid(struct retired_check *check, const struct acl_caller *caller, enum own_token kind, cJSON **secret,
			char **token, struct err *err) __attribute__((warn_unused_result));

#endif
