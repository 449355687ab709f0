/*
 * consul/health/evidence/acl_denial.h - why Consul's ACLs refused what `health` asked, and what it needs, from all servers together.
 *
 * Sources: Consul's api-docs, "ACL Required": agent/members node:read (without it the list is empty, with status 200),
 * agent/self agent:read, operator/raft operator:read.
 */
#ifndef CONSUL_HEALTH_ACL_DENIAL_H
#define CONSUL_HEALTH_ACL_DENIAL_H

#include <stdbool.h>

#include "consul/health/diagnosis.h"

/* All servers that refuse do not know the token at all. */
bool acl_denial_is_unknown_token(const struct diagnosis *diagnosis);

/* There is no leader, and the servers that refuse do not know the token: without a leader since their start they know none. */
bool acl_denial_lacks_leader(const struct diagnosis *diagnosis);

/* The servers answer, but refuse to report the leader: whether there is one is not known then. */
bool acl_denial_hides_leader(const struct diagnosis *diagnosis);

/* In one line: which token was used, and the rules that it lacks. New string. */
char *acl_denial_cause(const struct diagnosis *diagnosis);

#endif
