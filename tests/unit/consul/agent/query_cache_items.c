/* consul/agent/query_cache.h: a match proves that two arrays have the same objects. */
#include <string.h>

#include <criterion/criterion.h>

#include "consul/agent/query_cache.h"
#include "util/mem.h"

#define A "{\"a\":1}"
#define B "{\"a\":12,\"tags\":{\"x\":[{}]}}"
#define C "{\"a\":\"},{\\\"\\\\\"}"

/* The text has no NUL at its end, so that the sanitizer sees a read past it. */
static bool matches(const char *first, const char *text, size_t length)
{
	struct json_items *items = json_items_new(first, strlen(first));
	_cleanup_free_ char *copy = memcpy(xmalloc(length), text, length);
	bool match = json_items_match(items, copy, length);

	json_items_free(items);
	return match;
}

Test(json_items, any_order_matches)
{
	static const char *const texts[] = { "[" A "," B "," C "]", "[" C "," A "," B "]", "[" B "," C "," A "]\n" };

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
		cr_expect(matches(texts[0], texts[i], strlen(texts[i])), "%s", texts[i]);
}

Test(json_items, other_objects_do_not_match)
{
	static const char *const texts[] = {
		"[]", "[" A "]", "[" A "," A "]", "[" A "," C "]", "[" A "," B "," C "]", "[" A B "]", "[" A "," B "]x",
	};

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
		cr_expect_not(matches("[" A "," B "]", texts[i], strlen(texts[i])), "%s", texts[i]);
}

Test(json_items, a_text_that_is_cut_off_or_changed_anywhere_does_not_match)
{
	static const char whole[] = "[" A "," B "," C "]";

	for (size_t i = 0; i < strlen(whole); i++) {
		_cleanup_free_ char *changed = xstrdup(whole);

		changed[i] ^= 1;
		cr_expect_not(matches(whole, whole, i), "%zu bytes", i);
		cr_expect_not(matches(whole, changed, strlen(whole)), "%s", changed);
	}
}
