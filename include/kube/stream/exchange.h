/*
 * kube/stream/exchange.h - one question and its answer on a TCP port in a pod, for protocols other than HTTP.
 *
 * RBAC: as kube/stream/tunnel.h.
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
	unsigned char *answer; /* gets the beginning of the answer */
	size_t answer_length;
};

/* Blocks until answer is full, until deadline_ms at most. Errors begin with "pod NAME port N". */
int kube_exchange(struct kube_client *client, const struct kube_exchange *exchange, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
