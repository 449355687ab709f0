/*
 * util/template.h - fills the gaps of a text that is part of the program. Pure.
 *
 *     @name@       the value of that key: a string as inside JSON's (and YAML's) double quotes, all else as JSON
 *     %if name     the lines up to "%end" are left out if there is no such key; not nested
 */
#ifndef UTIL_TEMPLATE_H
#define UTIL_TEMPLATE_H

#include <cjson/cJSON.h>

#include "util/buf.h"

/* Adds the lines of text, each after indent. A gap without a value is a programming error (asserted). */
void template_fill(const char *text, const cJSON *values, const char *indent, struct buf *out);

#endif
