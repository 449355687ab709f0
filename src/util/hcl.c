/* See include/util/hcl.h. Source: HCL 1's README and scanner (hashicorp/hcl, branch hcl1). */
#include "util/hcl.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>

#include "util/buf.h"
#include "util/encoding.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

enum { NUMBER_LENGTH_MAX = 64 };

/* Labels of blocks become further levels. */
#define JSON_DEPTH_MAX 1000

struct reader {
	const char *at;
	const char *end;
	size_t line;
	int depth;
	struct err *err;
};

static int fail(struct reader *reader, const char *message)
{
	return err_set(reader->err, ERR_INVALID, "line %zu: %s", reader->line, message);
}

static int fail_at_quote(struct reader *reader, const char *quote)
{
	return err_set(reader->err, ERR_INVALID, "line %zu has the quotation mark %s instead of \"", reader->line,
	               quote);
}

/* '\0' at the end; the text contains none. */
static char peek(const struct reader *reader)
{
	return reader->at < reader->end ? *reader->at : '\0';
}

static bool looks_at(const struct reader *reader, const char *text)
{
	size_t length = strlen(text);

	return (size_t)(reader->end - reader->at) >= length && memcmp(reader->at, text, length) == 0;
}

static char next(struct reader *reader)
{
	char character = peek(reader);

	if (character == '\n')
		reader->line++;
	if (reader->at < reader->end)
		reader->at++;
	return character;
}

static void skip_line(struct reader *reader)
{
	while (peek(reader) && peek(reader) != '\n')
		next(reader);
}

static int skip_comment(struct reader *reader)
{
	while (peek(reader) && !looks_at(reader, "*/"))
		next(reader);
	if (!peek(reader))
		return fail(reader, "a comment does not end");
	reader->at += 2;
	return 0;
}

/* White space and comments. */
static int skip_space(struct reader *reader)
{
	for (;;) {
		char character = peek(reader);

		if (character == '#' || looks_at(reader, "//")) {
			skip_line(reader);
		} else if (looks_at(reader, "/*")) {
			reader->at += 2;
			if (skip_comment(reader) < 0)
				return -1;
		} else if (character && strchr(" \t\r\n", character)) {
			next(reader);
		} else {
			return 0;
		}
	}
}

/* ------------------------------------------------------------------------------------------ strings */

static int read_code(struct reader *reader, struct buf *out)
{
	unsigned code = 0;

	for (int i = 0; i < 4; i++) {
		char digit = next(reader);

		if (!isxdigit((unsigned char)digit))
			return fail(reader, "\\u must be followed by four hexadecimal digits");
		code = code * 16 + (unsigned)(isdigit((unsigned char)digit) ? digit - '0' : (digit | 0x20) - 'a' + 10);
	}
	if (code == 0)
		return fail(reader, "a string contains a NUL character");
	buf_add_utf8(out, code);
	return 0;
}

static int read_escape(struct reader *reader, struct buf *out)
{
	static const char names[] = "abfnrtv\\\"", values[] = "\a\b\f\n\r\t\v\\\"";
	char name = next(reader);
	const char *found = name ? strchr(names, name) : NULL;

	if (name == 'u')
		return read_code(reader, out);
	if (!found)
		return fail(reader, "a string contains an invalid escape");
	buf_addc(out, values[found - names]);
	return 0;
}

/* After the opening quote. ${…} may contain quotes. */
static int read_quoted(struct reader *reader, struct buf *out)
{
	int braces = 0;

	for (;;) {
		char character = next(reader);

		if (!character || (character == '\n' && !braces))
			return fail(reader, "a string does not end");
		if (character == '"' && !braces)
			return 0;
		if (character == '\\' && !braces) {
			if (read_escape(reader, out) < 0)
				return -1;
			continue;
		}
		if (character == '$' && peek(reader) == '{' && !braces) {
			buf_addc(out, character);
			character = next(reader);
			braces = 1;
		} else if (braces) {
			braces += (character == '{') - (character == '}');
		}
		buf_addc(out, character);
	}
}

static size_t indent_of(const char *line, const char *end)
{
	size_t count = 0;

	while (line + count < end && (line[count] == ' ' || line[count] == '\t'))
		count++;
	return count;
}

/* The end of a line that has only the mark; NULL: the text continues. */
static const char *after_mark(const char *line, const char *end, const char *mark, size_t length)
{
	line += indent_of(line, end);
	if ((size_t)(end - line) < length || memcmp(line, mark, length) != 0)
		return NULL;
	line += length;
	return line == end || *line == '\n' || *line == '\r' ? line : NULL;
}

