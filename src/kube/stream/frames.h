/*
 * kube/stream/frames.h - converts between bytes and WebSocket messages for a client. Performs no I/O.
 *
 * The wslay library does the framing. This module adds size limits, and uses buffers instead of a socket. Outgoing
 * messages are never fragmented, because Kubernetes servers would interpret the first byte of each fragment as a
 * channel number. Replies to Ping and Close frames are added to the output automatically.
 */
#ifndef KUBE_FRAMES_H
#define KUBE_FRAMES_H

#include <stdbool.h>
#include <stddef.h>

#include "util/buf.h"
#include "util/err.h"

/* This is the maximum number of frames that one received message may be split into. */
#define FRAMES_FRAGMENTS_MAX 1024

struct frames;

/*
 * frames_feed calls this callback for each binary message, including empty messages. The callback can call frames_send,
 * but must not call frames_free.
 */
typedef void frames_message(void *context, const unsigned char *data, size_t length);

/*
 * Creates the framing state. message_max limits the size of a received message, and output_max limits the size of the
 * pending output. Both are in bytes.
 */
struct frames *frames_new(size_t message_max, size_t output_max, frames_message *on_message, void *context);
void frames_free(struct frames *frames);

/*
 * Processes received bytes. Fails with ERR_PROTOCOL for a masked frame, a malformed frame or a text message. Fails with
 * ERR_TOO_LARGE if a message exceeds its limit or there are too many pings. After a failure, only frames_free may be
 * called. Bytes after the server's Close frame are ignored.
 */
int frames_feed(struct frames *frames, const void *bytes, size_t count, struct err *err)
    __attribute__((warn_unused_result));

/* Returns true if the server has sent a Close frame, after which no more messages arrive. */
bool frames_closed(const struct frames *frames);

/*
 * Checks how the server closed the WebSocket. Call it when the connection has ended. Returns 0 if the Close frame had
 * code 1000 or no code. Fails with ERR_PROTOCOL if there was no Close frame, and with ERR_FAILED and the server's
 * reason for any other code.
 */
int frames_end(const struct frames *frames, struct err *err) __attribute__((warn_unused_result));

/*
 * Adds one binary message to the output. The message consists of the byte `first` followed by `bytes`. Fails with
 * ERR_TOO_LARGE if the output would exceed output_max.
 */
int frames_send(struct frames *frames, unsigned char first, const void *bytes, size_t count, struct err *err)
    __attribute__((warn_unused_result));

/* Adds a ping to the output, unless the WebSocket is closed. The output must be empty. */
void frames_ping(struct frames *frames);

/* Returns the size of the pending output, in bytes. */
size_t frames_output_length(const struct frames *frames);

/* Moves the output into an empty buf, which then owns the memory. */
void frames_output_take(struct frames *frames, struct buf *ret_output);

#endif
