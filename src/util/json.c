#include "util/json.h"

#include <math.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "util/buf.h"
#include "util/clock.h"
#include "util/encoding.h"
#include "util/mem.h"
#include "util/str.h"

#define INT_EXACT 9007199254740992.0

cJSON json_array_end;

__attribute__((constructor)) static void set_allocator(void)
{
	cJSON_Hooks hooks = { .malloc_fn = xmalloc, .free_fn = free };

	cJSON_InitHooks(&hooks);
}

cJSON *json_member(cJSON *obj, const char *key)
{
	return cJSON_GetObjectItemCaseSensitive(obj, key);
}

const cJSON *json_get(const cJSON *obj, const char *key)
{
	return cJSON_IsObject(obj) ? cJSON_GetObjectItemCaseSensitive(obj, key) : NULL;
}

/* Works like json_get, but uses only the first `length` bytes of the key. */
static const cJSON *get_part(const cJSON *obj, const char *key, size_t length)
{
	for (const cJSON *item = cJSON_IsObject(obj) ? obj->child : NULL; item; item = item->next)
		if (item->string && strncmp(item->string, key, length) == 0 && !item->string[length])
			return item;
	return NULL;
}

const cJSON *json_at(const cJSON *obj, const char *path)
{
	const char *end = NULL;

	while (obj && !(end && *end == '|') && (end = strpbrk(path, ".|"))) {
		obj = get_part(obj, path, (size_t)(end - path));
		path = end + 1;
	}
	return obj ? json_get(obj, path) : NULL;
}

cJSON *json_copy_at(const cJSON *obj, const char *path)
{
	return cJSON_Duplicate(json_at(obj, path), true);
}

const char *json_string_at(const cJSON *obj, const char *path)
{
	const cJSON *value = json_at(obj, path);

	return cJSON_IsString(value) ? value->valuestring : NULL;
}

const char *json_string_or(const cJSON *obj, const char *path, const char *otherwise)
{
	const char *text = json_string_at(obj, path);

	return text ? text : otherwise;
}

const cJSON *json_find(const cJSON *list, const char *path, const char *text)
{
	JSON_FOR_EACH (item, list)
		if (str_equal(json_string_at(item, path), text))
			return item;
	return NULL;
}

const cJSON *json_named(const cJSON *list, const char *name)
{
	return json_find(list, "name", name);
}

bool json_bool_at(const cJSON *obj, const char *path, bool otherwise)
{
	const cJSON *value = json_at(obj, path);

	return cJSON_IsBool(value) ? cJSON_IsTrue(value) : otherwise;
}

static bool is_whole_number(const cJSON *value)
{
	return cJSON_IsNumber(value) && value->valuedouble >= -INT_EXACT && value->valuedouble <= INT_EXACT &&
	       value->valuedouble == floor(value->valuedouble);
}

int64_t json_time_at(const cJSON *obj, const char *path)
{
	int64_t at;

	return clock_parse_rfc3339(json_string_at(obj, path), &at) == 0 && at > 0 ? at : 0;
}

int64_t json_int_at(const cJSON *obj, const char *path, int64_t otherwise)
{
	const cJSON *value = json_at(obj, path);

	return is_whole_number(value) ? (int64_t)value->valuedouble : otherwise;
}

/* Stores the value in `target`. Returns false if the value has the wrong type. */
static bool store(const cJSON *value, enum json_type type, void *target)
{
	switch (type) {
	case JSON_STRING:
		if (!cJSON_IsString(value))
			return false;
		replace_string(target, xstrdup(value->valuestring));
		return true;
	case JSON_TEXT:
		if (!cJSON_IsString(value) && !cJSON_IsNumber(value))
			return false;
		replace_string(target, cJSON_IsString(value) ? xstrdup(value->valuestring) : json_text(value));
		return true;
	case JSON_TIME:
		return cJSON_IsString(value) && clock_parse_rfc3339(value->valuestring, target) == 0;
	case JSON_INT:
		if (!is_whole_number(value))
			return false;
		*(int64_t *)target = (int64_t)value->valuedouble;
		return true;
	case JSON_BOOL:
		if (!cJSON_IsBool(value))
			return false;
		*(bool *)target = cJSON_IsTrue(value);
		return true;
	}
	return false;
}

