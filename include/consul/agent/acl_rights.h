/*
 * consul/agent/acl_rights.h - asks Consul what an ACL token may do, without doing it.
 *
 * Source: Consul's agent/acl_endpoint.go (ACLAuthorize), which its UI uses. The endpoint is internal, so callers must be
 * able to go on without an answer.
 */
#ifndef CONSUL_AGENT_ACL_RIGHTS_H
#define CONSUL_AGENT_ACL_RIGHTS_H

#include "consul/agent/http.h"

/* Consul takes no more in one request. */
enum { ACL_RIGHTS_MAX = 64 };

struct acl_right {
	const char *resource; /* "service", "node", "key", "session" */
	const char *name;     /* "": only a rule for the prefix "" matches that */
	const char *access;   /* "read", "write" */
	bool is_granted;      /* out */
};

/* token NULL: that of access. Blocks, and fails as agent_call and agent_json. */
int acl_rights_ask(struct kube_client *client, const struct server *server, const struct access *access, const char *token,
		   struct acl_right *rights, size_t count, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
