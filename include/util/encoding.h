/*
 * util/encoding.h - text files as Windows, spreadsheets and old editors save them, as plain UTF-8. Pure.
 */
#ifndef UTIL_ENCODING_H
#define UTIL_ENCODING_H

#include "util/buf.h"
#include "util/err.h"

/*
 * Converts the text of a file in place: UTF-16 becomes UTF-8, all line ends become "\n", and byte order marks (also those
 * inside joined files) and a Ctrl-Z at the end are removed. ERR_INVALID names the line that is neither UTF-8 nor UTF-16;
 * text is then unchanged.
 */
int encoding_to_utf8(struct buf *text, struct err *err) __attribute__((warn_unused_result, nonnull));

/* The typographic quotation mark at the start of text, as word processors put it for " and '; NULL: none. Static. */
const char *encoding_curly_quote(const char *text, size_t length) __attribute__((nonnull));

#endif