int json_decode(const cJSON *json, const struct json_field *fields, void *out, struct err *err)
{
	for (const struct json_field *field = fields; field->path; field++) {
		const cJSON *value = json_at(json, field->path);

		if (!value || cJSON_IsNull(value)) {
			if (field->required)
				return err_set(err, ERR_INVALID, "%s is missing", field->path);
			continue;
		}
		if (!store(value, field->type, (char *)out + field->offset))
			return err_set(err, ERR_INVALID, "%s is not of the expected type", field->path);
	}
	return 0;
}

void json_release(const struct json_field *fields, void *decoded)
{
	for (; fields->path; fields++) {
		char **text = (void *)((char *)decoded + fields->offset);

		if (fields->type == JSON_STRING || fields->type == JSON_TEXT)
			free_secret(TAKE(*text));
	}
}

cJSON *json_object(const char *key, ...)
{
	cJSON *obj = cJSON_CreateObject();
	va_list pairs;

	va_start(pairs, key);
	for (; key; key = va_arg(pairs, const char *)) {
		cJSON *value = va_arg(pairs, cJSON *);

		if (value)
			cJSON_AddItemToObject(obj, key, value);
	}
	va_end(pairs);
	return obj;
}

cJSON *json_array_until(cJSON *first, ...)
{
	cJSON *array = cJSON_CreateArray();
	va_list values;

	va_start(values, first);
	for (cJSON *value = first; value != &json_array_end; value = va_arg(values, cJSON *))
		if (value)
			cJSON_AddItemToArray(array, value);
	va_end(values);
	return array;
}

cJSON *json_string(const char *text)
{
	return text ? cJSON_CreateString(text) : NULL;
}

cJSON *json_error(const struct err *err)
{
	return err_is_set(err) ? json_string(err->message) : NULL;
}

cJSON *json_strings(const struct strv *texts)
{
	cJSON *json = cJSON_CreateArray();

	ARRAY_FOR_EACH (text, texts->items, texts->count)
		cJSON_AddItemToArray(json, json_string(*text));
	return json;
}

cJSON *json_stringf(const char *format, ...)
{
	_cleanup_free_ char *text = FORMAT_ARGUMENTS(format);

	return cJSON_CreateString(text);
}

cJSON *json_int(int64_t value)
{
	return cJSON_CreateNumber((double)value);
}

cJSON *json_bool(bool value)
{
	return cJSON_CreateBool(value);
}

void json_set(cJSON *obj, const char *key, cJSON *value)
{
	cJSON_DeleteItemFromObjectCaseSensitive(obj, key);
	if (value)
		cJSON_AddItemToObject(obj, key, value);
}

static void wipe_strings(cJSON *json)
{
	if (json->valuestring)
		mem_wipe(json->valuestring, strlen(json->valuestring));
	for (cJSON *child = json->child; child; child = child->next)
		wipe_strings(child);
}

void json_free_secret(cJSON *json)
{
	if (json)
		wipe_strings(json);
	cJSON_Delete(json);
}

/* Appends a scalar value. Integers are formatted here, because cJSON prints only 15 digits. */
static void add_scalar(struct buf *out, const cJSON *json)
{
	_cleanup_free_ char *text = NULL;

	if (cJSON_IsNumber(json) && json->valuestring) { /* valuestring holds the exact digits. */
		buf_adds(out, json->valuestring);
		return;
	}
	if (is_whole_number(json)) {
		buf_addf(out, "%lld", (long long)json->valuedouble);
		return;
	}
	text = cJSON_PrintUnformatted(json);
	buf_adds(out, text);
}

static void add_key(struct buf *out, const char *key)
{
	_cleanup_json_ cJSON *name = cJSON_CreateString(key);

	add_scalar(out, name);
	buf_addc(out, ':');
}

