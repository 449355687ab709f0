/*
 * consul/security/acl_lookup.h - reads any number of ACL policies or tokens through one tunnel.
 *
 * The functions block, and fail as those of consul/security/acl_token.h do. Without items, they open no tunnel.
 */
#ifndef CONSUL_SECURITY_ACL_LOOKUP_H
#define CONSUL_SECURITY_ACL_LOOKUP_H

#include "consul/model/tokens/record.h"
#include "consul/security/acl_token.h"

/*
 * Adds the policies with these names to the record, for token_record_policy. Consul's list of policies has no rules, so
 * each policy costs one request. Repeated names, and policies that the record already has, cost nothing.
 */
int acl_lookup_policies(const struct acl_caller *caller, const struct strv *names, struct token_record *record,
			struct err *err) __attribute__((warn_unused_result));

/* Adds one accessor ID to ret_accessors for each secret, in the same order. It is "" if Consul does not know the token. */
int acl_lookup_accessors(const struct acl_caller *caller, const struct strv *secrets, struct strv *ret_accessors,
			 struct err *err) __attribute__((warn_unused_result));

#endif
