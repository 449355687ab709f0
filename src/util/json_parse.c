/* Reading JSON. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "util/encoding.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define NEAR_BYTES 24 /* length of the text in an error */
#define INT_EXACT  9007199254740992.0
/* A double has all digits of a number with fewer characters. */
#define EXACT_LENGTH 15

static const char *skip_space(const char *text, const char *end)
{
	while (text < end && (*text == ' ' || *text == '\t' || *text == '\r' || *text == '\n'))
		text++;
	return text;
}

/* The comma of ",}" or ",]", if the parser stopped at that bracket or just after it; else NULL. */
static const char *trailing_comma(const char *text, size_t length, size_t offset)
{
	for (size_t back = 0; back < 2 && back <= offset; back++) {
		const char *at = text + offset - back;

		if (offset - back == length || (*at != '}' && *at != ']'))
			continue;
		while (at > text && skip_space(at - 1, at) == at)
			at--;
		if (at > text && at[-1] == ',')
			return at - 1;
	}
	return NULL;
}

/* at: where the parser stopped; NULL: at the start. */
static int fail(const char *text, size_t length, const char *at, struct err *err)
{
	size_t offset = at && at >= text && at <= text + length ? (size_t)(at - text) : 0, line = 1;
	_cleanup_free_ char *near = NULL, *shown = NULL;
	const char *comma = trailing_comma(text, length, offset), *quote;

	/* cJSON may stop inside a character. */
	while (offset > 0 && offset < length && ((unsigned char)text[offset] & 0xc0) == 0x80)
		offset--;
	near = xstrndup(text + offset, length - offset < NEAR_BYTES ? length - offset : NEAR_BYTES);
	shown = str_visible(near, NEAR_BYTES);
	quote = encoding_curly_quote(near, strlen(near));
	if (skip_space(text, text + length) == text + length)
		return err_set(err, ERR_INVALID, "not JSON: empty");
	for (size_t i = 0; i < (comma ? (size_t)(comma - text) : offset); i++)
		line += text[i] == '\n';
	if (comma)
		return err_set(err, ERR_INVALID, "not JSON: line %zu has a comma before \"%c\": remove the comma", line,
		               *skip_space(comma + 1, text + length));
	if (quote)
		return err_set(err, ERR_INVALID, "not JSON: line %zu has the quotation mark %s instead of \"", line,
		               quote);
	if (line > 1)
		return err_set(err, ERR_INVALID, "not JSON: line %zu, near byte %zu: \"%s\"", line, offset, shown);
	return err_set(err, ERR_INVALID, "not JSON: near byte %zu: \"%s\"", offset, shown);
}

/* ------------------------------------------------------------------------------------------- digits
 * A number whose double has not all its digits also has its text, in valuestring.
 */

/* -?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][-+]?[0-9]+)? */
static bool is_json_number(const char *text)
{
	static const char digits[] = "0123456789";
	size_t count;

	text += *text == '-';
	count = strspn(text, digits);
	if (count == 0 || (*text == '0' && count > 1))
		return false;
	text += count;
	if (*text == '.') {
		count = strspn(text + 1, digits);
		text += 1 + count;
		if (count == 0)
			return false;
	}
	if (*text == 'e' || *text == 'E') {
		text += text[1] == '-' || text[1] == '+' ? 2 : 1;
		count = strspn(text, digits);
		text += count;
		if (count == 0)
			return false;
	}
	return !*text;
}

cJSON *json_number(const char *digits)
{
	double value = strtod(digits, NULL);
	cJSON *number = cJSON_CreateNumber(value);

	if ((strlen(digits) > EXACT_LENGTH || !isfinite(value)) && is_json_number(digits))
		number->valuestring = xstrdup(digits);
	return number;
}

static bool is_inexact(const cJSON *json)
{
	return cJSON_IsNumber(json) && !(fabs(json->valuedouble) <= INT_EXACT);
}

static bool has_inexact(const cJSON *json)
{
	if (is_inexact(json))
		return true;
	for (const cJSON *child = json->child; child; child = child->next)
		if (has_inexact(child))
			return true;
	return false;
}

/* The next number outside strings, and its end. cJSON has parsed the text up to end, where no NUL need be. */
static const char *next_number(const char *at, const char *end, const char **ret_end)
{
	for (; *at != '-' && (*at < '0' || *at > '9'); at++) {
		if (*at != '"')
			continue;
		for (at++; *at != '"'; at++)
			at += *at == '\\';
	}
	*ret_end = at;
	while (*ret_end < end && **ret_end && strchr("0123456789+-.eE", **ret_end))
		++*ret_end;
	return at;
}