static void add_compact(struct buf *out, const cJSON *json)
{
	bool is_object = cJSON_IsObject(json);

	if (!is_object && !cJSON_IsArray(json)) {
		add_scalar(out, json);
		return;
	}
	buf_addc(out, is_object ? '{' : '[');
	for (const cJSON *child = json->child; child; child = child->next) {
		if (is_object)
			add_key(out, child->string);
		add_compact(out, child);
		if (child->next)
			buf_addc(out, ',');
	}
	buf_addc(out, is_object ? '}' : ']');
}

char *json_text(const cJSON *json)
{
	struct buf out = BUF_TEXT;

	add_compact(&out, json);
	return str_escape(buf_detach(&out));
}

char *json_text_take(cJSON *json)
{
	char *text = json_text(json);

	json_free_secret(json);
	return text;
}

/*
 * Appends indented JSON in kubectl's format. cJSON_Print is not used, because it indents with tabs and prints arrays on
 * one line.
 */
static void add_pretty(struct buf *out, const cJSON *json, int depth)
{
	bool is_object = cJSON_IsObject(json);

	if ((!is_object && !cJSON_IsArray(json)) || !json->child) {
		add_compact(out, json);
		return;
	}
	buf_adds(out, is_object ? "{\n" : "[\n");
	for (const cJSON *child = json->child; child; child = child->next) {
		buf_addf(out, "%*s", 4 * (depth + 1), "");
		if (is_object) {
			add_key(out, child->string);
			buf_addc(out, ' ');
		}
		add_pretty(out, child, depth + 1);
		buf_adds(out, child->next ? ",\n" : "\n");
	}
	buf_addf(out, "%*s%c", 4 * depth, "", is_object ? '}' : ']');
}

char *json_text_pretty(const cJSON *json)
{
	struct buf out = BUF_TEXT;

	add_pretty(&out, json, 0);
	buf_addc(&out, '\n');
	return str_escape(buf_detach(&out));
}

/* ------------------------------------------------------------------------------------------- parsing */

#define NEAR_BYTES 24 /* The number of bytes of input that an error quotes. */
/* A double preserves all digits of a number that has at most this many characters. */
#define EXACT_LENGTH 15

static const char *skip_space(const char *text, const char *end)
{
	while (text < end && (*text == ' ' || *text == '\t' || *text == '\r' || *text == '\n'))
		text++;
	return text;
}

/*
 * Detects a trailing comma as the cause of a parse error. If the parser stopped at or just after the bracket of ",}" or
 * ",]", returns a pointer to that comma. Otherwise returns NULL.
 */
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

/* Sets the parse error. `at` is the position at which the parser stopped, or NULL for the start of the text. */
static int fail(const char *text, size_t length, const char *at, struct err *err)
{
	size_t offset = at && at >= text && at <= text + length ? (size_t)(at - text) : 0, line = 1;
	_cleanup_free_ char *near = NULL, *shown = NULL;
	const char *comma = trailing_comma(text, length, offset), *quote;

	/* cJSON may stop in the middle of a UTF-8 character, so move back to its first byte. */
	while (offset > 0 && offset < length && ((unsigned char)text[offset] & 0xc0) == 0x80)
		offset--;
	near = xstrndup(text + offset, length - offset < NEAR_BYTES ? length - offset : NEAR_BYTES);
	shown = str_visible(near, NEAR_BYTES);
	quote = encoding_curly_quote(near, strlen(near));
	if (skip_space(text, text + length) == text + length)
		return err_set(err, ERR_INVALID, "not JSON: the text is empty");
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
 * If a double cannot represent all digits of a number, the number's original text is also kept in valuestring.
 */

/* Returns true if the text matches -?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][-+]?[0-9]+)? */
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

/*
 * Returns the next number that is not inside a string, and sets *ret_end to its end. cJSON has already validated the
 * text up to `end`, but the text need not be NUL-terminated there.
 */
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

/*
 * For each number that a double may not represent exactly, copies the digits from the text to `valuestring`. This
 * relies on the numbers having the same order in the tree and in the text.
 */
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

/*
 * Parses one value, and sets *ret_end to the text that follows it. On failure, returns NULL and sets *ret_end to the
 * position of the error.
 */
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
	_cleanup_json_ cJSON *json = parse_value(text, length, &stop);

	if (!json || skip_space(stop, end) != end)
		return fail(text, length, stop, err);
	*ret_json = TAKE(json);
	return 0;
}

