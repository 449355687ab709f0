/*
 * consul/security/acl_lists.h - reads all ACL objects of a cluster, and the tokens in its Secrets. The functions block,
 * and the number of their requests does not depend on the number of tokens.
 */
#ifndef CONSUL_SECURITY_ACL_LISTS_H
#define CONSUL_SECURITY_ACL_LISTS_H

#include "consul/model/tokens/acl_set.h"
#include "consul/security/acl_token.h"

struct acl_lists {
	bool are_enabled; /* If false, the set is empty. */
	struct acl_set set; /* Sorted. */
	int64_t read_at;    /* By the server's clock, or 0 if it is unknown. */
};

/* Replaces *ret with the tokens, policies, roles, auth methods and binding rules, using one tunnel. */
int acl_lists_read(const struct acl_caller *caller, struct acl_lists *ret, struct err *err)
	__attribute__((warn_unused_result));
void acl_lists_release(struct acl_lists *lists);

/*
 * Adds the tokens in the Secrets of the servers, the agents, the snapshot jobs and the inventory's clients to
 * ret_secrets, and sorts them. Adds a gap for each Secret that the user may not read.
 */
int acl_lists_read_held(const struct acl_caller *caller, const struct cluster_state *state, struct strv *ret_secrets,
			struct gaps *gaps, struct err *err) __attribute__((warn_unused_result));

#endif
