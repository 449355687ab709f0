/* consul/agent/access.h - fills a struct access (consul/model/access.h) from the servers' Secret. */
#ifndef CONSUL_AGENT_ACCESS_H
#define CONSUL_AGENT_ACCESS_H

#include <stdint.h>

#include "consul/model/access.h"
#include "kube/rest/client.h"

/*
 * Reads the servers' ACL token from the Secret that access_secret names, and stores the result in `access`. Does
 * nothing if the user provided a token, or if the Secret was already read. Only servers from the Helm chart, and
 * servers that `deploy` created with ACLs, have such a Secret; other servers are skipped. Blocks for one request, until
 * deadline_ms at the latest. Fails only when interrupted.
 *
 * RBAC: get on that Secret. If the permission is missing, access->err reports it.
 */
int access_find_token(struct access *access, struct kube_client *client, const char *namespace_name,
		      const struct kube_statefulset *set, const struct owner *owner, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