/* The numbers of the tree are in the order of the text. */
static void keep_digits(cJSON *json, const char **text, const char *end)
{
	if (cJSON_IsNumber(json)) {
		const char *begin = next_number(*text, end, text);

		if (is_inexact(json))
			json->valuestring = xstrndup(begin, (size_t)(*text - begin));
	}
	for (cJSON *child = json->child; child; child = child->next)
		keep_digits(child, text, end);
}

/* One value; *ret_end is what follows it. NULL: it is none, and *ret_end is where it is wrong. */
static cJSON *parse_value(const char *text, size_t length, const char **ret_end)
{
	cJSON *json = cJSON_ParseWithLengthOpts(text, length, ret_end, false);
	const char *at = text;

	if (json && has_inexact(json))
		keep_digits(json, &at, *ret_end);
	return json;
}

int json_parse(const char *text, size_t length, cJSON **ret_json, struct err *err)
{
	const char *stop = NULL, *end = text + length;
	cJSON *json = parse_value(text, length, &stop);

	if (!json || skip_space(stop, end) != end) {
		cJSON_Delete(json);
		return fail(text, length, stop, err);
	}
	*ret_json = json;
	return 0;
}

/* ------------------------------------------------------------------------------------- equal keys */

struct key {
	cJSON *item;
	size_t index;
};

static int compare_keys(const void *a, const void *b)
{
	const struct key *left = a, *right = b;
	int order = strcmp(left->item->string, right->item->string);

	if (order)
		return order;
	return left->index < right->index ? -1 : left->index > right->index;
}

/* Sorts the keys, because there may be many. */
void json_keep_last(cJSON *object)
{
	size_t count = (size_t)cJSON_GetArraySize(object), i = 0;
	_cleanup_free_ struct key *keys = NULL;
	cJSON *item;

	if (count < 2)
		return;
	keys = xcalloc(count, sizeof(*keys));
	cJSON_ArrayForEach (item, object) {
		keys[i] = (struct key){ .item = item, .index = i };
		i++;
	}
	qsort(keys, count, sizeof(*keys), compare_keys);
	for (i = 1; i < count; i++)
		if (str_equal(keys[i - 1].item->string, keys[i].item->string))
			cJSON_Delete(cJSON_DetachItemViaPointer(object, keys[i - 1].item));
}

static void keep_last_everywhere(cJSON *json)
{
	if (cJSON_IsObject(json))
		json_keep_last(json);
	for (cJSON *child = json->child; child; child = child->next)
		keep_last_everywhere(child);
}

/* -------------------------------------------------------------------------------------- several values */

/* Before anything is allocated: what the text has outside strings is enough to count by. */
static int check_limits(const char *text, size_t length, const struct json_limits *limits, struct err *err)
{
	size_t values = 1, depth = 0, line = 1;
	bool in_string = false;

	for (const char *at = text; at < text + length; at++) {
		line += *at == '\n';
		if (in_string && *at == '\\')
			at++;
		else if (*at == '"')
			in_string = !in_string;
		else if (in_string)
			continue;
		else if (*at == ',' || *at == '[' || *at == '{')
			values++;
		depth += !in_string && (*at == '[' || *at == '{');
		depth -= !in_string && depth > 0 && (*at == ']' || *at == '}');
		if (values > limits->values)
			return err_set(err, ERR_TOO_LARGE, "line %zu: more than %zu values", line, limits->values);
		if (depth > limits->depth)
			return err_set(err, ERR_TOO_LARGE, "line %zu: nested deeper than %zu", line, limits->depth);
	}
	return 0;
}

int json_parse_all(const char *text, size_t length, const struct json_limits *limits, cJSON **ret_documents,
                   struct err *err)
{
	const char *at = skip_space(text, text + length), *end = text + length;
	_cleanup_json_ cJSON *documents = cJSON_CreateArray();

	if (check_limits(text, length, limits, err) < 0)
		return -1;
	for (size_t count = 0; at < end && count < limits->documents; count++) {
		const char *stop = NULL;
		cJSON *json = parse_value(at, (size_t)(end - at), &stop);

		if (!json)
			return fail(text, length, stop, err);
		keep_last_everywhere(json);
		cJSON_AddItemToArray(documents, json);
		at = skip_space(stop, end);
	}
	*ret_documents = TAKE(documents);
	return 0;
}
