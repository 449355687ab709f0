/*
 * kube/stream/channel.h - decodes the messages of pods/exec (v4.channel.k8s.io, v5.channel.k8s.io). Pure.
 *
 * Byte 0 of a message is the channel: 1 stdout, 2 stderr, 3 the exit status (a Status as JSON, last and once). Empty
 * messages are ignored. If the stream ends without channel 3, the exit status is unknown: an error.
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
	CHANNEL_CLOSE = 255, /* v5: a stream is closed */
};

enum channel_kind {
	CHANNEL_NOTHING, /* nothing to do */
	CHANNEL_OUTPUT,  /* data is stdout */
	CHANNEL_ERROR,   /* data is stderr */
	CHANNEL_EXIT,    /* the command ended with exit_code */
};

struct channel_event {
	enum channel_kind kind;
	const unsigned char *data; /* borrowed from the message */
	size_t length;
	int exit_code;
};

/* The path for a command (argv ends with NULL) and its streams ("stdin=true&stdout=true"); pod is the pod's path. */
char *channel_path(const char *pod, const char *container, const char *const *argv, const char *streams)
    __attribute__((warn_unused_result));

/*
 * Decodes one message. ERR_PROTOCOL: an unknown channel or an invalid Status. ERR_FAILED, with the message of the
 * Status: the command did not run normally (no such program, container gone, …).
 */
int channel_decode(const unsigned char *message, size_t length, struct channel_event *ret_event, struct err *err)
    __attribute__((warn_unused_result));

#endif
