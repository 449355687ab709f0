/*
 * consul/health/evidence/acl_denial.h - determines, from the responses of all servers, why Consul's ACLs denied the
 * queries of `health`, and which permissions the token needs.
 *
 * The permissions come from "ACL Required" in Consul's API documentation. agent/members needs node:read, and returns an
 * empty list with status 200 without it. agent/self needs agent:read, and operator/raft needs operator:read.
 */
#ifndef CONSUL_HEALTH_ACL_DENIAL_H
#define CONSUL_HEALTH_ACL_DENIAL_H

#include <stdbool.h>

#include "consul/health/diagnosis.h"

/* Returns whether at least one server denied a query, and none of the denying servers recognizes the token. */
bool acl_denial_is_unknown_token(const struct diagnosis *diagnosis);

/*
 * Returns whether there is no leader, and the servers that denied a query do not recognize the token. The missing
 * leader may then be the reason for the denial, because a server that has had no leader since it started recognizes no
 * token.
 */
bool acl_denial_lacks_leader(const struct diagnosis *diagnosis);

/*
 * Returns whether the servers respond but deny the queries that report the leader, so that it is unknown whether there
 * is a leader.
 */
bool acl_denial_hides_leader(const struct diagnosis *diagnosis);

/*
 * Returns whether the denials are a fault of the servers, because they reject their own management token or disagree
 * about a token. Any other denial means only that the user lacks a permission.
 */
bool acl_denial_is_fault(const struct diagnosis *diagnosis);

/* Returns whether a missing permission, in Consul or Kubernetes, is the only reason why the server did not respond. */
bool acl_denial_explains_silence(const struct diagnosis *diagnosis, const struct server_info *info);

/* Returns one line that states which token was used, and which rules it is missing. The caller frees the string. */
char *acl_denial_cause(const struct diagnosis *diagnosis);

/* Returns the cure for the cause that acl_denial_cause describes. */
enum cure_id acl_denial_cure(const struct diagnosis *diagnosis);

/* Returns whether the leader runs without ACLs. The servers that have ACLs then know no token at all. */
bool acl_denial_is_half_enabled(const struct diagnosis *diagnosis);

/* Returns whether the leader accepts a token that another server does not recognize. */
bool acl_denial_is_local(const struct diagnosis *diagnosis);

/*
 * Compares the age of a token that Consul does not recognize with the age of the data. `event`, such as "secret/a was
 * written", happened at the time `at`, which is 0 if unknown, and the token is not newer than that. If the data was
 * restored or its storage was created afterward, adds that as evidence, and returns a static clause that explains the denial.
 * Otherwise returns NULL.
 */
const char *acl_denial_compare_ages(const struct diagnosis *diagnosis, const char *event, int64_t at, struct finding *finding);

#endif
