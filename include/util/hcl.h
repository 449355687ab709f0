/*
 * util/hcl.h - converts HCL to cJSON, as far as Consul's configuration uses HCL. Pure.
 *
 * That is HCL 1, which has no functions or expressions: attributes (`server = true`), blocks (`ports { http = 8500 }`,
 * also with labels), lists, objects, strings with escapes, heredocs, numbers, booleans and three kinds of comments.
 *
 * As in Consul, a text that begins with "{" is JSON; blocks and lists with the same name become one list; and of other
 * values with the same name the last counts. A single block becomes an object, though Consul may need a list of one there:
 * the result is for reading, and is not always a file that Consul takes.
 */
#ifndef UTIL_HCL_H
#define UTIL_HCL_H

#include <stddef.h>

#include <cjson/cJSON.h>

#include "util/err.h"

/* Maximum size of the text (that of a ConfigMap), and of the nesting of blocks, objects and lists. */
#define HCL_TEXT_MAX  ((size_t)1024 * 1024)
#define HCL_DEPTH_MAX 50

/* Converts the text to one object, owned by the caller. ERR_INVALID: "line N: message"; ERR_TOO_LARGE past a limit. */
int hcl_parse(const char *text, size_t length, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result, nonnull));

/* The same; *ret_bare is the text without its comments, with the same line numbers: a new string, or NULL if it is JSON. */
int hcl_parse_bare(const char *text, size_t length, cJSON **ret_json, char **ret_bare, struct err *err)
	__attribute__((warn_unused_result, nonnull));

#endif
