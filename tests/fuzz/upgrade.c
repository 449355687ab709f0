/* The answer to an upgrade: the first byte says how big the pieces are, and whether the connection ends. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "kube/stream/handshake.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct handshake_key key = { "dGhlIHNhbXBsZSBub25jZQ==" };
	struct handshake_answer answer;
	struct err err = ERR_INIT;
	size_t at = 1, step, used = 0;
	int status = 0;

	if (size == 0)
		return 0;
	step = (data[0] & 0x7f) + 1u;
	handshake_answer_init(&answer, &key, "v4.channel.k8s.io");
	while (status == 0 && at < size && answer.phase == HANDSHAKE_READING) {
		size_t count = size - at < step ? size - at : step;

		status = handshake_answer_feed(&answer, data + at, count, &used, &err);
		if (status == 0 && (used > count || (used < count && answer.phase == HANDSHAKE_READING)))
			abort();
		at += used;
	}
	if (status == 0 && data[0] & 0x80)
		status = handshake_answer_end(&answer, &err);
	if (err_is_set(&err) != (status < 0))
		abort();
	if (status == 0 && answer.phase == HANDSHAKE_ACCEPTED && answer.status != 101)
		abort();
	handshake_answer_release(&answer);
	err_release(&err);
	return 0;
}
