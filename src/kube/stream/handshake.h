/*
 * kube/stream/handshake.h - the HTTP/1.1 upgrade to a WebSocket: writes the request, and reads the answer piece by piece.
 * Pure.
 *
 * A 101 that follows RFC 6455, section 4, ends the answer; bytes after its head are the first frames, for the caller.
 * Any other status is a refusal, whose body is read for kube_status_error (kube/rest/status.h): by Content-Length, in
 * chunks, or up to the end of the connection, but at most HANDSHAKE_BODY_MAX bytes.
 */
#ifndef KUBE_STREAM_HANDSHAKE_H
#define KUBE_STREAM_HANDSHAKE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/buf.h"
#include "util/err.h"

/* Most bytes of an answer's head, informational answers before it (100, 103) included. */
#define HANDSHAKE_HEAD_MAX ((size_t)32 * 1024)
/* Most bytes of a refusal's body that are kept. */
#define HANDSHAKE_BODY_MAX ((size_t)64 * 1024)

/* A Sec-WebSocket-Key: 16 random bytes, base64, and a NUL. */
struct handshake_key {
	char text[25];
};

/* ERR_FAILED: the system has no random bytes. */
int handshake_key_make(struct handshake_key *ret_key, struct err *err) __attribute__((warn_unused_result));

/* All strings are borrowed for the call. */
struct handshake_request {
	const char *path;           /* "/api/v1/…?query", escaped */
	const char *authority;      /* "host:port" */
	const char *protocol;       /* one subprotocol */
	const char *const *headers; /* more lines, without line ends: "Authorization: Bearer …" */
	size_t header_count;
	const struct handshake_key *key;
};

/*
 * Appends the request to out, which must be secret if headers contain credentials. ERR_INVALID, with nothing appended:
 * a path or header contains a control character, which could end a line.
 */
int handshake_request_render(const struct handshake_request *request, struct buf *out, struct err *err)
	__attribute__((warn_unused_result));

enum handshake_phase {
	HANDSHAKE_READING,  /* feed more */
	HANDSHAKE_ACCEPTED, /* 101: frames follow */
	HANDSHAKE_REFUSED,  /* status and body are read */
};

struct handshake_answer {
	/* out */
	enum handshake_phase phase;
	long status;         /* 0: not read yet */
	struct buf body;     /* of a refusal */

	/* for handshake.c only */
	const struct handshake_key *key;
	const char *protocol;
	int state;
	struct buf line;
	size_t head_length;
	uint64_t left; /* of the body, or of the chunk */
	bool chunked;
	bool has_length;
	bool upgrades; /* Upgrade: websocket */
	bool switches; /* Connection: Upgrade */
	bool accepts;  /* the right Sec-WebSocket-Accept */
	bool has_accept;
	bool extends;         /* Sec-WebSocket-Extensions, which was not asked for */
	char *named_protocol; /* Sec-WebSocket-Protocol */
};

/* key and protocol are those of the request, borrowed until release. */
void handshake_answer_init(struct handshake_answer *answer, const struct handshake_key *key, const char *protocol);
void handshake_answer_release(struct handshake_answer *answer);

/*
 * Reads the next bytes while phase is HANDSHAKE_READING; *ret_used is how many belong to the answer. ERR_PROTOCOL: not
 * HTTP, or an invalid 101. ERR_TOO_LARGE: the head is above its limit. After a failure only release is allowed.
 */
int handshake_answer_feed(struct handshake_answer *answer, const void *bytes, size_t count, size_t *ret_used,
			  struct err *err) __attribute__((warn_unused_result));

/* Call it at the end of the connection. A refusal becomes HANDSHAKE_REFUSED, with the body so far; else ERR_PROTOCOL. */
int handshake_answer_end(struct handshake_answer *answer, struct err *err) __attribute__((warn_unused_result));

#endif
