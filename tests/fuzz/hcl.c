/* HCL of any origin: what is read is an object, whose JSON reads as the same again. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "util/hcl.h"
#include "util/json.h"
#include "util/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* cJSON_Compare would take twice as long for each level of nested objects. */
static bool prints_alike(const cJSON *a, const cJSON *b)
{
	_cleanup_free_ char *left = json_text(a), *right = json_text(b);

	return strcmp(left, right) == 0;
}

/* Without its comments, it says the same. */
static void check_bare(const uint8_t *data, size_t size)
{
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_json_ cJSON *json = NULL, *again = NULL;
	_cleanup_free_ char *bare = NULL;

	if (hcl_parse_bare((const char *)data, size, &json, &bare, &err) < 0)
		abort();
	if (bare && (hcl_parse(bare, strlen(bare), &again, &err) < 0 || !prints_alike(json, again)))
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
	check_bare(data, size);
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