cJSON *json_parse_or_null(const char *text, size_t length)
{
	_cleanup_err_ struct err ignored = ERR_INIT;
	cJSON *json = NULL;

	return json_parse(text, length, &json, &ignored) == 0 ? json : NULL;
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

/* The keys are sorted to find duplicates efficiently, because an object may have many keys. */
/* Parses the value that follows the next `separator`, and advances *at past it. *ret_start is the value's start. */
static cJSON *parse_after(char separator, const char **at, const char *end, const char **ret_start)
{
	const char *start = memchr(*at, separator, (size_t)(end - *at));

	if (!start)
		return NULL;
	start++;
	*ret_start = start + strspn(start, " \t\r\n");
	return cJSON_ParseWithLengthOpts(start, (size_t)(end - start), at, false);
}

void json_replace_in_text(const char *text, size_t length, const char *key, const char *value, struct buf *out)
{
	const char *at = text, *end = text + length, *copied = text, *start = text;

	for (char separator = '{';; separator = ',') {
		_cleanup_json_ cJSON *name = parse_after(separator, &at, end, &start);
		_cleanup_json_ cJSON *old = name ? parse_after(':', &at, end, &start) : NULL;

		if (!old)
			break;
		if (!str_equal(cJSON_GetStringValue(name), key))
			continue;
		buf_addn(out, copied, (size_t)(start - copied));
		buf_adds(out, value);
		copied = at;
	}
	buf_addn(out, copied, (size_t)(end - copied));
}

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

/* Checks the limits before any memory is allocated, by counting the commas and brackets outside strings. */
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
			return err_set(err, ERR_TOO_LARGE, "line %zu: nested deeper than %zu levels", line,
			               limits->depth);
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

/* ---------------------------------------------------------------------------------------- large objects */

struct json_index json_index_of(const cJSON *obj)
{
	struct json_index index = { 0 };

	JSON_FOR_EACH (member, obj)
		json_index_add(&index, member);
	return index;
}

void json_index_add(struct json_index *index, const cJSON *member)
{
	if (!member->string || str_index_find(&index->names, member->string, NULL))
		return;
	str_index_set(&index->names, member->string, index->count);
	*ARRAY_PUSH(index->members, index->count) = member;
}

const cJSON *json_index_get(const struct json_index *index, const char *key)
{
	size_t position;

	return str_index_find(&index->names, key, &position) ? index->members[position] : NULL;
}

void json_index_release(struct json_index *index)
{
	str_index_release(&index->names);
	free(index->members);
	*index = (struct json_index){ 0 };
}

bool json_equal(const cJSON *a, const cJSON *b)
{
	enum { SEARCHED_MAX = 64 };
	_cleanup_(json_index_release) struct json_index index = { 0 };
	const cJSON *next = json_first(b);

	if (!json_first(a) || !next || cJSON_IsObject(a) != cJSON_IsObject(b))
		return a && b ? cJSON_Compare(a, b, true) : a == b;
	if (cJSON_IsObject(b) && cJSON_GetArraySize(b) > SEARCHED_MAX)
		index = json_index_of(b);
	JSON_FOR_EACH (item, a) {
		const cJSON *other = next;

		if (index.count > 0)
			other = json_index_get(&index, item->string);
		else if (cJSON_IsObject(a))
			other = json_get(b, item->string);
		if (!next || !json_equal(item, other))
			return false;
		next = next->next;
	}
	return !next;
}
