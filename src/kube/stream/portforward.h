/*
 * kube/stream/portforward.h - decodes the messages of pods/portforward (v4.channel.k8s.io). Pure.
 *
 * One WebSocket carries several connections to the pod, here called lanes: the request's query names the port of each
 * of them. Lane i has channel 2i for its data and 2i+1 for its error. The stream of each channel begins
 * with the port number, two bytes, little-endian.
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
	unsigned char prefix[2 * PORTFORWARD_LANES_MAX]; /* bytes of the port number read so far, of each channel */
};

enum portforward_kind {
	PORTFORWARD_NOTHING, /* an empty message, or the port number */
	PORTFORWARD_DATA,
	PORTFORWARD_ERROR, /* data is the error: the connection in the pod failed */
};

struct portforward_event {
	enum portforward_kind kind;
	size_t lane;
	const unsigned char *data; /* borrowed from the message */
	size_t length;
};

/* Begins with that many lanes to port. */
void portforward_init(struct portforward *forward, uint16_t port, size_t lanes);

/* One more lane, up to PORTFORWARD_LANES_MAX (asserted). */
void portforward_add(struct portforward *forward, uint16_t port);

/* Decodes one message. ERR_PROTOCOL: another channel or port than requested. */
int portforward_decode(struct portforward *forward, const unsigned char *message, size_t length,
                       struct portforward_event *ret_event, struct err *err) __attribute__((warn_unused_result));

/* The channel for the lane's data. */
unsigned char portforward_channel(size_t lane);

#endif
