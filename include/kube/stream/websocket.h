/*
 * kube/stream/websocket.h - one WebSocket connection to the API server, for exec and tunnels.
 *
 * libcurl connects (TCP, TLS, client certificate; CURLOPT_CONNECT_ONLY), kube/stream/handshake.h does the upgrade,
 * kube/stream/frames.h (wslay) the framing. kube_tunnel_warm opens connections before it is known which pods they
 * are for, and kube_websocket_open uses them.
 *
 * A request is sent once: if the connection breaks before anything was sent, it is replaced, later it is an error,
 * since the command may have run.
 *
 * Load balancers close connections that carry no data. So an open WebSocket sends pings, as often as kubectl does.
 * But not while data arrives: the server may have closed already, and then a ping resets the connection, and the data that a
 * slow reader has not taken yet is lost.
 */
#ifndef KUBE_WEBSOCKET_H
#define KUBE_WEBSOCKET_H

#include <stddef.h>
#include <stdint.h>

#include "kube/rest/client.h"
#include "util/err.h"

/* Most bytes of one message; servers send pieces of about 32 KiB, kubelet's own limit is 32 MiB. */
#define KUBE_WEBSOCKET_MESSAGE_MAX ((size_t)1024 * 1024)
/* Most bytes that wait to be sent. */
#define KUBE_WEBSOCKET_QUEUE_MAX ((size_t)8 * 1024 * 1024)
/* Time between two pings. */
#define KUBE_WEBSOCKET_PING_MS ((int64_t)5000)

struct kube_websocket;

/*
 * Called from loop_run. The owner may free the WebSocket in them, and must do so after on_end, which is the last
 * call.
 */
struct kube_websocket_events {
	void (*on_open)(void *context);                       /* the upgrade was accepted; may be NULL */
	void (*on_message)(void *context, const unsigned char *data, size_t length); /* one binary message, not empty */
	void (*on_drained)(void *context);                    /* the queue is sent; may be NULL */
	void (*on_end)(void *context, const struct err *err); /* err NULL: the server closed it normally */
};

/* Closes the warm connections that were not used. */
void kube_websocket_cool(struct kube_client *client);

/*
 * Connects (or takes a warm connection) and sends the upgrade for path, with the first of protocols (ended by NULL). If
 * the server refuses it with a 400 or 403 without a Status, the next is tried on a new connection. After a 101 nothing
 * is repeated. A refused upgrade ends with the error of kube_status_error. path and events are copied; protocols are
 * borrowed for the WebSocket's life.
 */
struct kube_websocket *kube_websocket_open(struct kube_client *client, const char *path, const char *const *protocols,
                                           const struct kube_websocket_events *events, void *context);

/*
 * Queues one binary message: the channel byte, then the bytes. ERR_TOO_LARGE: the queue is full. Messages that are
 * queued before on_open are sent after it; those that are queued together go out in one write.
 */
int kube_websocket_send(struct kube_websocket *websocket, unsigned char channel, const void *bytes, size_t length,
                        struct err *err) __attribute__((warn_unused_result));

/* Bytes queued and not yet sent. */
size_t kube_websocket_queued(const struct kube_websocket *websocket);

/*
 * Stops and resumes reading, so that a slow consumer slows the server instead of filling memory. Data that was already
 * read (16 KiB) may still complete a message.
 */
void kube_websocket_pause(struct kube_websocket *websocket, int paused);

/* Closes the connection. Safe in its own callbacks. NULL is fine. */
void kube_websocket_free(struct kube_websocket *websocket);

#endif
