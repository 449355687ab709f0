/* This parser follows the README and the scanner of HCL version 1 (hashicorp/hcl, branch hcl1). */
#include "util/hcl.h"

#include <ctype.h>
#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <strings.h>

#include "util/buf.h"
#include "util/encoding.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

enum { NUMBER_LENGTH_MAX = 64, CODE_MAX = 0x10ffff, REPLACEMENT = 0xfffd, INDENT = 2 };

/*
 * This is the nesting limit for text in JSON syntax. It is higher than HCL_DEPTH_MAX, because each label of an HCL
 * block is an additional level in the equivalent JSON.
 */
#define JSON_DEPTH_MAX 1000

struct reader {
	const char *at;
	const char *end;
	size_t line;
	int depth;
	const char *path; /* The keys around the current value, joined with dots. NULL at the top level. */
	bool (*omits)(const char *path);
	size_t omitted; /* The number of items that were left out of the canonical text. */
	struct err *err;
};

/* The canonical text of an attribute or a block. */
struct item {
	char *key;
	char *text;
	const char *position;
};

struct items {
	struct item *list;
	size_t count;
};

static void items_release(struct items *items)
{
	ARRAY_FOR_EACH (item, items->list, items->count) {
		free(item->key);
		free_secret(item->text);
	}
	free(items->list);
}

static int fail(struct reader *reader, const char *message)
{
	return err_set(reader->err, ERR_INVALID, "line %zu: %s", reader->line, message);
}

static int fail_at_quote(struct reader *reader, const char *quote)
{
	return err_set(reader->err, ERR_INVALID,
	               "line %zu uses %s as a quotation mark; use a straight double quote (\") instead", reader->line,
	               quote);
}

/* Returns the current character, or '\0' at the end. The text itself contains no NUL. */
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
		return fail(reader, "unterminated comment");
	reader->at += 2;
	return 0;
}

/* Skips white space and comments. */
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

static int read_digits(struct reader *reader, int count, uint32_t base, uint32_t most, uint32_t *ret_code)
{
	static const char digits[] = "0123456789abcdef";
	uint32_t code = 0;

	for (int i = 0; i < count; i++) {
		const char *found = memchr(digits, tolower((unsigned char)peek(reader)), base);

		if (!found)
			return fail(reader, "an escape sequence in a string has too few digits");
		code = code * base + (uint32_t)(found - digits);
		next(reader);
	}
	if (code == 0)
		return fail(reader, "a string contains a NUL character");
	if (code > most)
		return fail(reader, "a string contains an invalid escape sequence");
	*ret_code = code;
	return 0;
}

/*
 * Reads an escape sequence. \101 and \x41 produce single bytes, whereas \u0041 and \U00000041 produce Unicode
 * characters.
 */
static int read_escape(struct reader *reader, struct buf *out)
{
	static const char names[] = "abfnrtv\\\"", values[] = "\a\b\f\n\r\t\v\\\"";
	bool is_octal = peek(reader) >= '0' && peek(reader) <= '7';
	char name = is_octal ? '0' : next(reader);
	const char *found = name ? strchr(names, name) : NULL;
	uint32_t code = 0;

	if (is_octal || name == 'x') {
		if (read_digits(reader, is_octal ? 3 : 2, is_octal ? 8 : 16, UINT8_MAX, &code) < 0)
			return -1;
		buf_addc(out, (char)code);
	} else if (name == 'u' || name == 'U') {
		if (read_digits(reader, name == 'u' ? 4 : 8, 16, CODE_MAX, &code) < 0)
			return -1;
		buf_add_utf8(out, code >= 0xd800 && code <= 0xdfff ? REPLACEMENT : code);
	} else if (found) {
		buf_addc(out, values[found - names]);
	} else {
		return fail(reader, "a string contains an invalid escape sequence");
	}
	return 0;
}

