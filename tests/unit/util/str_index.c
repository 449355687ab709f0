#include <criterion/criterion.h>

#include "util/json.h"

enum { KEYS = 1000 };

Test(str_index, finds_the_last_position_of_each_key_and_no_other_key)
{
	_cleanup_(str_index_release) struct str_index index = { 0 };
	size_t position = 0;

	cr_expect_not(str_index_find(&index, "key-0", NULL));
	for (size_t i = 0; i < 2 * (size_t)KEYS; i++) {
		_cleanup_free_ char *key = xasprintf("key-%zu", i % KEYS);

		str_index_set(&index, key, i);
	}
	cr_expect_eq(index.count, KEYS);
	for (size_t i = 0; i < 2 * (size_t)KEYS; i++) {
		_cleanup_free_ char *key = xasprintf("key-%zu", i);

		cr_assert_eq(str_index_find(&index, key, &position), i < KEYS, "%s", key);
		cr_assert(i >= KEYS || position == i + KEYS, "%s", key);
	}
	cr_expect_not(str_index_find(&index, NULL, NULL));
}

Test(str_index, large_json_objects_are_equal_in_any_order_of_their_members)
{
	_cleanup_json_ cJSON *ascending = cJSON_CreateObject(), *descending = cJSON_CreateObject();

	for (int i = 0; i < KEYS; i++) {
		_cleanup_free_ char *first = xasprintf("%d", i), *last = xasprintf("%d", KEYS - 1 - i);

		cJSON_AddItemToObject(ascending, first, json_string(first));
		cJSON_AddItemToObject(descending, last, json_string(last));
	}
	cr_expect(json_equal(ascending, descending));
	json_set(descending, "7", json_string("8"));
	cr_expect_not(json_equal(ascending, descending));
	json_set(descending, "7", NULL);
	json_set(descending, "seven", json_string("7"));
	cr_expect_not(json_equal(ascending, descending));
}
