/* Member lists of several servers, with a NUL between them: with the cache, each is read as it is without. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "consul/agent/query_cache.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The same for any order. */
static uint64_t checksum(const struct agent_view *view)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < view->member_count; i++) {
		uint64_t one = (uint64_t)view->members[i].status + 1;

		for (const char *at = view->members[i].name; *at; at++)
			one = one * 131 + (unsigned char)*at;
		sum += one;
	}
	return sum;
}

static void compare(struct query_cache *cache, const char *text, size_t length)
{
	_cleanup_buf_ struct buf body = BUF_INIT(length);
	struct agent_view cached = AGENT_VIEW_INIT, plain = AGENT_VIEW_INIT;

	if (buf_add(&body, text, length) < 0)
		abort();
	query_cache_take_http(cache, &query_questions[QUERY_MEMBERS], 200, &body, &cached);
	query_take_http(&query_questions[QUERY_MEMBERS], 200, buf_text(&body), length, &plain);
	if (cached.members_known != plain.members_known || checksum(&cached) != checksum(&plain))
		abort();
	agent_view_release(&cached);
	agent_view_release(&plain);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct query_cache cache = { 0 };

	for (size_t at = 0; at < size;) {
		size_t length = strnlen((const char *)data + at, size - at);

		compare(&cache, (const char *)data + at, length);
		at += length + 1;
	}
	query_cache_release(&cache);
	return 0;
}
