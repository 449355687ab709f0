/*
 * kube/stream/channel.h - decodes the messages of pods/exec (v4.channel.k8s.io, v5.channel.k8s.io). Sends no requests.
 *
 * The first byte of a message is the channel number: 1 for stdout, 2 for stderr, and 3 for the exit status. The exit
 * status is a JSON Status object, which is sent once, as the last message. Empty messages are ignored. If the stream
 * ends without a message on channel 3, the exit status is unknown, which is an error.
 *
 * Source: apimachinery pkg/util/remotecommand, client-go tools/remotecommand/v4.go.
 */
#ifndef KUBE_CHANNEL_H
#define KUBE_CHANNEL_H

#include <stddef.h>

#include "util/err.h"

enum channel_number {
	CHANNEL_STDIN = 0,
	CHANNEL_STDOUT = 1,
	CHANNEL_STDERR = 2,
	CHANNEL_END = 3,
	CHANNEL_CLOSE = 255, /* In v5, signals that a stream was closed. */
};

enum channel_kind {
	CHANNEL_NOTHING, /* The message can be ignored. */
	CHANNEL_OUTPUT,  /* `data` contains standard output. */
	CHANNEL_ERROR,   /* `data` contains standard error. */
	CHANNEL_EXIT,    /* The command exited with exit_code. */
};

struct channel_event {
	enum channel_kind kind;
	const unsigned char *data; /* Points into the message. */
	size_t length;
	int exit_code;
};

/*
 * Returns the exec path for a command, as a new string. `pod` is the pod's API path, argv is NULL-terminated, and
 * `streams` is a query such as "stdin=true&stdout=true".
 */
char *channel_path(const char *pod, const char *container, const char *const *argv, const char *streams)
    __attribute__((warn_unused_result));

/*
 * Decodes one message. Fails with ERR_PROTOCOL for an unknown channel or an incomplete Status, with ERR_INVALID if the
 * Status is not JSON, and with ERR_TOO_LARGE if it is too large. Fails with ERR_FAILED and the Status message if the
 * command did not run normally, for example because the executable or the container does not exist.
 */
int channel_decode(const unsigned char *message, size_t length, struct channel_event *ret_event, struct err *err)
    __attribute__((warn_unused_result));

#endif