/* Reads a string, starting after its opening quote. A ${…} section may contain quotes. */
static int read_quoted(struct reader *reader, struct buf *out)
{
	int braces = 0;

	for (;;) {
		char character = next(reader);

		if (!character || (character == '\n' && !braces))
			return fail(reader, "unterminated string");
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

/*
 * If the line contains only the heredoc's end marker, returns a pointer to the end of the line. Otherwise returns NULL.
 */
static const char *after_mark(const char *line, const char *end, const char *mark, size_t length)
{
	line += indent_of(line, end);
	if ((size_t)(end - line) < length || memcmp(line, mark, length) != 0)
		return NULL;
	line += length;
	return line == end || *line == '\n' || *line == '\r' ? line : NULL;
}

/* Returns true if every line from `at` up to the line `last` begins with the first `length` characters of `last`. */
static bool all_begin_with(const char *at, const char *last, size_t length)
{
	for (; at < last; at = (const char *)memchr(at, '\n', (size_t)(last - at)) + 1)
		if (memcmp(at, last, length) != 0)
			return false;
	return true;
}

/* Appends whole lines, omitting the first `cut` characters of each line. */
static int add_lines(struct buf *out, const char *at, const char *end, size_t cut)
{
	while (at < end) {
		const char *line_end = memchr(at, '\n', (size_t)(end - at));

		at += cut;
		if (buf_add(out, at, (size_t)(line_end + 1 - at)) < 0)
			return -1;
		at = line_end + 1;
	}
	return 0;
}

/*
 * Reads a heredoc, starting after "<<". With "<<-", the indentation of the end marker is removed from every line,
 * provided that all lines have that indentation.
 */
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
		return fail(reader, "<< must be followed by the heredoc's end marker");
	for (body = reader->at; peek(reader); next(reader)) {
		const char *line = reader->at;

		after = after_mark(line, reader->end, mark, length);
		if (after) {
			size_t cut = is_indented ? indent_of(line, reader->end) : 0;

			reader->at = after;
			if (add_lines(out, body, line, all_begin_with(body, line, cut) ? cut : 0) < 0)
				return fail(reader, "a heredoc is too long");
			return 0;
		}
		skip_line(reader);
	}
	return fail(reader, "unterminated heredoc (<<)");
}

/* ------------------------------------------------------------------------------------------- values */

/* `out` receives the canonical text of what a function has read. */
static int read_value(struct reader *reader, struct buf *out, cJSON **ret);

#define SECRET_TEXT                                                                                                    \
	{                                                                                                              \
		.max = BUF_TEXT_MAX, .secret = true                                                                    \
	}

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

/* Parses a number. An integer with the prefix "0" is octal, and an integer with the prefix "0x" is hexadecimal. */
static int read_number(struct reader *reader, const char *word, cJSON **ret)
{
	bool is_integer = strpbrk(word, "xX") || !strpbrk(word, ".eE");
	_cleanup_free_ char *digits = NULL;
	char *end;

	errno = 0;
	if (is_integer) {
		digits = xasprintf("%lld", strtoll(word, &end, 0));
	} else {
		(void)strtod(word, &end);
		digits = xstrdup(word);
	}
	if (*end || errno != 0)
		return fail(reader, "a number is invalid");
	*ret = json_number(digits);
	return 0;
}

static int read_plain(struct reader *reader, cJSON **ret)
{
	const char *quote = encoding_curly_quote(reader->at, (size_t)(reader->end - reader->at));
	_cleanup_free_ char *word = read_word(reader);

	if (quote)
		return fail_at_quote(reader, quote);
	if (str_equal(word, "true") || str_equal(word, "false")) {
		*ret = json_bool(str_equal(word, "true"));
		return 0;
	}
	if (!*word || strlen(word) > NUMBER_LENGTH_MAX || !strchr("-.0123456789", *word))
		return fail(reader, "a value must be a string in quotes, a number, true, false, a list or an object");
	return read_number(reader, word, ret);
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

/* Strings and numbers keep their spelling. A heredoc's end marker must be alone on its line. */
static int read_scalar(struct reader *reader, struct buf *out, cJSON **ret)
{
	const char *start = reader->at;
	const bool is_heredoc = looks_at(reader, "<<");
	const int status = is_heredoc || peek(reader) == '"' ? read_text(reader, ret) : read_plain(reader, ret);

	buf_addn(out, start, (size_t)(reader->at - start));
	if (is_heredoc)
		buf_addc(out, '\n');
	return status;
}

static int read_list(struct reader *reader, struct buf *out, cJSON *list)
{
	buf_addc(out, '[');
	for (;;) {
		cJSON *value = NULL;

		if (skip_space(reader) < 0)
			return -1;
		if (peek(reader) == ']') {
			buf_addc(out, next(reader));
			return 0;
		}
		if (list->child)
			buf_adds(out, ", ");
		if (read_value(reader, out, &value) < 0)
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

static int read_items(struct reader *reader, char last, struct buf *out, cJSON *object);

static int read_object(struct reader *reader, struct buf *out, cJSON *object)
{
	buf_adds(out, "{\n");
	if (read_items(reader, '}', out, object) < 0)
		return -1;
	buf_addf(out, "%*s}", INDENT * (reader->depth - 1), "");
	return 0;
}

static int read_value(struct reader *reader, struct buf *out, cJSON **ret)
{
	char first = peek(reader);
	_cleanup_json_ cJSON *value = NULL;
	int status;

	if (first != '[' && first != '{')
		return read_scalar(reader, out, ret);
	if (reader->depth == HCL_DEPTH_MAX)
		return err_set(reader->err, ERR_TOO_LARGE, "line %zu: more than %d levels of nesting", reader->line,
		               HCL_DEPTH_MAX);
	reader->depth++;
	next(reader);
	value = first == '[' ? cJSON_CreateArray() : cJSON_CreateObject();
	status = first == '[' ? read_list(reader, out, value) : read_object(reader, out, value);
	reader->depth--;
	if (status == 0)
		*ret = TAKE(value);
	return status;
}

/* -------------------------------------------------------------------------------------------- items */

static int add_key(struct reader *reader, struct strv *keys)
{
	const char *quote = encoding_curly_quote(reader->at, (size_t)(reader->end - reader->at));
	_cleanup_buf_ struct buf text = BUF_TEXT;

	if (quote)
		return fail_at_quote(reader, quote);
	if (peek(reader) != '"') {
		strv_take(keys, read_word(reader));
		return *keys->items[keys->count - 1] ? 0 : fail(reader, "a name is missing");
	}
	next(reader);
	if (read_quoted(reader, &text) < 0)
		return -1;
	strv_take(keys, buf_detach(&text));
	return 0;
}

static bool is_collection(const cJSON *value)
{
	return cJSON_IsObject(value) || cJSON_IsArray(value);
}

/*
 * Adds a value to the object. Lists and blocks with the same name are merged into one list. Any other value replaces
 * the earlier value.
 */
static void add(cJSON *object, const char *key, cJSON *value)
{
	cJSON *there = json_member(object, key);

	if (!is_collection(there) || !is_collection(value)) {
		json_set(object, key, value);
		return;
	}
	if (cJSON_IsObject(there)) {
		cJSON_DetachItemViaPointer(object, there);
		/* Clear the key, because the object becomes an array element. */
		replace_string(&there->string, NULL);
		there = json_array(there);
		json_set(object, key, there);
	}
	if (cJSON_IsObject(value))
		value = json_array(value);
	while (cJSON_GetArrayItem(value, 0))
		cJSON_AddItemToArray(there, cJSON_DetachItemFromArray(value, 0));
	cJSON_Delete(value);
}

/* Reads an item's key and labels, up to its value. */
static int read_keys(struct reader *reader, struct buf *out, struct strv *keys)
{
	do {
		const char *start = reader->at;

		if (keys->count == HCL_DEPTH_MAX)
			return err_set(reader->err, ERR_TOO_LARGE,
			               "line %zu: found more than %d keys or block labels in a row; check for a "
			               "missing \"=\" or \"{\"",
			               reader->line, HCL_DEPTH_MAX);
		if (add_key(reader, keys) < 0)
			return -1;
		buf_addf(out, "%.*s ", (int)(reader->at - start), start);
		if (skip_space(reader) < 0)
			return -1;
	} while (!peek(reader) || !strchr("={", peek(reader)));
	if (peek(reader) == '{')
		return 0;
	next(reader);
	if (keys->count > 1)
		return fail(reader, "only one name is allowed before \"=\"");
	buf_adds(out, "= ");
	return skip_space(reader);
}

/* Returns the path of an item's value, as a new string. Sets *ret_is_omitted if the key or a label is to be omitted. */
static char *path_of(const struct reader *reader, const struct strv *keys, bool *ret_is_omitted)
{
	char *path = xstrdup_null(reader->path);

	for (size_t i = 0; reader->omits && i < keys->count; i++) {
		replace_string(&path, path ? xasprintf("%s.%s", path, keys->items[i]) : xstrdup(keys->items[i]));
		*ret_is_omitted |= reader->omits(path);
	}
	return path;
}

/* Returns whether the canonical text of a value has no attribute or scalar. */
static bool is_hollow(const char *text)
{
	return text[strspn(text, "{}[], \n")] == '\0';
}

/* Reads `key = value` or `key "label" … { … }`. Each label adds one level of nested objects. */
static int read_item(struct reader *reader, struct items *items, cJSON *object)
{
	_cleanup_strv_ struct strv keys = STRV_INIT;
	_cleanup_buf_ struct buf text = SECRET_TEXT;
	_cleanup_free_ char *path = NULL;
	const char *outer = reader->path;
	const size_t omitted = reader->omitted;
	bool is_omitted = false;
	cJSON *value = NULL;
	size_t value_at;
	int status;

	if (read_keys(reader, &text, &keys) < 0)
		return -1;
	value_at = text.len;
	path = path_of(reader, &keys, &is_omitted);
	reader->path = path;
	status = read_value(reader, &text, &value);
	reader->path = outer;
	if (status < 0)
		return -1;
	for (size_t i = keys.count - 1; i > 0; i--)
		value = json_object(keys.items[i], value, NULL);
	add(object, keys.items[0], value);
	if (is_omitted || (reader->omitted > omitted && is_hollow(buf_text(&text) + value_at))) {
		reader->omitted++;
		return 0;
	}
	*ARRAY_PUSH(items->list, items->count) = (struct item){ xstrdup(keys.items[0]), buf_detach(&text), reader->at };
	return 0;
}

/* Items with the same key stay in order, because they override or extend each other. Consul ignores the case. */
static int compare_items(const void *left, const void *right)
{
	const struct item *a = left, *b = right;
	const int order = strcasecmp(a->key, b->key);

	return order != 0 ? order : (a->position > b->position) - (a->position < b->position);
}

/* Reads attributes and blocks up to the character `last`. If `last` is '\0', reads to the end of the text. */
static int read_items(struct reader *reader, char last, struct buf *out, cJSON *object)
{
	_cleanup_(items_release) struct items items = { 0 };

	for (;;) {
		if (skip_space(reader) < 0)
			return -1;
		if (peek(reader) == last)
			break;
		if (!peek(reader))
			return fail(reader, "unterminated block");
		if (read_item(reader, &items, object) < 0 || skip_space(reader) < 0)
			return -1;
		if (peek(reader) == ',')
			next(reader);
	}
	next(reader);
	if (items.count > 1)
		qsort(items.list, items.count, sizeof(*items.list), compare_items);
	ARRAY_FOR_EACH (item, items.list, items.count)
		buf_addf(out, "%*s%s\n", INDENT * reader->depth, "", item->text);
	return 0;
}

/*
 * Parses the text as JSON. For duplicate keys, the last value wins. Comments before the object are replaced with
 * spaces, so that errors report the correct line.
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

int hcl_parse_canonical(const char *text, size_t length, bool (*omits)(const char *path), cJSON **ret_json,
                        char **ret_canonical, struct err *err)
{
	_cleanup_buf_ struct buf canonical = SECRET_TEXT;
	struct reader reader = { .at = text, .end = text + length, .line = 1, .omits = omits, .err = err };
	_cleanup_json_ cJSON *object = NULL;

	*ret_canonical = NULL;
	if (length > HCL_TEXT_MAX)
		return err_set(err, ERR_TOO_LARGE, "the text has more than %zu bytes", HCL_TEXT_MAX);
	if (memchr(text, '\0', length))
		return err_set(err, ERR_INVALID, "the text contains a NUL character");
	if (skip_space(&reader) < 0)
		return -1;
	if (peek(&reader) == '{')
		return parse_json(&reader, text, ret_json);
	object = cJSON_CreateObject();
	if (read_items(&reader, '\0', &canonical, object) < 0)
		return -1;
	*ret_json = TAKE(object);
	*ret_canonical = buf_detach(&canonical);
	return 0;
}

int hcl_parse(const char *text, size_t length, cJSON **ret_json, struct err *err)
{
	_cleanup_secret_ char *canonical = NULL;

	return hcl_parse_canonical(text, length, NULL, ret_json, &canonical, err);
}
