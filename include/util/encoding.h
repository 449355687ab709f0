/* util/encoding.h - converts text files from Windows, spreadsheets and old editors to plain UTF-8. Performs no I/O. */
#ifndef UTIL_ENCODING_H
#define UTIL_ENCODING_H

#include "util/buf.h"
#include "util/err.h"

/*
 * Converts a file's text in place. UTF-16 is converted to UTF-8, and all line endings become "\n". Byte order marks
 * (including those inside concatenated files) and a trailing Ctrl-Z are removed. If the text is neither UTF-8 nor
 * UTF-16, fails with ERR_INVALID and the line number, and leaves the text unchanged.
 */
int encoding_to_utf8(struct buf *text, struct err *err) __attribute__((warn_unused_result, nonnull));

/*
 * Returns "UTF-16LE" or "UTF-16BE" if the text starts with such a byte order mark, or has a zero byte in each of its
 * first two characters. Otherwise, returns NULL.
 */
const char *encoding_utf16_name(const char *text, size_t length);

/*
 * Appends the text, whose encoding has a name from encoding_utf16_name, to `out` in UTF-8. Stops before an invalid or
 * incomplete character, and returns the number of bytes that were converted. Does not modify the text.
 */
size_t encoding_convert(const char *name, char *text, size_t length, struct buf *out) __attribute__((nonnull));

/*
 * Returns the typographic quotation mark at the start of the text as a static string, or NULL if there is none. Word
 * processors substitute such marks for " and '.
 */
const char *encoding_curly_quote(const char *text, size_t length) __attribute__((nonnull));

#endif
