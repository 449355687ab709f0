/*
 * consul/agent/http.h - one HTTP request to one server, for ACLs, gossip keys and reload. Always through a tunnel,
 * because the request or its answer contains secrets. Questions for `health` are in consul/agent/query.h, changes in
 * consul/agent/operation.h.
 *
 * RBAC: as kube/stream/tunnel.h.
 */
#ifndef CONSUL_AGENT_HTTP_H
#define CONSUL_AGENT_HTTP_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/buf.h"
#include "util/err.h"

/* One request and its answer: struct agent_call call = AGENT_CALL(.method = KUBE_GET, .path = "/v1/acl/policies"). */
struct agent_call {
	/* in, borrowed */
	enum kube_method method;
	const char *path;  /* "/v1/acl/bootstrap" */
	const char *body;  /* secret; NULL: none */
	const char *token; /* secret; "": send none; NULL: the token of access */

	/* out */
	long http_status;
	struct buf answer; /* secret */
};

#define AGENT_CALL(...) { .answer = { .max = 16 * 1024 * 1024, .secret = true }, __VA_ARGS__ }
void agent_call_release(struct agent_call *call);

#define _cleanup_agent_call_ _cleanup_(agent_call_release)

/*
 * Sends the request and blocks until the answer, until deadline_ms at most. Returns 0 for any HTTP status. Errors:
 * those of kube/stream/tunnel.h.
 */
int agent_call(struct kube_client *client, const struct server *server, const struct access *access,
               struct agent_call *call, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* The answer as one printable line of at most 300 bytes. Only for answers without secrets. New string. */
char *agent_message(const struct agent_call *call) __attribute__((warn_unused_result));

/*
 * Explains in err an answer that is not a success: Consul did not do what ("reload"). ERR_FORBIDDEN names right, the ACL
 * permission that is needed ("agent:write"); else ERR_FAILED. Only for answers without secrets. Returns -1.
 */
int agent_refused(const struct agent_call *call, const struct server *server, const char *what, const char *right,
                  struct err *err);

/*
 * The certificate that the server's HTTPS port presents, leaf only, PEM; also where requests use plain HTTP. *ret_pem
 * is NULL if the container's settings name no HTTPS port (consul/agent/query_transport.h). Blocks and fails as agent_call.
 */
int agent_certificate(struct kube_client *client, const struct server *server, int64_t deadline_ms, char **ret_pem,
                      struct err *err) __attribute__((warn_unused_result));

#endif
