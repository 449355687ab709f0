/*
 * websocket_pool.h - declares a client's connection pool, which the websocket*.c and tunnel*.c files share.
 *
 * A connection is a libcurl easy handle with CURLOPT_CONNECT_ONLY. libcurl sets up TCP and TLS, and data is then
 * transferred with curl_easy_send and curl_easy_recv. The easy handle stays in its multi handle for its whole lifetime,
 * because removing it closes the connection. A "warm" connection is one that was opened in advance and is not yet in
 * use.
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
	const struct connection_flags *connection; /* The client's connection options, for commands in hints. */
	struct loop *loop;
	struct kube_transport *transport;
	struct kube_multi *multi;        /* Runs the connections to the API server. */
	struct kube_multi *tunnel_multi; /* Runs the requests inside tunnels. NULL until it is first needed. */
	uint32_t lane_count;             /* The number of tunnel connections so far. Gives each a unique address. */
	struct connection *warm;         /* The connections that were opened in advance and are unused. */
	struct connection *queue;        /* The queue of connections that have not been started. */
	size_t connecting_count;         /* The number of connections that are started but not ready. */
	size_t opened_count;             /* The number of WebSockets opened since the last kube_tunnel_warm. */
	size_t far_count;                /* The number of additional connections to open if latency is high. */
	struct loop_timer *far_timer;    /* Fires if the first connection opened in advance is slow. */
	int64_t far_at_ms;               /* When that is the case, not counting the plugin's CPU time. */
	bool is_far;
	char scratch[16 * 1024];         /* A read buffer with the size of one TLS record. */
};

/* Returns the client's pool, and creates it on the first call. */
struct kube_websocket_pool *websocket_pool(struct kube_client *client);

/* Returns the path of the server's URL, which is "" or "/prefix". */
const char *websocket_pool_prefix(const struct kube_websocket_pool *pool);

/* Returns the multi handle for the requests inside tunnels. */
struct kube_multi *websocket_pool_tunnel_multi(struct kube_websocket_pool *pool);

/* loop_run calls this function when the connection is ready or has failed. connection_error returns the failure. */
typedef void connection_ready_fn(void *context, struct connection *connection);

struct connection *connection_new(struct kube_websocket_pool *pool, connection_ready_fn *on_ready, void *context);
void connection_free(struct connection *connection); /* Closes the connection. Accepts NULL. Safe in on_ready. */

/*
 * Takes a connection that was opened in advance out of the pool, and returns it. Returns NULL if there is none. A
 * pooled connection is discarded if the API server has closed it or if its credentials are outdated. If the returned
 * connection is already ready, on_ready is not called.
 */
struct connection *connection_take_warm(struct kube_websocket_pool *pool, connection_ready_fn *on_ready, void *context);

bool connection_is_ready(const struct connection *connection);
int connection_fd(const struct connection *connection);

/*
 * Returns the generation of the credentials that the connection uses. The generation (kube_transport_generation)
 * increases whenever the credential plugin provides new credentials.
 */
unsigned connection_generation(const struct connection *connection);

/* Returns a borrowed pointer to the connection's error, or NULL if there is no error. */
const struct err *connection_error(const struct connection *connection);

enum connection_io {
	IO_DONE,  /* *ret_count bytes (at least one) were transferred. */
	IO_AGAIN, /* Wait until the descriptor is ready, and try again. */
	IO_END,   /* The server has closed the connection. */
	IO_FAILED /* connection_error returns the cause. */
};

/*
 * Sends bytes. After IO_AGAIN, call this function again with the same bytes at the same address, because TLS may
 * already have sent some of them.
 */
enum connection_io connection_send(struct connection *connection, const void *bytes, size_t count, size_t *ret_count)
    __attribute__((warn_unused_result));

/*
 * Receives bytes. Call this function until it returns IO_AGAIN before waiting for the descriptor, because TLS may have
 * buffered data that polling would not report.
 */
enum connection_io connection_receive(struct connection *connection, void *buffer, size_t size, size_t *ret_count)
    __attribute__((warn_unused_result));

#endif