/* Adds whole lines, without up to cut characters of white space at their start. */
static int add_lines(struct buf *out, const char *at, const char *end, size_t cut)
{
	while (at < end) {
		const char *line_end = memchr(at, '\n', (size_t)(end - at));
		size_t indent = indent_of(at, line_end);

		at += indent < cut ? indent : cut;
		if (buf_add(out, at, (size_t)(line_end + 1 - at)) < 0)
			return -1;
		at = line_end + 1;
	}
	return 0;
}

/* After "<<". With "<<-", the indentation of the last line is removed from all lines. */
static int read_heredoc(struct reader *reader, struct buf *out)
{
	bool is_indented = peek(reader) == '-';
	const char *mark = reader->at + is_indented, *body, *after;
	size_t length;

	skip_line(reader);
	length = mark < reader->at ? (size_t)(reader->at - mark) : 0;
	while (length > 0 && mark[length - 1] == '\r')
		length--;
	if (length == 0 || next(reader) != '\n')
		return fail(reader, "<< must be followed by the word that ends the text");
	for (body = reader->at; peek(reader); next(reader)) {
		const char *line = reader->at;

		after = after_mark(line, reader->end, mark, length);
		if (after) {
			reader->at = after;
			if (add_lines(out, body, line, is_indented ? indent_of(line, reader->end) : 0) < 0)
				return fail(reader, "a text is too long");
			return 0;
		}
		skip_line(reader);
	}
	return fail(reader, "a text after << does not end");
}

/* ------------------------------------------------------------------------------------------- values */

static int read_value(struct reader *reader, cJSON **ret);

static bool is_word(char character)
{
	return isalnum((unsigned char)character) || (character && strchr("_-.", character)) ||
	       (unsigned char)character >= 0x80;
}

static char *read_word(struct reader *reader)
{
	const char *start = reader->at;

	while (is_word(peek(reader)) || (peek(reader) == '+' && reader->at > start))
		next(reader);
	return xstrndup(start, (size_t)(reader->at - start));
}

static int read_plain(struct reader *reader, cJSON **ret)
{
	const char *quote = encoding_curly_quote(reader->at, (size_t)(reader->end - reader->at));
	_cleanup_free_ char *word = read_word(reader);
	char *end;
	double number;

	if (quote)
		return fail_at_quote(reader, quote);
	if (str_equal(word, "true") || str_equal(word, "false")) {
		*ret = json_bool(str_equal(word, "true"));
		return 0;
	}
	if (!*word || strlen(word) > NUMBER_LENGTH_MAX || !strchr("-.0123456789", *word))
		return fail(reader, "a value must be a string in quotes, a number, true, false, a list or an object");
	number = strtod(word, &end);
	if (*end || number != number || number - number != 0)
		return fail(reader, "a number is invalid");
	*ret = json_number(word);
	return 0;
}

static int read_text(struct reader *reader, cJSON **ret)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;
	int status;

	if (peek(reader) == '"') {
		next(reader);
		status = read_quoted(reader, &text);
	} else {
		reader->at += 2;
		status = read_heredoc(reader, &text);
	}
	if (status == 0)
		*ret = json_string(buf_text(&text));
	return status;
}

static int read_list(struct reader *reader, cJSON *list)
{
	for (;;) {
		cJSON *value = NULL;

		if (skip_space(reader) < 0)
			return -1;
		if (peek(reader) == ']') {
			next(reader);
			return 0;
		}
		if (read_value(reader, &value) < 0)
			return -1;
		cJSON_AddItemToArray(list, value);
		if (skip_space(reader) < 0)
			return -1;
		if (peek(reader) == ',')
			next(reader);
		else if (peek(reader) != ']')
			return fail(reader, "a list needs a comma or ] after each value");
	}
}

static int read_items(struct reader *reader, char last, cJSON *object);

static int read_value(struct reader *reader, cJSON **ret)
{
	char first = peek(reader);
	_cleanup_json_ cJSON *value = NULL;
	int status;

	if (first == '"' || looks_at(reader, "<<"))
		return read_text(reader, ret);
	if (first != '[' && first != '{')
		return read_plain(reader, ret);
	if (reader->depth == HCL_DEPTH_MAX)
		return err_set(reader->err, ERR_TOO_LARGE, "line %zu: more than %d levels", reader->line,
		               HCL_DEPTH_MAX);
	reader->depth++;
	next(reader);
	value = first == '[' ? cJSON_CreateArray() : cJSON_CreateObject();
	status = first == '[' ? read_list(reader, value) : read_items(reader, '}', value);
	reader->depth--;
	if (status == 0)
		*ret = TAKE(value);
	return status;
}

/* -------------------------------------------------------------------------------------------- items */

