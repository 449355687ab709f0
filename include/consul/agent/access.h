/* consul/agent/access.h - fills a struct access (consul/model/access.h) from the servers' Secret. */
#ifndef CONSUL_AGENT_ACCESS_H
#define CONSUL_AGENT_ACCESS_H

#include <stdint.h>

#include "consul/model/access.h"
#include "kube/rest/client.h"

/*
 * Reads the token from access_secret, unless the user gave one, it was read before, or neither the chart nor deploy with
 * ACLs made set. The result is in access; fails only when interrupted. Blocks for one request, until
 * deadline_ms at most. RBAC: get on that Secret; access->err says so if that is missing.
 */
int access_find_token(struct access *access, struct kube_client *client, const char *namespace_name,
		      const struct kube_statefulset *set, const struct owner *owner, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
