/*
 * kube/stream/tunnel.h - sends HTTP requests to a port in a pod's network namespace, without running a process in the
 * pod.
 *
 * The tunnel uses pods/portforward over a WebSocket (kube/stream/websocket.h) with the subprotocol v4.channel.k8s.io.
 * libcurl sends HTTP or HTTPS to a socket on 127.0.0.1, and the tunnel relays that data through the WebSocket. The
 * socket accepts no connections from other programs. The user needs the RBAC permission get on pods/portforward, and
 * since Kubernetes 1.35 also create.
 *
 * Any number of requests can be queued. By default, up to three run concurrently through one WebSocket, each on its own
 * connection to the port. With HTTPS, only one runs at a time, because additional handshakes cost more than waiting.
 * The remaining requests reuse the connections (keep-alive). If all connections have ended, the next request reopens
 * the tunnel.
 *
 * Error messages begin with "pod NAME port N", unless they already contain the pod name or come from a sink.
 * ERR_UNREACHABLE means that nothing is listening on the port, that TLS failed, or that the response was incomplete.
 * Other errors include ERR_TIMEOUT, ERR_TOO_LARGE, ERR_PROTOCOL and, for a rejected upgrade, the errors of
 * kube_status_upgrade_error. After a broken connection, a request is repeated only if none of it was sent.
 * kube/rest/retry.h decides whether it is repeated after a response with status 429, 500 or 503.
 *
 * With containerd before 1.6, the tunnel cannot detect that the pod closed the connection, so responses must specify
 * their length. A response without a length is considered complete after 300 ms of silence if its status is 400 or
 * above (such as Go's response to HTTP on an HTTPS port). Any other response without a length ends at the deadline.
 *
 * The tunnel is secured by the connections to the API server and from there to the kubelet, and it ends at the pod's
 * own loopback interface. It is therefore safe to send a token without HTTPS, or without verifying the certificate. TLS
 * sessions are not resumed, so that each connection presents the current certificate.
 *
 * While a sink is busy or libcurl has unread data, the tunnel stops reading from the API server.
 *
 * Source: kubernetes pkg/kubelet/cri/streaming/portforward/websocket.go. Each port has a data channel 2i and an error
 * channel 2i+1. Both begin with the port number, as two little-endian bytes.
 */
#ifndef KUBE_TUNNEL_H
#define KUBE_TUNNEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kube/rest/client.h"
#include "kube/rest/sink.h"
#include "util/buf.h"
#include "util/err.h"

/* This is the maximum size of a response body, in bytes. It does not apply to a body that is passed to a sink. */
#define KUBE_TUNNEL_BODY_MAX ((size_t)16 * 1024 * 1024)

struct kube_tunnel;

/* This struct specifies the port and how to connect to it. The strings are borrowed, and must outlive the tunnel. */
struct kube_tunnel_options {
	const char *namespace_name;
	const char *pod;
	uint16_t port;
	bool https;        /* Use HTTPS, without verifying the certificate. */
	const char *token; /* The ACL token (secret) for the X-Consul-Token header, or NULL. */
	bool all_at_once;  /* Run up to seven requests concurrently, even with HTTPS, to save round trips. */
	bool in_turn;      /* Run one request at a time, to save connections in the pod. all_at_once overrides this. */
};

/*
 * Creates a tunnel. This function never blocks or fails, because errors are reported by the requests. Close the tunnel
 * with kube_tunnel_free.
 */
struct kube_tunnel *kube_tunnel_open(struct kube_client *client, const struct kube_tunnel_options *options);
void kube_tunnel_free(struct kube_tunnel *tunnel); /* Cancels the tunnel's requests. Accepts NULL. */

/*
 * Opens `count` connections (TCP and TLS) to the API server in advance, for use by later tunnels. Only a limited number
 * of handshakes run at the same time. Never blocks or fails.
 *
 * If no connection is ready after 25 ms, the latency to the API server is considered high, and more connections are
 * opened, up to a total of far_count. If N WebSockets were opened since the previous call and N is not 0, far_count is
 * limited to N.
 */
void kube_tunnel_warm(struct kube_client *client, size_t count, size_t far_count);