static int read_key(struct reader *reader, char **ret)
{
	const char *quote = encoding_curly_quote(reader->at, (size_t)(reader->end - reader->at));
	_cleanup_buf_ struct buf text = BUF_TEXT;

	if (quote) {
		fail_at_quote(reader, quote);
		return -1;
	}
	if (peek(reader) != '"') {
		*ret = read_word(reader);
		if (**ret)
			return 0;
		free(TAKE(*ret));
		fail(reader, "a name is missing");
		return -1;
	}
	next(reader);
	if (read_quoted(reader, &text) < 0)
		return -1;
	*ret = buf_detach(&text);
	return 0;
}

/* A second block with the same name makes a list of both; a second attribute replaces the first. */
static void add(cJSON *object, const char *key, cJSON *value, bool is_block)
{
	cJSON *there = cJSON_GetObjectItemCaseSensitive(object, key);

	if (!is_block || !there || !(cJSON_IsObject(there) || cJSON_IsArray(there))) {
		json_set(object, key, value);
	} else if (cJSON_IsArray(there)) {
		cJSON_AddItemToArray(there, value);
	} else {
		there = cJSON_DetachItemViaPointer(object, there);
		json_set(object, key, json_array(there, value));
	}
}

/* `key = value`, or `key "label" … { … }`: each label is an object that contains the next. */
static int read_item(struct reader *reader, cJSON *object)
{
	_cleanup_strv_ struct strv keys = STRV_INIT;
	cJSON *value = NULL;
	bool is_block;

	do {
		char *key = NULL;

		if (keys.count == HCL_DEPTH_MAX)
			return err_set(reader->err, ERR_TOO_LARGE, "line %zu: more than %d names", reader->line,
			               HCL_DEPTH_MAX);
		if (read_key(reader, &key) < 0)
			return -1;
		strv_take(&keys, key);
		if (skip_space(reader) < 0)
			return -1;
	} while (!peek(reader) || !strchr("={", peek(reader)));
	is_block = peek(reader) == '{';
	if (!is_block) {
		next(reader);
		if (keys.count > 1)
			return fail(reader, "an attribute must have one name");
		if (skip_space(reader) < 0)
			return -1;
	}
	if (read_value(reader, &value) < 0)
		return -1;
	for (size_t i = keys.count - 1; i > 0; i--)
		value = json_object(keys.items[i], value, NULL);
	add(object, keys.items[0], value, is_block);
	return 0;
}

/* Reads up to the character last; '\0': the end of the text. */
static int read_items(struct reader *reader, char last, cJSON *object)
{
	for (;;) {
		if (skip_space(reader) < 0)
			return -1;
		if (peek(reader) == last) {
			next(reader);
			return 0;
		}
		if (!peek(reader))
			return fail(reader, "a block does not end");
		if (read_item(reader, object) < 0 || skip_space(reader) < 0)
			return -1;
		if (peek(reader) == ',')
			next(reader);
	}
}

/* Of several equal keys the last counts. Comments before the object become spaces, so that errors have the right line.
 */
static int parse_json(struct reader *reader, const char *text, cJSON **ret_json)
{
	size_t length = (size_t)(reader->end - text), before = (size_t)(reader->at - text);
	_cleanup_free_ char *copy = xstrndup(text, length);
	struct json_limits limits = { .documents = 2, .values = HCL_TEXT_MAX, .depth = JSON_DEPTH_MAX };
	_cleanup_json_ cJSON *documents = NULL;

	for (size_t i = 0; i < before; i++)
		copy[i] = copy[i] == '\n' ? '\n' : ' ';
	if (json_parse_all(copy, length, &limits, &documents, reader->err) < 0)
		return -1;
	if (documents->child->next)
		return fail(reader, "more than one JSON object");
	*ret_json = cJSON_DetachItemFromArray(documents, 0);
	return 0;
}

int hcl_parse(const char *text, size_t length, cJSON **ret_json, struct err *err)
{
	struct reader reader = { .at = text, .end = text + length, .line = 1, .err = err };
	_cleanup_json_ cJSON *object = NULL;

	if (length > HCL_TEXT_MAX)
		return err_set(err, ERR_TOO_LARGE, "the text has more than %zu bytes", HCL_TEXT_MAX);
	if (memchr(text, '\0', length))
		return err_set(err, ERR_INVALID, "the text contains a NUL character");
	if (skip_space(&reader) < 0)
		return -1;
	if (peek(&reader) == '{')
		return parse_json(&reader, text, ret_json);
	object = cJSON_CreateObject();
	if (read_items(&reader, '\0', object) < 0)
		return -1;
	*ret_json = TAKE(object);
	return 0;
}
