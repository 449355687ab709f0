/* Parses the JSON and YAML that tests contain. The test fails if a text is invalid. The caller owns each result. */
#ifndef TEST_PARSED_H
#define TEST_PARSED_H

#include <string.h>

#include <criterion/criterion.h>

#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

static inline cJSON *parsed_json(const char *text)
{
	_cleanup_err_ struct err err = ERR_INIT;
	cJSON *json = NULL;

	cr_assert_eq(json_parse(text, strlen(text), &json, &err), 0, "%s: %s", text, err.message);
	return json;
}

/* Returns NULL for NULL. */
static inline cJSON *parsed_yaml(const char *text)
{
	_cleanup_err_ struct err err = ERR_INIT;
	cJSON *json = NULL;

	if (text)
		cr_assert_eq(yaml_parse_first(text, strlen(text), &json, &err), 0, "%s: %s", text, err.message);
	return json;
}

/* Returns a copy in which each ' is a ". JSON with single quotes is easier to read in a C string. */
static inline char *with_double_quotes(const char *text)
{
	char *copy = xstrdup(text);

	for (char *at = copy; (at = strchr(at, '\''));)
		*at = '"';
	return copy;
}

/* Parses JSON that has single quotes. */
static inline cJSON *parsed_quoted(const char *text)
{
	_cleanup_free_ char *json = with_double_quotes(text);

	return parsed_json(json);
}

#endif
