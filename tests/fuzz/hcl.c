/* HCL of any origin: what is read is an object, whose JSON reads as the same again. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "util/hcl.h"
#include "util/json.h"
#include "util/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* An infinite number does not equal itself, so such a document is compared by the length of its text. */
static bool says_the_same(const cJSON *a, const cJSON *b)
{
	_cleanup_free_ char *left = json_text(a), *right = json_text(b);

	return json_equal(a, a) ? json_equal(a, b) : strlen(left) == strlen(right);
}

/* The canonical text has the same meaning, and is its own canonical text. */
static void check_canonical(const uint8_t *data, size_t size)
{
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_json_ cJSON *json = NULL, *again = NULL;
	_cleanup_free_ char *text = NULL, *text_again = NULL;

	if (hcl_parse_canonical((const char *)data, size, NULL, &json, &text, &err) < 0)
		abort();
	if (!text || strlen(text) > HCL_TEXT_MAX)
		return;
	if (hcl_parse_canonical(text, strlen(text), NULL, &again, &text_again, &err) < 0)
		abort();
	if (!str_equal(text, text_again) || !says_the_same(json, again))
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_json_ cJSON *json = NULL, *again = NULL, *plain = NULL;
	_cleanup_free_ char *text = NULL, *text_again = NULL;

	if (hcl_parse((const char *)data, size, &json, &err) < 0) {
		if (!err_is_set(&err) || json)
			abort();
		return 0;
	}
	if (!cJSON_IsObject(json))
		abort();
	check_canonical(data, size);
	text = json_text(json);
	if (strlen(text) > HCL_TEXT_MAX)
		return 0;
	if (hcl_parse(text, strlen(text), &again, &err) < 0 || json_parse(text, strlen(text), &plain, &err) < 0)
		abort();
	/* A fraction may come back with other digits for the same double. */
	replace_string(&text, json_text(plain));
	text_again = json_text(again);
	/* Bytes that are not UTF-8 are all written as U+FFFD, so that two keys may become one. */
	if (strcmp(text, text_again) != 0 && !strstr(text, "\ufffd"))
		abort();
	return 0;
}
