/*
 * consul/agent/http.h - HTTP requests to the servers' agents, one or many at the same time, always through tunnels.
 * What may go by exec, too, has its own table: the questions of an observation in consul/agent/query.h, changes of the
 * membership in consul/agent/operation.h.
 *
 * RBAC: as kube/stream/tunnel.h.
 */
#ifndef CONSUL_AGENT_HTTP_H
#define CONSUL_AGENT_HTTP_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "kube/stream/tunnel.h"
#include "util/buf.h"
#include "util/err.h"

/* Every agent answers this at once, without a leader and for any token. */
#define AGENT_ANY_PATH "/v1/status/leader"

/* One request and its answer: struct agent_call call = AGENT_CALL(.method = KUBE_GET, .path = "/v1/acl/policies"). */
struct agent_call {
	/* in, borrowed */
	const struct server *server; /* for agent_call_all */
	enum kube_method method;
	const char *path;               /* "/v1/acl/bootstrap"; NULL: agent_call_all skips this call */
	const char *body;               /* secret; NULL: none */
	const char *token;              /* secret; "": send none; NULL: the token of access */
	struct agent_endpoint endpoint; /* port 0: that of the server's settings */

	/* in, optional: as in struct kube_tunnel_call */
	size_t body_length;
	int file;
	uint64_t file_size;
	kube_sink *sink;
	void *sink_context;
	int64_t idle_ms;
	bool wants_certificate;

	/* out */
	long http_status;  /* 0: no answer, or not all of it */
	struct buf answer; /* secret */
	bool is_filtered;  /* ACLs hide a part of the list. Consul says so from 1.11 on, and only to a request with a token */
	int64_t answered_at; /* by the agent's clock, in seconds since 1970; 0 if it is not known */
	char *certificate;
	struct err err;    /* of agent_call_all: there is no complete answer */
};

#define AGENT_CALL(...) { .answer = { .secret = true }, __VA_ARGS__ }

/* Releases the results; the call may then be sent again. */
void agent_call_release(struct agent_call *call);
void agent_calls_release(struct agent_call *calls, size_t count);

#define _cleanup_agent_call_ _cleanup_(agent_call_release)

/*
 * Sends the request and blocks until the answer, until deadline_ms at most. Returns 0 for any HTTP status. Errors:
 * those of kube/stream/tunnel.h.
 */
int agent_call(struct kube_client *client, const struct server *server, const struct access *access,
               struct agent_call *call, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * The same for all at the same time. Calls in a row to one server share a tunnel, with the token and endpoint of the
 * first. Each has its own err: this fails only when interrupted.
 */
int agent_call_all(struct kube_client *client, const struct access *access, struct agent_call *calls, size_t count,
		   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* How much of an answer an err quotes. */
#define AGENT_SHOWN_BYTES 300

/* The answer as one printable line of at most that size. Only for answers without secrets. New string. */
char *agent_message(const struct agent_call *call) __attribute__((warn_unused_result));

/*
 * Explains in err an answer that is not a success: Consul did not do what ("reload"). ERR_FORBIDDEN names right, the ACL
 * permission that is needed ("agent:write"); else ERR_FAILED. Only for answers without secrets. Returns -1.
 */
int agent_refused(const struct agent_call *call, const struct server *server, const char *what, const char *right,
                  struct err *err);

/* The JSON of a call that has ended. Fails with the call's own err, or as agent_refused. The caller owns *ret_json. */
int agent_json(const struct agent_call *call, const char *what, const char *right, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/*
 * The certificate that the server's HTTPS port presents, leaf only, PEM; also where requests use plain HTTP. *ret_pem
 * is NULL if the container's settings name no HTTPS port. Blocks and fails as agent_call.
 */
int agent_certificate(struct kube_client *client, const struct server *server, int64_t deadline_ms, char **ret_pem,
                      struct err *err) __attribute__((warn_unused_result));

/* ERR_UNREACHABLE if the server has no pod, or Consul's container is not known. */
int agent_check_server(const struct server *server, struct err *err) __attribute__((warn_unused_result));

/* A tunnel to the endpoint; token may be NULL. TLS is not verified: the tunnel ends at the pod's own loopback. */
struct kube_tunnel_options agent_tunnel_options(const struct kube_pod *pod, struct agent_endpoint endpoint,
						const char *token);

#endif
