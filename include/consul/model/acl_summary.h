/*
 * consul/model/acl_summary.h - describes the permissions of an ACL token in a few words. Pure.
 *
 * Source: Consul's ACL rule reference, and api-docs acl/tokens.
 */
#ifndef CONSUL_MODEL_ACL_SUMMARY_H
#define CONSUL_MODEL_ACL_SUMMARY_H

#include <cjson/cJSON.h>

#include "util/fact.h"

#define ACL_MANAGEMENT_POLICY "00000000-0000-0000-0000-000000000001"
#define ACL_ANONYMOUS_TOKEN   "00000000-0000-0000-0000-000000000002"

/*
 * Returns a new, printable phrase such as "reads keys shop/; registers service web". `token` is the response of
 * /v1/acl/token/ID?expanded=true, or a token without the expanded members.
 *
 * A policy or role whose rules are absent or not understood is listed by name. The phrase starts with "no access to
 * keys" only if all rules are understood, and AgentACLDefaultPolicy is not "allow". Write access includes read access.
 * For a token that registers a service, the sidecar proxy and read access to the catalog are not mentioned.
 */
char *acl_summary(const cJSON *token) __attribute__((warn_unused_result));

/*
 * Returns whether a rule or an identity of the token allows a write. The default policy is ignored. The answer is unknown
 * if no known rule does, and some rules are absent or not understood.
 */
struct fact acl_can_write(const cJSON *token);

/* Works like acl_can_write, for one link in the token's list `member`, which is "Policies" or "Roles". */
struct fact acl_link_can_write(const cJSON *token, const char *member, const cJSON *link);

#endif
