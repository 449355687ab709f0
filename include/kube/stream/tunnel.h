/*
 * kube/stream/tunnel.h - HTTP to a port inside a pod's network namespace, without a process there.
 *
 * pods/portforward over a WebSocket (kube/stream/websocket.h), subprotocol v4.channel.k8s.io; libcurl sends HTTP or
 * HTTPS over a connection on 127.0.0.1, which accepts no other program, and whose data goes through the WebSocket.
 * RBAC: get (and create) on pods/portforward.
 *
 * Any number of requests can be queued. Up to three run at the same time (one with https, whose handshakes cost more
 * than waiting), each on its own connection to the port, through one WebSocket; the others follow with keep-alive. If
 * all connections have ended, the next request opens the tunnel again.
 *
 * Errors begin with "pod NAME port N". ERR_UNREACHABLE: nothing listens on the port, a TLS error, or an incomplete
 * answer; ERR_TIMEOUT; for a refused upgrade the errors of kube_status_error. A request is repeated on another
 * connection only if no part of it was sent.
 *
 * With containerd before 1.6 the tunnel does not show that the pod closed the connection, so answers must have a
 * length. Without one, an answer of status 400 or above (Go's answer to http on an https port) ends after 300 ms of
 * silence, others at the deadline.
 *
 * A tunnel is protected by the connections to the API server and from there to the kubelet, and ends at the pod's own
 * loopback. So a token may be sent without https, or without verifying the certificate. TLS sessions are not resumed,
 * so that each connection shows the current certificate.
 *
 * While a sink is slow, or libcurl has unread data, nothing more is read from the API server.
 *
 * Source: kubernetes pkg/kubelet/cri/streaming/portforward/websocket.go: for each port a data channel 2i and
 * an error channel 2i+1, each beginning with the port number, two bytes, little-endian.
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

/* Most bytes of an answer's body, unless it goes to a sink. */
#define KUBE_TUNNEL_BODY_MAX ((size_t)16 * 1024 * 1024)

struct kube_tunnel;

/* The port, and how to use it. Strings are borrowed for the tunnel's life. */
struct kube_tunnel_options {
	const char *namespace_name;
	const char *pod;
	uint16_t port;
	bool https;        /* the certificate is not verified */
	const char *token; /* secret; sent as X-Consul-Token when not NULL */
	bool all_at_once;  /* up to seven requests run at the same time, also with https: saves round trips */
	bool in_turn;      /* else one at a time, also without https: saves connections in the pod */
};

/* Starts to open a tunnel; never blocks or fails: errors are in the requests. kube_tunnel_free closes it. */
struct kube_tunnel *kube_tunnel_open(struct kube_client *client, const struct kube_tunnel_options *options);
void kube_tunnel_free(struct kube_tunnel *tunnel); /* cancels its requests; NULL is fine */

/*
 * Opens count connections (TCP and TLS) for later tunnels, at most 64 at a time. Never blocks or fails.
 * If no connection is ready after 25 ms, the API server is far, and it opens up to far_count: a later call no more than
 * were used since the call before.
 */
void kube_tunnel_warm(struct kube_client *client, size_t count, size_t far_count);

/* What the last warming has found. Then all_at_once is worth its cost. */
bool kube_tunnel_is_far(struct kube_client *client);

/*
 * For a token that is not known yet. A held tunnel opens for the queued requests, but sends none of them and calls no
 * done function, until kube_tunnel_go. token: as in the options.
 */
void kube_tunnel_hold(struct kube_tunnel *tunnel);
void kube_tunnel_go(struct kube_tunnel *tunnel, const char *token);

/* One HTTP request through the tunnel, and its answer. Initialise with KUBE_TUNNEL_CALL_INIT. */
struct kube_tunnel_call {
	/* in; borrowed until done */
	enum kube_method method;
	const char *path; /* "/v1/agent/members" */
	const char *body; /* NULL: none */
	size_t body_length; /* 0: body is a string */
	/* Instead of body: this many bytes of a regular file, from its beginning, whatever its size. 0: none. */
	uint64_t file_size;
	int file;
	kube_sink *sink;  /* gets the body of an answer of status 200, without a limit; NULL: it is kept in body_out */
	void *sink_context;
	int64_t idle_ms; /* each piece of the file, or for the sink, moves the deadline that far ahead; 0: nothing does */
	bool wants_certificate; /* https: sets certificate */
	bool wants_chain;       /* certificate also contains the intermediate CAs that the server presents */
	/*
	 * Not 0: the call sends no request. A TLS handshake with this port of the pod sets certificate, beside the requests
	 * that are queued with it; its failure does not concern them.
	 */
	uint16_t handshake_port;

	/* out */
	long http_status; /* 0: no answer, or not all of it */
	struct buf body_out;
	bool is_filtered; /* the answer has the header X-Consul-Results-Filtered-By-ACLs */
	int64_t answered_at; /* from the header Date, in seconds since 1970; 0 if there is none */
	struct err err; /* set if there is no complete answer; a status of 500 is not an err */
	/* The server's certificate, leaf only, PEM, verified or not. Only the first request on a connection gets it. */
	char *certificate;
};

#define KUBE_TUNNEL_CALL_INIT                                                                                          \
	{                                                                                                              \
		.body_out = BUF_INIT(KUBE_TUNNEL_BODY_MAX)                                                             \
	}
void kube_tunnel_call_release(struct kube_tunnel_call *call);

typedef void kube_tunnel_done(void *context, struct kube_tunnel_call *call);
kube_tunnel_done kube_tunnel_count_down; /* context is a size_t, as for loop_run_all */

/* Queues the request; done is called once, from loop_run, at deadline_ms at the latest. */
void kube_tunnel_start(struct kube_tunnel *tunnel, struct kube_tunnel_call *call, int64_t deadline_ms,
                       kube_tunnel_done *done, void *context);

/*
 * Sends the request and blocks until the answer; fails with call's err if there is none. After ERR_INTERRUPTED, free
 * the tunnel before the loop runs again.
 */
int kube_tunnel_perform(struct kube_tunnel *tunnel, struct kube_tunnel_call *call, int64_t deadline_ms, struct err *err)
    __attribute__((warn_unused_result));

#endif
