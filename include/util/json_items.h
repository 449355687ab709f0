/*
 * util/json_items.h - whether two JSON arrays have the same objects in any order, without parsing them. Pure.
 *
 * Objects are compared byte for byte, and the arrays must be compact, as Go writes them. So a match proves that the arrays
 * have the same objects; no match proves nothing.
 */
#ifndef UTIL_JSON_ITEMS_H
#define UTIL_JSON_ITEMS_H

#include <stdbool.h>
#include <stddef.h>

struct json_items;

/* Copies text, which must be a valid JSON array of objects. */
struct json_items *json_items_new(const char *text, size_t length);
void json_items_free(struct json_items *items); /* NULL is fine */

/* Whether text, which may be any bytes, is an array that has each of the objects once, and no other value. */
bool json_items_match(const struct json_items *items, const char *text, size_t length);

#endif
