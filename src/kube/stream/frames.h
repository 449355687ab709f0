/*
 * kube/stream/frames.h - WebSocket framing for a client: bytes to messages, and messages to bytes. Pure.
 *
 * wslay does the framing; this adds limits, and buffers instead of a socket. Sent messages are never fragmented
 * (Kubernetes' servers would read the first byte of each fragment as a channel). The answers to pings and to a Close
 * are added to the output.
 */
#ifndef KUBE_FRAMES_H
#define KUBE_FRAMES_H

#include <stdbool.h>
#include <stddef.h>

#include "util/buf.h"
#include "util/err.h"

/* Most frames that one received message may be split into. */
#define FRAMES_FRAGMENTS_MAX 1024

struct frames;

/* Called from frames_feed for each binary message, also empty ones. May call frames_send, but not frames_free. */
typedef void frames_message(void *context, const unsigned char *data, size_t length);

/* message_max: most bytes of a received message; output_max: most bytes of output. */
struct frames *frames_new(size_t message_max, size_t output_max, frames_message *on_message, void *context);
void frames_free(struct frames *frames);

/*
 * Reads the next bytes. ERR_PROTOCOL: a masked or malformed frame, or text. ERR_TOO_LARGE: a message above its limit,
 * or too many pings. After a failure only frames_free is allowed. Bytes after the server's Close are ignored.
 */
int frames_feed(struct frames *frames, const void *bytes, size_t count, struct err *err)
    __attribute__((warn_unused_result));

/* Whether the server has sent a Close: no more messages will come. */
bool frames_closed(const struct frames *frames);

/*
 * Call it at the end of the connection. Returns 0 if the server closed with 1000 or without a code. ERR_PROTOCOL: there
 * was no Close. ERR_FAILED: another code, with its reason.
 */
int frames_end(const struct frames *frames, struct err *err) __attribute__((warn_unused_result));

/* Adds one binary message, first then bytes, to the output. ERR_TOO_LARGE: above output_max. */
int frames_send(struct frames *frames, unsigned char first, const void *bytes, size_t count, struct err *err)
    __attribute__((warn_unused_result));

/* Adds a ping to the output, unless the WebSocket is closed. The output must be empty. */
void frames_ping(struct frames *frames);

/* Bytes of output. */
size_t frames_output_length(const struct frames *frames);

/* Moves the output into an empty buf, which then owns the memory. */
void frames_output_take(struct frames *frames, struct buf *ret_output);

#endif
