/*
 * kube/stream/exchange.h - sends one request to a TCP port in a pod and reads the response, for protocols other than
 * HTTP.
 *
 * The user needs the same RBAC permissions as for kube/stream/tunnel.h.
 */
#ifndef KUBE_EXCHANGE_H
#define KUBE_EXCHANGE_H

#include <stddef.h>
#include <stdint.h>

#include "kube/rest/client.h"

struct kube_exchange {
	const char *namespace_name;
	const char *pod;
	uint16_t port;
	const void *question;
	size_t question_length;
	unsigned char *answer; /* Receives the first answer_length bytes of the response. */
	size_t answer_length;
};

/*
 * Sends the request, and blocks until the `answer` buffer is full or deadline_ms is reached. Error messages begin with
 * "pod NAME port N".
 */
int kube_exchange(struct kube_client *client, const struct kube_exchange *exchange, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
