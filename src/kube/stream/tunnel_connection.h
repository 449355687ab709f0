/*
 * tunnel_connection.h - what tunnel*.c share.
 *
 *     tunnel.c          the WebSocket, and the queue of requests
 *     tunnel_connection.c     one connection through the WebSocket: copies data from and to a local socket
 *     tunnel_request.c  one request: libcurl at the other end of that socket
 *
 * A WebSocket has up to TUNNEL_LANES_MAX lanes, for requests at the same time. A lane whose connection has ended is
 * spent: it cannot be opened again. If no lane is left for the waiting requests, the tunnel opens another WebSocket.
 * A handshake is a request with its own lane.
 */
#ifndef KUBE_STREAM_TUNNEL_CONNECTION_H
#define KUBE_STREAM_TUNNEL_CONNECTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <netinet/in.h>

#include "kube/stream/tunnel.h"
#include "kube/stream/websocket.h"
#include "portforward.h"
#include "websocket_pool.h"

#define TUNNEL_LANES_MAX PORTFORWARD_LANES_MAX

/* Most bytes of an answer's headers; libcurl limits only each line. */
#define TUNNEL_HEADER_MAX ((size_t)64 * 1024)

struct tunnel_request {
	struct kube_tunnel *tunnel;
	struct kube_tunnel_call *call;
	kube_tunnel_done *done;
	void *context;
	struct loop_timer *timer;
	int64_t deadline_ms;
	struct tunnel_request *next; /* in a list of the tunnel */
	struct lane *lane;           /* NULL: waiting, or ended */
	CURL *easy;                  /* with a lane */
	struct curl_slist *headers;
	bool has_length;          /* the answer has a length */
	bool is_whole_when_quiet; /* it has none, and is an error: ends after a silence */
	bool was_put_back;        /* its lane was spent before it was sent */
	bool is_draining;         /* a handshake that is complete, but not all of it is sent */
	uint64_t uploaded;        /* of call->file */
	size_t header_bytes;
	bool is_too_large;
	struct err sink_err;
	char detail[CURL_ERROR_SIZE];
};

struct lane {
	struct kube_tunnel *tunnel;
	size_t index;
	uint16_t handshake_port; /* 0: for HTTP requests, to the tunnel's port */
	int listener; /* libcurl connects to it; -1: it has */
	int curl_fd;  /* libcurl connects with it; -1: libcurl owns it */
	struct sockaddr_in listens_at;
	struct sockaddr_in comes_from; /* the address of curl_fd: others are refused */
	int fd;                        /* our end; -1: not connected yet, or spent */
	bool is_spent;
	int watched;                   /* of fd: LOOP_… */
	bool ends;                     /* no more data comes: close fd when pending is written */
	struct buf pending;            /* not yet written to libcurl */
	size_t written;                /* of pending */
	size_t taken;                  /* bytes from libcurl since the request began */
	struct curl_slist *connect_to; /* makes libcurl keep the lanes' connections apart */
	struct tunnel_request *request;
};

struct kube_tunnel {
	struct kube_websocket_pool *pool;
	struct kube_client *client;
	struct kube_tunnel_options options;
	struct kube_websocket *websocket; /* NULL: not open */
	bool is_open;
	bool is_held;
	struct portforward forward;
	struct lane *lanes[TUNNEL_LANES_MAX];
	size_t lane_count;
	struct tunnel_request *waiting; /* in order */
	struct tunnel_request *ended;   /* done must be called */
	struct loop_timer *soon;
	bool is_telling; /* calls done, which may free the tunnel */
	bool doomed;     /* freed meanwhile */
};

/* ------------------------------------------------------------------------------------------- lane */

/* ERR_FAILED: there is no free descriptor. */
int lane_new(struct kube_tunnel *tunnel, size_t index, struct lane **ret_lane, struct err *err)
    __attribute__((warn_unused_result));
void lane_free(struct lane *lane); /* must have no request. NULL is fine */

/*
 * libcurl's CURLOPT_OPENSOCKETFUNCTION; context is the lane. Works once, since the pod's side cannot be connected
 * again.
 */
curl_socket_t lane_open_socket(void *context, curlsocktype purpose, struct curl_sockaddr *address);

/* Writes bytes from the pod to libcurl. ERR_TOO_LARGE: too many unread bytes. */
int lane_write(struct lane *lane, const void *bytes, size_t count, struct err *err) __attribute__((warn_unused_result));

/* No more data comes: libcurl reads the end of the stream after the last byte. */
void lane_end(struct lane *lane);

/* Queues what libcurl has written by now for the WebSocket. */
int lane_read(struct lane *lane, struct err *err) __attribute__((warn_unused_result));

/* Closes the connection: the lane takes no more requests. */
void lane_spend(struct lane *lane);

/* Reads from libcurl unless the WebSocket's queue is long. Call it when the queue may have changed. */
void lane_watch(struct lane *lane);

/* ---------------------------------------------------------------------------------------- request */

/* Starts the request on an idle lane. */
void tunnel_request_begin(struct tunnel_request *request, struct lane *lane);

/* Stops the request, and frees its lane. */
void tunnel_request_stop(struct tunnel_request *request);

void tunnel_request_free(struct tunnel_request *request);

/* ----------------------------------------------------------------------------------- back to tunnel.c */

/* Ends the request. Takes err over; an empty one means that there is an answer. */
void tunnel_end_request(struct tunnel_request *request, struct err *err);

/* Ends a complete handshake, as soon as its last bytes are sent. */
void tunnel_end_handshake(struct tunnel_request *request);

/* Puts a request that was not sent back to the front of the queue. */
void tunnel_put_back(struct tunnel_request *request);

/* Ends all requests with err. */
void tunnel_fail(struct kube_tunnel *tunnel, const struct err *err);

/* Stops reading while a lane has pending bytes. */
void tunnel_update_pause(struct kube_tunnel *tunnel);

#endif
