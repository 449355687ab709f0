/* acl_batch.h - collects requests to Consul's ACL API, and sends them through one tunnel. */
#ifndef CONSUL_SECURITY_ACL_BATCH_H
#define CONSUL_SECURITY_ACL_BATCH_H

#include "acl_setup.h"
#include "consul/agent/http.h"

#define ACL_BATCH_RIGHT "acl = \"write\""

/* The struct must be zero-initialized. */
struct acl_batch {
	struct agent_call *calls;
	size_t count;
	struct strv texts;
};

void acl_batch_release(struct acl_batch *batch);

/* Takes ownership of `path` and `body`. A request with a body is a PUT, and otherwise a GET. Returns the new call. */
struct agent_call *acl_batch_add(struct acl_batch *batch, const struct acl_caller *caller, char *path, cJSON *body);

/* Checks the Lease, and blocks. Fails if a request has no response, or with ERR_UNAVAILABLE if Consul has no leader. */
int acl_batch_send(const struct acl_caller *caller, struct acl_batch *batch, struct err *err) __attribute__((warn_unused_result));

enum acl_response acl_batch_response(const struct agent_call *call);

#endif
