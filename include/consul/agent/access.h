/* consul/agent/access.h - fills a struct access (consul/model/access.h) from the servers' Secret. */
#ifndef CONSUL_AGENT_ACCESS_H
#define CONSUL_AGENT_ACCESS_H

#include <stdint.h>

#include "consul/model/access.h"
#include "kube/rest/client.h"

/*
 * Reads the ACL token from the Secret that access_secret returns. Does nothing if the user provided a token, if the
 * Secret was already read, or if set was created neither by the Helm chart nor by `deploy` with ACLs. The result is
 * stored in access, and the function fails only when interrupted. Blocks for one request, until deadline_ms at the
 * latest.
 *
 * RBAC: get on that Secret. If the permission is missing, access->err reports it.
 */
int access_find_token(struct access *access, struct kube_client *client, const char *namespace_name,
		      const struct kube_statefulset *set, const struct owner *owner, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
