/*
 * far.h - a TCP relay on 127.0.0.1 that moves a server far away: it adds a round trip time, or counts round trips.
 *
 * To count, it holds back all answers of the server, and all new connections, until both sides have been silent for a
 * while, and then lets them through together: that is one round trip. A side that is slower than this can only raise
 * the count. So the lowest count of several runs is the true one, on any machine.
 */
#ifndef SUPPORT_FAR_H
#define SUPPORT_FAR_H

#include <stdbool.h>
#include <stdint.h>

struct far_options {
	const char *address; /* of the server: IPv4; NULL: 127.0.0.1 */
	uint16_t port;
	bool counts;
	/* The server has only HTTP/1.1: further connections that offer HTTP/2 open at once, as its streams would. */
	bool as_http2;
	int64_t ms; /* of a round trip; if it counts, of the silence */
};

struct far;

/* Listens, and starts a thread. Aborts if the system refuses. */
struct far *far_start(const struct far_options *options);

uint16_t far_port(const struct far *far);

/* Ends and frees it. Returns the round trips that were counted. */
unsigned far_stop(struct far *far);

#endif
