/* util/str.h - provides helpers for strings and lists of strings. Performs no I/O. */
#ifndef UTIL_STR_H
#define UTIL_STR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "util/mem.h"

/* Returns true if the strings are equal. NULL is equal only to NULL. */
bool str_equal(const char *a, const char *b);

/* Works like str_equal, but ignores the case of ASCII letters, regardless of the locale. */
bool str_equal_nocase(const char *a, const char *b);
bool str_starts_with(const char *text, const char *prefix) __attribute__((nonnull));
bool str_ends_with(const char *text, const char *suffix) __attribute__((nonnull));

/* Builds a NULL-terminated list that lives until the end of the enclosing block. */
#define WORDS(...) ((const char *const[]){ __VA_ARGS__, NULL })

/* Returns true if the text is in the NULL-terminated list. */
bool str_is_one_of(const char *text, const char *const *list);

/* Returns true if the text contains any word of the NULL-terminated list. */
bool str_has_any(const char *text, const char *const *words);
bool str_has_any_nocase(const char *text, const char *const *words);

/* Returns the last occurrence of the character in the first `length` bytes, or NULL. */
const char *str_last(const char *text, size_t length, char character) __attribute__((nonnull));

/* Works like strcmp, but compares embedded integers by value, so that "server-9" sorts before "server-10". */
int str_compare_natural(const char *a, const char *b) __attribute__((nonnull));

static inline bool str_is_empty(const char *text)
{
	return !text || !*text;
}

/* Returns true if the text contains a control character (C0 or DEL), which could end a header or a line. */
bool str_has_control(const char *text) __attribute__((nonnull));

/*
 * Returns a copy of at most `length` bytes of the text, without leading and trailing white space. `length` may exceed
 * the length of the text.
 */
char *str_trim(const char *text, size_t length) __attribute__((warn_unused_result, nonnull));

/* Works like str_trim, and also replaces each run of white space inside the text with a single space. */
char *str_one_line(const char *text, size_t length) __attribute__((warn_unused_result, nonnull));

/* Returns the first line of *text as a new string without its newline, and advances *text to the next line. */
char *str_next_line(const char **text) __attribute__((warn_unused_result, nonnull));

/* These functions parse a decimal integer. They return -1 if text is NULL, is not an integer, or is out of range. */
int str_to_int64(const char *text, int64_t *ret_value) __attribute__((warn_unused_result));
int str_to_uint64(const char *text, uint64_t *ret_value) __attribute__((warn_unused_result));

/*
 * str_visible returns a printable, single-line copy of the text. Use it for all untrusted text. Control characters,
 * bidirectional overrides and invalid UTF-8 bytes are escaped (^[, \n, \xNN, <U+202E>). The copy is truncated with
 * "..." after max_bytes. If max_bytes is 0 or larger than STR_VISIBLE_MAX, STR_VISIBLE_MAX is used.
 */
#define STR_VISIBLE_MAX ((size_t)64 * 1024)
char *str_visible(const char *text, size_t max_bytes) __attribute__((warn_unused_result, nonnull));

/*
 * Decodes the UTF-8 sequence at `at` into *ret_point, and returns its length. Returns 0 if the sequence is invalid or
 * incomplete.
 */
size_t str_decode_utf8(const char *at, uint32_t *ret_point) __attribute__((nonnull));

/* Returns a copy of the text in which each invalid UTF-8 byte is replaced with U+FFFD. */
char *str_utf8(const char *text) __attribute__((warn_unused_result, nonnull));

/*
 * Makes JSON or YAML text safe to print on a terminal. DEL, C1 control characters and bidirectional overrides are
 * replaced with \uXXXX. The caller must ensure that these characters occur only in double-quoted strings, where that
 * escape is valid. Invalid UTF-8 bytes are replaced with U+FFFD.
 *
 * Takes ownership of `text`. Returns `text` itself if nothing needs escaping. Otherwise wipes and frees `text`, and
 * returns a new string.
 */
char *str_escape(char *text) __attribute__((warn_unused_result, nonnull));

/* Returns true if str_escape would change the text. */
bool str_has_odd(const char *text) __attribute__((nonnull));

/* This list owns its strings. `items` is either NULL or a NULL-terminated array. */
struct strv {
	char **items;
	size_t count;
};

#define STRV_INIT { 0 }

void strv_add(struct strv *list, const char *text) __attribute__((nonnull));
void strv_addf(struct strv *list, const char *format, ...) __attribute__((format(printf, 2, 3)));
void strv_take(struct strv *list, char *text) __attribute__((nonnull)); /* Takes ownership of text. */
bool strv_contains(const struct strv *list, const char *text);
bool strv_intersect(const struct strv *a, const struct strv *b); /* True if a string is in both lists. */

/* Adds the text, unless the list already contains it. strv_merge does this for each string in `from`. */
void strv_add_once(struct strv *list, const char *text) __attribute__((nonnull));
void strv_merge(struct strv *list, const struct strv *from);

/* strv_add_all appends copies of all strings in `from`. strv_add_except skips the strings that are in `except`. */
void strv_add_all(struct strv *list, const struct strv *from);
void strv_add_except(struct strv *list, const struct strv *from, const struct strv *except);

/* Sorts the list using strcmp. Duplicates are kept. */
void strv_sort(struct strv *list);

/* Works like strv_contains, but uses a binary search, so the list must be sorted. Returns false if text is NULL. */
bool strv_search(const struct strv *list, const char *text);

/* Joins the strings into a new string, such as "a, b and c". last_separator is used before the last string. */
char *strv_join(const struct strv *list, const char *separator, const char *last_separator)
	__attribute__((warn_unused_result));

/* Adds the parts of text between the separators, including empty ones. */
void strv_split(struct strv *list, const char *text, char separator);

void strv_release(struct strv *list);
void strv_release_secret(struct strv *list); /* Wipes the strings before freeing them. */

#define _cleanup_strv_ __attribute__((cleanup(strv_release)))

#endif
