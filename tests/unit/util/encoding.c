/* util/encoding.h. */
#include <criterion/criterion.h>

#include "util/encoding.h"
#include "util/mem.h"
#include "util/str.h"

/* Files as they are saved; length 0: up to the first NUL. */
static const struct {
	const char *name;
	const char *bytes;
	size_t length;
	const char *text;
} files[] = {
	{ "plain", "a: é\n", 0, "a: é\n" },
	{ "empty", "", 0, "" },
	{ "Notepad",
	  "\xef\xbb\xbf"
	  "a\r\nb\r\n",
	  0, "a\nb\n" },
	{ "a Macintosh of 1999", "a\rb\r", 0, "a\nb\n" },
	{ "a carriage return among newlines", "a\rb\n", 0, "a\rb\n" },
	{ "UTF-16, little endian",
	  "\xff\xfe"
	  "a\0\r\0\n\0\xe9\0",
	  10, "a\né" },
	{ "UTF-16, big endian", "\xfe\xff\0a\0\n\0b", 8, "a\nb" },
	{ "UTF-16 without a mark", "a\0b\0", 4, "ab" },
	{ "a pair of surrogates", "\xff\xfe\x3d\xd8\x80\xde", 6, "\xf0\x9f\x9a\x80" },
	{ "files joined on Windows",
	  "\xef\xbb\xbf"
	  "a\r\n\xef\xbb\xbf"
	  "b\r\n\x1a",
	  0, "a\nb\n" },
	{ "a mark inside a line stays",
	  "a\xef\xbb\xbf"
	  "b",
	  0,
	  "a\xef\xbb\xbf"
	  "b" },
	{ "Ctrl-Z and what an editor has put after it", "a\n\x1a\r\n", 0, "a\n" },
	{ "only a mark", "\xef\xbb\xbf", 0, "" },
};

Test(encoding, files_become_utf8_with_newlines)
{
	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		_cleanup_buf_ struct buf text = { .max = 100 };
		_cleanup_err_ struct err err = ERR_INIT;

		cr_assert_eq(buf_add(&text, files[i].bytes, files[i].length ? files[i].length : strlen(files[i].bytes)),
		             0);
		cr_expect_eq(encoding_to_utf8(&text, &err), 0, "%s: %s", files[i].name, err.message);
		cr_expect_str_eq(buf_text(&text), files[i].text, "%s: %s", files[i].name, buf_text(&text));
		cr_expect_eq(text.len, strlen(files[i].text), "%s", files[i].name);
	}
}

Test(encoding, others_are_named_with_their_line)
{
	static const struct {
		const char *bytes;
		size_t length;
		const char *error;
	} rows[] = {
		{ "a: 1\nname: Z\xfcrich\n", 0,
		  "line 2: byte 0xFC is not valid UTF-8 (the file may be encoded as Latin-1 or" },
		{ "\xff\xfe"
		  "a",
		  3, "invalid UTF-16" },
		{ "\xff\xfe\0\0a\0\0\0", 8, "invalid UTF-16" },
		{ "\xff\xfe\x80\xde", 4, "invalid UTF-16" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_buf_ struct buf text = { .max = 100 };
		_cleanup_err_ struct err err = ERR_INIT;
		size_t length = rows[i].length ? rows[i].length : strlen(rows[i].bytes);

		cr_assert_eq(buf_add(&text, rows[i].bytes, length), 0);
		cr_assert_eq(encoding_to_utf8(&text, &err), -1);
		cr_expect(str_starts_with(err.message, rows[i].error) || strstr(err.message, rows[i].error), "%s",
		          err.message);
		cr_expect_eq(text.len, length);
	}
}
