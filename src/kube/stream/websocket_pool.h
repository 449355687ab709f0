/*
 * websocket_pool.h - what websocket*.c and tunnel*.c share: the connections of a client.
 *
 * A connection is a CURLOPT_CONNECT_ONLY handle: TCP and TLS by libcurl, after that curl_easy_send and curl_easy_recv.
 * It stays in its multi handle for its life, since taking it out closes it.
 */
#ifndef KUBE_WEBSOCKET_POOL_H
#define KUBE_WEBSOCKET_POOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kube/rest/client.h"
#include "kube/rest/multi.h"
#include "kube/rest/transport.h"
#include "util/err.h"
#include "util/loop.h"

struct connection;

struct kube_websocket_pool {
	const struct connection_flags *connection; /* of the client, for hints */
	struct loop *loop;
	struct kube_transport *transport;
	struct kube_multi *multi;        /* the connections to the API server */
	struct kube_multi *tunnel_multi; /* the requests inside tunnels; NULL until the first */
	uint32_t lane_count;             /* all lanes so far: numbers their connections */
	struct connection *warm;         /* unused connections */
	struct connection *queue;        /* not started yet, in order */
	size_t connecting_count;         /* started, but not ready yet */
	size_t opened_count;             /* WebSockets since the last warming */
	size_t far_count;                /* warm connections to add if the API server is far */
	struct loop_timer *far_timer;    /* runs from the start of a warm connection until one is ready */
	bool is_far;
	char scratch[16 * 1024];         /* for reading; one TLS record */
};

/* The client's pool, created at the first call. */
struct kube_websocket_pool *websocket_pool(struct kube_client *client);

/* The path of the server's URL, "" or "/prefix". */
const char *websocket_pool_prefix(const struct kube_websocket_pool *pool);

/* The multi handle of the requests inside tunnels. */
struct kube_multi *websocket_pool_tunnel_multi(struct kube_websocket_pool *pool);

/* Called from loop_run when the connection is ready or has failed (connection_error). */
typedef void connection_ready_fn(void *context, struct connection *connection);

struct connection *connection_new(struct kube_websocket_pool *pool, connection_ready_fn *on_ready, void *context);
void connection_free(struct connection *connection); /* closes; NULL is fine; safe in on_ready */

/*
 * A warm connection, or NULL. Closes those that the server has closed, or that have old credentials. If
 * connection_is_ready, on_ready is not called.
 */
struct connection *connection_take_warm(struct kube_websocket_pool *pool, connection_ready_fn *on_ready, void *context);

bool connection_is_ready(const struct connection *connection);
int connection_fd(const struct connection *connection);

/* The generation (kube_transport_generation) of its credentials. */
unsigned connection_generation(const struct connection *connection);

/* NULL: no error. Borrowed. */
const struct err *connection_error(const struct connection *connection);

enum connection_io {
	IO_DONE,  /* *ret_count bytes, at least one */
	IO_AGAIN, /* wait for the descriptor */
	IO_END,   /* the server has closed it */
	IO_FAILED /* connection_error */
};

/* After IO_AGAIN, call it again with the same bytes at the same address: TLS may have sent a part of them. */
enum connection_io connection_send(struct connection *connection, const void *bytes, size_t count, size_t *ret_count)
    __attribute__((warn_unused_result));

/* Call it until IO_AGAIN before waiting for the descriptor: TLS may have more data than the descriptor shows. */
enum connection_io connection_receive(struct connection *connection, void *buffer, size_t size, size_t *ret_count)
    __attribute__((warn_unused_result));

#endif
