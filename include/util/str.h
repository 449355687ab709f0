/*
 * util/str.h - strings and lists of strings. Pure.
 */
#ifndef UTIL_STR_H
#define UTIL_STR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "util/mem.h"

/* NULL is equal to NULL and to nothing else. */
bool str_equal(const char *a, const char *b);

/* ASCII only, whatever the locale. */
bool str_equal_nocase(const char *a, const char *b);
bool str_starts_with(const char *text, const char *prefix) __attribute__((nonnull));
bool str_ends_with(const char *text, const char *suffix) __attribute__((nonnull));

/* Whether text is in the list, which ends with NULL. */
bool str_is_one_of(const char *text, const char *const *list);

/* Whether text contains one of the words, which end with NULL. */
bool str_has_any(const char *text, const char *const *words);
bool str_has_any_nocase(const char *text, const char *const *words);

/* The last place of the character in the first length bytes; NULL: none. */
const char *str_last(const char *text, size_t length, char character) __attribute__((nonnull));

/* As strcmp, but compares integers in the text by value: server-9 is before server-10. */
int str_compare_natural(const char *a, const char *b) __attribute__((nonnull));

static inline bool str_is_empty(const char *text)
{
	return !text || !*text;
}

/* Whether text contains a control character (C0 or DEL), which could end a header or a line. */
bool str_has_control(const char *text) __attribute__((nonnull));

/* Removes white space from both ends; a new string. length may be more than text has. */
char *str_trim(const char *text, size_t length) __attribute__((warn_unused_result, nonnull));

/* The same, and replaces white space in the text by single spaces. */
char *str_one_line(const char *text, size_t length) __attribute__((warn_unused_result, nonnull));

/* The first line of *text without its newline, as a new string; moves *text to the next one. */
char *str_next_line(const char **text) __attribute__((warn_unused_result, nonnull));

/* Converts a decimal integer; -1: text is something else, too large, or NULL. */
int str_to_int64(const char *text, int64_t *ret_value) __attribute__((warn_unused_result));
int str_to_uint64(const char *text, uint64_t *ret_value) __attribute__((warn_unused_result));

/*
 * A printable copy on one line, necessary for all text from outside: control characters, bidirectional overrides and
 * bytes that are not UTF-8 become visible (^[, \n, \xNN, <U+202E>). Ends with "..." after max_bytes; 0, like larger
 * numbers, is STR_VISIBLE_MAX.
 */
#define STR_VISIBLE_MAX ((size_t)64 * 1024)
char *str_visible(const char *text, size_t max_bytes) __attribute__((warn_unused_result, nonnull));

/* The length of the UTF-8 sequence at text, and its code point. 0: it is invalid, or not complete. */
size_t str_decode_utf8(const char *at, uint32_t *ret_point) __attribute__((nonnull));

/* A copy with U+FFFD for each byte that is not part of valid UTF-8. */
char *str_utf8(const char *text) __attribute__((warn_unused_result, nonnull));

/*
 * Makes JSON or YAML safe for a terminal: DEL, C1 control characters and bidirectional overrides, which only
 * double-quoted strings may contain, become \uXXXX, and bytes that are not UTF-8 become U+FFFD. Returns text, or a new
 * string and wipes and frees text.
 */
char *str_escape(char *text) __attribute__((warn_unused_result, nonnull));

/* Whether str_escape would change text. */
bool str_has_odd(const char *text) __attribute__((nonnull));

/* A list of strings, which it owns. items is NULL, or ends with NULL. */
struct strv {
	char **items;
	size_t count;
};

#define STRV_INIT { 0 }

void strv_add(struct strv *list, const char *text) __attribute__((nonnull));
void strv_addf(struct strv *list, const char *format, ...) __attribute__((format(printf, 2, 3)));
void strv_take(struct strv *list, char *text) __attribute__((nonnull)); /* text is then owned by list */
bool strv_contains(const struct strv *list, const char *text);

/* Adds text unless the list has it already. */
void strv_add_once(struct strv *list, const char *text) __attribute__((nonnull));

/* Adds the strings of from: all, or those that except does not have. */
void strv_add_all(struct strv *list, const struct strv *from);
void strv_add_except(struct strv *list, const struct strv *from, const struct strv *except);

/* Sorts by strcmp; keeps duplicates. */
void strv_sort(struct strv *list);

/* strv_contains for a sorted list, in logarithmic time. False for NULL. */
bool strv_search(const struct strv *list, const char *text);

/* "a, b and c", with last_separator before the last string; a new string. */
char *strv_join(const struct strv *list, const char *separator, const char *last_separator)
	__attribute__((warn_unused_result));

/* Adds the parts of text between the separators, including empty ones. */
void strv_split(struct strv *list, const char *text, char separator);

void strv_release(struct strv *list);
void strv_release_secret(struct strv *list); /* wipes the strings */

#define _cleanup_strv_ __attribute__((cleanup(strv_release)))

#endif
