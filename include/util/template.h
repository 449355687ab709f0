/*
 * util/template.h - fills in the placeholders of a text template that is built into the plugin. Performs no I/O.
 *
 * "@name@" is replaced with the value of the key `name`. A string is escaped as it would be inside double quotes in
 * JSON or YAML, and any other value is written as JSON.
 *
 * The lines between "%if name" and "%end" are omitted if the key `name` does not exist. These blocks cannot be nested.
 */
#ifndef UTIL_TEMPLATE_H
#define UTIL_TEMPLATE_H

#include <cjson/cJSON.h>

#include "util/buf.h"

/*
 * Appends the filled-in template to `out`, with `indent` before each line. A placeholder without a value is a
 * programming error, which triggers an assertion.
 */
void template_fill(const char *text, const cJSON *values, const char *indent, struct buf *out);

#endif
