/*
 * consul/agent/http.h - sends HTTP requests to the servers' agents, one at a time or in parallel, always through
 * tunnels. Requests that can also use exec are defined elsewhere: consul/agent/query.h has the queries that observe a
 * cluster, and consul/agent/operation.h has the membership changes.
 *
 * This requires the RBAC permissions listed in kube/stream/tunnel.h.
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

/* Every agent responds to this path immediately, for any token and even without a leader. */
#define AGENT_ANY_PATH "/v1/status/leader"

/*
 * Holds one request and its response. Initialize it as in this example:
 *   struct agent_call call = AGENT_CALL(.method = KUBE_GET, .path = "/v1/acl/policies");
 */
struct agent_call {
	/* These inputs are borrowed. */
	const struct server *server; /* The target server, for agent_call_all. */
	enum kube_method method;
	const char *path;               /* For example "/v1/acl/bootstrap". If NULL, agent_call_all skips the call. */
	const char *body;               /* The request body, or NULL. It can contain secrets. */
	const char *token;              /* The token (secret). "" sends no token, and NULL uses the token in access. */
	struct agent_endpoint endpoint; /* If the port is 0, the server's configured endpoint is used. */
	bool all_at_once;               /* As in struct kube_tunnel_options. */

	/* These optional inputs have the same meaning as in struct kube_tunnel_call. */
	size_t body_length;
	int file;
	uint64_t file_size;
	kube_sink *sink;
	void *sink_context;
	int64_t idle_ms;
	bool wants_certificate;

	/* The remaining fields are outputs. */
	long http_status;  /* 0 if the response is missing or incomplete. */
	struct buf answer; /* The response body (secret). */
	bool is_filtered;  /* Whether ACLs hide part of the list. Reported since Consul 1.11, and only if a token was sent. */
	char *reason;      /* As in struct kube_tunnel_call. */
	int64_t answered_at; /* When the agent responded, by its own clock, in seconds since 1970. 0 if unknown. */
	int64_t index;       /* The Raft index of the last write to the data, or 0. Set only by agent_call_all. */
	bool is_in_doubt;    /* The request was repeated, and an earlier attempt may have taken effect. */
	char *certificate;
	struct err err;    /* Set by agent_call_all if no complete response arrived. */
};

#define AGENT_CALL(...) { .answer = { .secret = true }, __VA_ARGS__ }

/* Releases the results; the call may then be sent again. */
void agent_call_release(struct agent_call *call);
void agent_calls_release(struct agent_call *calls, size_t count);

#define _cleanup_agent_call_ _cleanup_(agent_call_release)

/*
 * Sends the request and blocks until the response arrives, or until deadline_ms. Returns 0 for any HTTP status. Fails
 * with the errors listed in kube/stream/tunnel.h.
 */
int agent_call(struct kube_client *client, const struct server *server, const struct access *access,
               struct agent_call *call, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Sends all calls in parallel, each as agent_call does. Consecutive calls to the same server share a tunnel, which uses
 * the endpoint and all_at_once of the first of these calls. Each call has its own err, so the function fails only when
 * interrupted.
 */
int agent_call_all(struct kube_client *client, const struct access *access, struct agent_call *calls, size_t count,
		   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* An error message quotes at most this many bytes of a response. */
#define AGENT_SHOWN_BYTES 300

/*
 * Returns the response as one printable line, shortened to AGENT_SHOWN_BYTES. Use it only for responses that contain no
 * secrets. The caller frees the string.
 */
char *agent_message(const struct agent_call *call) __attribute__((warn_unused_result));

/*
 * Sets err for an unsuccessful response, and returns -1. `what` is the action that Consul did not perform ("reload").
 * If ACLs denied the request, the error is ERR_FORBIDDEN, and its hint mentions `right`, the required ACL permission
 * ("agent:write"). Otherwise the error is ERR_FAILED. Use this function only for responses that contain no secrets.
 */
int agent_refused(const struct agent_call *call, const struct server *server, const char *what, const char *right,
                  struct err *err);

/*
 * Parses the JSON response of a finished call. Fails with the call's own err, or with the errors of agent_refused. The
 * caller owns *ret_json.
 */
int agent_json(const struct agent_call *call, const char *what, const char *right, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Fails with ERR_UNAVAILABLE if a finished call for /v1/agent/metrics shows that a gauge is NaN, which JSON cannot
 * encode. Consul resets the gauges of the mesh CA in this way (agent/consul/leader_metrics.go).
 */
int agent_check_metrics(const struct agent_call *call, struct err *err) __attribute__((warn_unused_result));

/*
 * Fetches the leaf certificate that the server's HTTPS port presents, in PEM format. This also works if requests use
 * plain HTTP. *ret_pem is NULL if the container's settings have no HTTPS port. Blocks and fails as agent_call does.
 */
int agent_certificate(struct kube_client *client, const struct server *server, int64_t deadline_ms, char **ret_pem,
                      struct err *err) __attribute__((warn_unused_result));

/*
 * Reads the pod of a client agent into a struct server, so that requests can address it like a server. The caller must
 * release *ret_agent, also after a failure.
 */
int agent_read_pod(struct kube_client *client, const char *namespace_name, const char *name, int64_t deadline_ms,
		   struct server *ret_agent, struct err *err) __attribute__((warn_unused_result));

/* Fails with ERR_UNREACHABLE if the server has no pod, or if Consul's container is not known. */
int agent_check_server(const struct server *server, struct err *err) __attribute__((warn_unused_result));

/*
 * Returns the options for a tunnel to the endpoint. token may be NULL. The TLS certificate is not verified, because the
 * tunnel connects to the pod's own loopback interface.
 */
struct kube_tunnel_options agent_tunnel_options(const struct kube_pod *pod, struct agent_endpoint endpoint,
						const char *token);

#endif