/*
 * Returns true if the last kube_tunnel_warm found that the latency to the API server is high. In that case, the round
 * trips that the tunnel option all_at_once saves outweigh the cost of its extra connections.
 */
bool kube_tunnel_is_far(struct kube_client *client);

/*
 * Use these functions to start connecting before the ACL token is known. After kube_tunnel_hold, the tunnel connects to
 * the pod once requests are queued, but does not send them or call any `done` callback. kube_tunnel_go sets
 * options.token and lets the tunnel send the requests.
 */
void kube_tunnel_hold(struct kube_tunnel *tunnel);
void kube_tunnel_go(struct kube_tunnel *tunnel, const char *token);

/* This struct holds one HTTP request through the tunnel, and its response. Initialize it with KUBE_TUNNEL_CALL_INIT. */
struct kube_tunnel_call {
	/* The caller sets these fields. The pointers are borrowed until the call has finished. */
	enum kube_method method;
	const char *path; /* "/v1/agent/members" */
	const char *body; /* The request body, or NULL. */
	const char *token; /* Replaces the tunnel's ACL token (secret), unless it is NULL. "" sends no token. */
	size_t body_length; /* 0 if `body` is a NUL-terminated string. */
	/*
	 * If file_size is not 0, the request body is the first file_size bytes of the regular file `file`, instead of
	 * `body`. There is no size limit.
	 */
	uint64_t file_size;
	int file;
	kube_sink *sink;  /* Receives a 200 response's body, of any size. If NULL, body_out is used. */
	void *sink_context;
	int64_t idle_ms; /* If not 0, each chunk of `file` or `sink` extends the deadline to now + idle_ms. */
	bool is_measured;       /* The caller counts failures, so the request is not repeated after an error status. */
	bool wants_certificate; /* With HTTPS, store the server's certificate in `certificate`. */
	bool wants_chain;       /* Also store the intermediate CAs that the server presents. */
	/*
	 * If handshake_port is not 0, the call sends no HTTP request. It only performs a TLS handshake with this port
	 * of the pod, and sets `certificate`. The handshake runs in parallel with the other queued requests, and its
	 * failure does not affect them.
	 */
	uint16_t handshake_port;

	/* These fields receive the result. */
	long http_status; /* 0 if no complete response was received. */
	struct buf body_out;
	struct retry retry; /* The repetitions of the request. */
	bool is_filtered; /* True if the response has the header X-Consul-Results-Filtered-By-ACLs. */
	char *reason;     /* The header X-Consul-Reason, which is not safe to print, or NULL. */
	int64_t index;       /* The header X-Consul-Index, or 0 if it is missing. */
	int64_t answered_at; /* The Date header in seconds since 1970, or 0 if it is missing. */
	struct err err; /* Set if no complete response was received. An HTTP status such as 500 does not set it. */
	/*
	 * This is the server's unverified certificate in PEM format. It contains only the leaf, unless wants_chain is
	 * set. Only the first request on a connection receives the certificate.
	 */
	char *certificate;
};

#define KUBE_TUNNEL_CALL_INIT                                                                                          \
	{                                                                                                              \
		.body_out = BUF_INIT(KUBE_TUNNEL_BODY_MAX)                                                             \
	}
void kube_tunnel_call_release(struct kube_tunnel_call *call);

typedef void kube_tunnel_done(void *context, struct kube_tunnel_call *call);
kube_tunnel_done kube_tunnel_count_down; /* Decrements the size_t that context points to, for loop_run_all. */

/*
 * Queues the request. loop_run calls `done` exactly once, no later than deadline_ms. If call->idle_ms is set, each
 * chunk that is read from call->file or passed to call->sink can extend that deadline.
 */
void kube_tunnel_start(struct kube_tunnel *tunnel, struct kube_tunnel_call *call, int64_t deadline_ms,
                       kube_tunnel_done *done, void *context);

/*
 * Sends the request and blocks until the response arrives. Fails with the call's error if there is no response. After
 * ERR_INTERRUPTED, free the tunnel before the event loop runs again.
 */
int kube_tunnel_perform(struct kube_tunnel *tunnel, struct kube_tunnel_call *call, int64_t deadline_ms, struct err *err)
    __attribute__((warn_unused_result));

#endif
