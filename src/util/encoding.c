#include "util/encoding.h"

#include <iconv.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "util/mem.h"
#include "util/str.h"

#define MARK         "\xef\xbb\xbf" /* U+FEFF in UTF-8 */
#define MARK_LENGTH  ((size_t)3)
#define CTRL_Z       '\x1a'
#define TEXT_IN_LINE "save the file as UTF-8"

const char *encoding_curly_quote(const char *text, size_t length)
{
	static const char *const quotes[] = { "\u201c", "\u201d", "\u201e", "\u2018", "\u2019", "\u00ab", "\u00bb" };

	for (size_t i = 0; i < ARRAY_SIZE(quotes); i++)
		if (length >= strlen(quotes[i]) && memcmp(text, quotes[i], strlen(quotes[i])) == 0)
			return quotes[i];
	return NULL;
}

/* ------------------------------------------------------------------------------------------- UTF-16 */

const char *encoding_utf16_name(const char *text, size_t length)
{
	if (length >= 2 && memcmp(text, "\xff\xfe", 2) == 0)
		return "UTF-16LE";
	if (length >= 2 && memcmp(text, "\xfe\xff", 2) == 0)
		return "UTF-16BE";
	if (length >= 4 && text[0] && !text[1] && text[2] && !text[3])
		return "UTF-16LE";
	if (length >= 4 && !text[0] && text[1] && !text[2] && text[3])
		return "UTF-16BE";
	return NULL;
}

size_t encoding_convert(const char *name, char *text, size_t length, struct buf *out)
{
	iconv_t converter = iconv_open("UTF-8", name);
	const size_t size = 2 * length + 1;
	_cleanup_free_ char *converted = xmalloc(size);
	char *end = converted;
	size_t left = length, room = size;

	if ((intptr_t)converter == -1)
		return 0;
	iconv(converter, &text, &left, &end, &room);
	iconv_close(converter);
	if (buf_add(out, converted, size - room) < 0)
		left = length;
	mem_wipe(converted, size - room);
	return length - left;
}

/* -------------------------------------------------------------------------------------------- UTF-8 */

static int check_utf8(const struct buf *text, struct err *err)
{
	const char *end = buf_text(text) + text->len;
	size_t line = 1;

	for (const char *at = buf_text(text); at < end;) {
		uint32_t point;
		size_t length = str_decode_utf8(at, &point);

		if (length == 0)
			return err_set(err, ERR_INVALID,
			               "line %zu: byte 0x%02X is not valid UTF-8 (the file may be encoded as Latin-1 "
			               "or Windows-1252): " TEXT_IN_LINE,
			               line, (unsigned char)*at);
		line += *at == '\n';
		at += length;
	}
	return 0;
}

/*
 * Normalizes line endings, and removes byte order marks and a trailing Ctrl-Z. A lone "\r" is treated as a line ending
 * (classic Mac OS) only if the text contains no "\n".
 */
static void simplify(struct buf *text)
{
	bool has_newline = memchr(text->data, '\n', text->len) != NULL, starts_line = true;
	char *to = text->data, *end = text->data + text->len, *last;

	for (const char *at = text->data; at < end; at++) {
		if (starts_line && (size_t)(end - at) >= MARK_LENGTH && memcmp(at, MARK, MARK_LENGTH) == 0) {
			at += MARK_LENGTH - 1;
			continue;
		}
		if (*at == '\r' && at + 1 < end && at[1] == '\n')
			continue;
		*to = *at == '\r' && !has_newline ? '\n' : *at;
		starts_line = *to++ == '\n';
	}
	for (last = to; last > text->data && strchr(" \n\x1a", last[-1]) && last[-1]; last--)
		if (last[-1] == CTRL_Z)
			to = last - 1;
	text->len = (size_t)(to - text->data);
	memset(to, 0, (size_t)(end - to));
}

int encoding_to_utf8(struct buf *text, struct err *err)
{
	const char *utf16 = encoding_utf16_name(text->data, text->len);

	if (utf16) {
		struct buf converted = { .max = BUF_TEXT_MAX, .secret = text->secret };

		/* UTF-32 starts like UTF-16, but would be converted to text with NUL characters. */
		if (encoding_convert(utf16, text->data, text->len, &converted) < text->len ||
		    strlen(buf_text(&converted)) < converted.len) {
			buf_release(&converted);
			return err_set(err, ERR_INVALID, "the text is invalid UTF-16: " TEXT_IN_LINE);
		}
		converted.max = converted.len > text->max ? converted.len : text->max;
		buf_release(text);
		*text = converted;
	}
	if (check_utf8(text, err) < 0)
		return -1;
	if (text->len > 0)
		simplify(text);
	return 0;
}
