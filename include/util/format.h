/*
 * util/format.h - formats lists of names, sizes and URLs, quotes shell arguments, and finds similar words. Performs no
 * I/O.
 */
#ifndef UTIL_FORMAT_H
#define UTIL_FORMAT_H

#include <stddef.h>
#include <stdint.h>

#include "util/str.h"

/*
 * Evaluates to the plural suffix of a regular noun, for a count of any integer type. An example is `"%zu server%s",
 * count, PLURAL(count)`.
 */
#define PLURAL(count) ((count) == 1 ? "" : "s")

/* Returns the names as a new string of the form "a, b and c". A long list is truncated and ends with "and N more". */
char *list_names(const struct strv *names) __attribute__((warn_unused_result));

/* Works like strv_join, but replaces the texts after the first `max` with "N more". */
char *list_first(const struct strv *texts, size_t max, const char *separator, const char *last_separator)
	__attribute__((warn_unused_result));

/* Returns a human-readable size as a new string, such as "3.4 MiB". */
char *size_text(uint64_t bytes) __attribute__((warn_unused_result));

/*
 * Returns the number of insertions, deletions, substitutions and swaps of adjacent letters that turn one word into the
 * other, ignoring case. Returns SIZE_MAX if a word is too long to compare.
 */
size_t format_edit_distance(const char *a, const char *b);

/*
 * Returns the candidate that is most similar to `word`, or NULL if no candidate is similar enough. Two words are
 * similar if their edit distance is small, or if one word contains the other.
 */
const char *format_nearest(const char *word, const struct strv *candidates);

/* Returns a part of a URL as a new string. Only `name` is percent-encoded, as in buf_add_url. */
char *format_url(const char *prefix, const char *name, const char *suffix) __attribute__((warn_unused_result));

/* Returns the text as a new string, quoted for a POSIX shell if necessary. */
char *shell_quote(const char *text) __attribute__((warn_unused_result));

/* Returns a new string that contains all texts, each quoted with shell_quote and preceded by a space. */
char *shell_quote_all(const struct strv *texts) __attribute__((warn_unused_result));

#endif
