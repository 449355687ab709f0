/*
 * kube/stream/portforward.h - decodes the messages of pods/portforward (v4.channel.k8s.io). Performs no I/O.
 *
 * One WebSocket carries several connections to the pod, which this code calls lanes. The request's query lists the port
 * of each lane. Lane i uses channel 2i for data and channel 2i+1 for errors. Each channel's stream begins with the port
 * number, as two little-endian bytes.
 *
 * Source: kubernetes pkg/kubelet/cri/streaming/portforward/websocket.go.
 */
#ifndef KUBE_PORTFORWARD_H
#define KUBE_PORTFORWARD_H

#include <stddef.h>
#include <stdint.h>

#include "util/err.h"

#define PORTFORWARD_LANES_MAX 8

struct portforward {
	uint16_t ports[PORTFORWARD_LANES_MAX];
	size_t lanes;
	unsigned char prefix[2 * PORTFORWARD_LANES_MAX]; /* Per channel, how many bytes of the port number were read. */
};

enum portforward_kind {
	PORTFORWARD_NOTHING, /* The message is empty or contains only the port number. */
	PORTFORWARD_DATA,
	PORTFORWARD_ERROR, /* The connection in the pod failed, and `data` contains the error text. */
};

struct portforward_event {
	enum portforward_kind kind;
	size_t lane;
	const unsigned char *data; /* Points into the message. */
	size_t length;
};

/* Initializes the decoder with the given number of lanes (connections) to `port`. */
void portforward_init(struct portforward *forward, uint16_t port, size_t lanes);

/* Adds a lane (connection) to `port`. Asserts that there are at most PORTFORWARD_LANES_MAX lanes. */
void portforward_add(struct portforward *forward, uint16_t port);

/* Decodes one message. Fails with ERR_PROTOCOL if the channel or the port was not requested. */
int portforward_decode(struct portforward *forward, const unsigned char *message, size_t length,
                       struct portforward_event *ret_event, struct err *err) __attribute__((warn_unused_result));

/* Returns the number of the lane's data channel. */
unsigned char portforward_channel(size_t lane);

#endif
