#include "util/encoding.h"

#include <stdbool.h>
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

/*
 * Returns true if the text is UTF-16. It is recognized by a byte order mark, or by a zero byte in each of the first two
 * characters.
 */
static bool is_utf16(const unsigned char *bytes, size_t length, bool *ret_big)
{
	*ret_big = length >= 2 && (bytes[0] == 0xfe || bytes[0] == 0);
	if (length < 2)
		return false;
	if ((bytes[0] == 0xff && bytes[1] == 0xfe) || (bytes[0] == 0xfe && bytes[1] == 0xff))
		return true;
	return length >= 4 && !bytes[0] != !bytes[1] && !bytes[0] == !bytes[2] && !bytes[1] == !bytes[3];
}

static unsigned unit_at(const unsigned char *at, bool big)
{
	return big ? (unsigned)at[0] << 8 | at[1] : (unsigned)at[1] << 8 | at[0];
}

static int convert_utf16(const struct buf *text, bool big, struct buf *out, struct err *err)
{
	const unsigned char *at = (const unsigned char *)text->data, *end = at + text->len;

	for (; end - at >= 2; at += 2) {
		unsigned unit = unit_at(at, big), next = end - at >= 4 ? unit_at(at + 2, big) : 0;

		if (unit >= 0xd800 && unit < 0xdc00 && next >= 0xdc00 && next < 0xe000) {
			buf_add_utf8(out, 0x10000 + ((unit - 0xd800u) << 10) + (next - 0xdc00u));
			at += 2;
		} else if (unit == 0 || (unit >= 0xd800 && unit < 0xe000)) {
			break;
		} else {
			buf_add_utf8(out, unit);
		}
	}
	return at == end ? 0 : err_set(err, ERR_INVALID, "the text is invalid UTF-16: " TEXT_IN_LINE);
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
	bool big;

	if (text->len == 0)
		return 0;
	if (is_utf16((const unsigned char *)text->data, text->len, &big)) {
		struct buf converted = { .max = BUF_TEXT_MAX, .secret = text->secret };

		if (convert_utf16(text, big, &converted, err) < 0) {
			buf_release(&converted);
			return -1;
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
