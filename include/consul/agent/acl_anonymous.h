/*
 * consul/agent/acl_anonymous.h - reads the anonymous token, which Consul uses for requests without a token.
 *
 * Source: Consul's api-docs acl/tokens. The parameter "expanded" exists since Consul 1.12.
 */
#ifndef CONSUL_AGENT_ACL_ANONYMOUS_H
#define CONSUL_AGENT_ACL_ANONYMOUS_H

#include "consul/agent/http.h"

/*
 * Reads the token with the rules of its policies and roles, for consul/model/acl_summary.h. With an older Consul, the
 * rules of its roles are missing. The caller owns *ret_token. Blocks, needs acl = "read", and fails as agent_json does.
 */
int acl_anonymous_read(struct kube_client *client, const struct server *server, const struct access *access,
		       int64_t deadline_ms, cJSON **ret_token, struct err *err) __attribute__((warn_unused_result));

#endif
