/*
 * util/format.h - names in a sentence, words of a shell command, and words that are alike. Pure.
 */
#ifndef UTIL_FORMAT_H
#define UTIL_FORMAT_H

#include <stddef.h>
#include <stdint.h>

#include "util/str.h"

/* The ending of a regular noun, for a count of any integer type: `"%zu server%s", count, PLURAL(count)`. */
#define PLURAL(count) ((count) == 1 ? "" : "s")

/* "a, b and c"; a long list ends with "and N more". A new string. */
char *list_names(const struct strv *names) __attribute__((warn_unused_result));

/* A number of bytes for people: "3.4 MiB"; a new string. */
char *size_text(uint64_t bytes) __attribute__((warn_unused_result));

/*
 * Letters to insert, remove, replace or swap with their neighbour to make one word the other, in upper or lower case;
 * SIZE_MAX: a word is too long to be compared.
 */
size_t format_edit_distance(const char *a, const char *b);

/* The candidate that is most like word: by format_edit_distance, or because one contains the other. NULL: none is near. */
const char *format_nearest(const char *word, const struct strv *candidates);

/* text with quotes for a POSIX shell if necessary; a new string. */
char *shell_quote(const char *text) __attribute__((warn_unused_result));

/* Each of them as shell_quote makes it, after a space; a new string. */
char *shell_quote_all(const struct strv *texts) __attribute__((warn_unused_result));

#endif
