/*
 * util/hcl.h - converts the subset of HCL that Consul's configuration uses to cJSON. Performs no I/O.
 *
 * Consul uses HCL 1, which has no functions or expressions. The parser supports attributes (`server = true`), blocks
 * with optional labels (`ports { http = 8500 }`), lists, objects, strings with escapes, heredocs, numbers, booleans and
 * all three comment styles.
 *
 * The parser follows Consul in three respects. Text that begins with "{" is parsed as JSON. Blocks and lists with the
 * same name are merged into one list. For other values with the same name, the last value wins.
 *
 * A single block becomes an object, even where Consul expects a list with one element. The result is therefore suitable
 * for inspection, but Consul may not accept it as a configuration file.
 */
#ifndef UTIL_HCL_H
#define UTIL_HCL_H

#include <stdbool.h>
#include <stddef.h>

#include <cjson/cJSON.h>

#include "util/err.h"

/*
 * HCL_TEXT_MAX is the maximum size of the text, which equals the maximum size of a ConfigMap. HCL_DEPTH_MAX is the
 * maximum nesting depth of blocks, objects and lists. Text in JSON syntax has a higher depth limit.
 */
#define HCL_TEXT_MAX  ((size_t)1024 * 1024)
#define HCL_DEPTH_MAX 50

/*
 * Converts the text to a JSON object, which the caller owns. Fails with ERR_INVALID ("line N: message") for a syntax
 * error, and with ERR_TOO_LARGE if a limit is exceeded.
 */
int hcl_parse(const char *text, size_t length, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result, nonnull));

/*
 * Works like hcl_parse, and also sets *ret_canonical to HCL with the same meaning: without comments, with fixed white
 * space, and sorted by key. *ret_canonical is NULL if the text is JSON.
 *
 * `omits` may be NULL. If it returns true for a path such as "acl.enabled", the canonical text lacks that item, and any
 * block that contained nothing else. *ret_json is always complete.
 */
int hcl_parse_canonical(const char *text, size_t length, bool (*omits)(const char *path), cJSON **ret_json,
			char **ret_canonical, struct err *err) __attribute__((warn_unused_result, nonnull(1, 4, 5, 6)));

#endif
