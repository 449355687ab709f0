#include "util/jsonpath.h"

#include <ctype.h>
#include <errno.h>

#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

enum jsonpath_kind {
	JSONPATH_LIST,       /* "{…}". Each child is applied to the result of the previous child. */
	JSONPATH_LITERAL,    /* Text outside braces, or a literal such as "text", 5 or true. */
	JSONPATH_FIELD,      /* .text */
	JSONPATH_WILDCARD,   /* .* */
	JSONPATH_RECURSIVE,  /* .. */
	JSONPATH_SLICE,      /* [*], [0], [-1], [from:to:step] */
	JSONPATH_UNION,      /* [a,b]. The children are lists that are all applied to the same values. */
	JSONPATH_FILTER,     /* [?(left OP right)]. `text` is OP, or NULL to test whether `left` exists. */
	JSONPATH_IDENTIFIER, /* "range" or "end". Other identifiers cause an error during printing. */
};

/* This struct holds one of the three numbers of a slice. */
struct jsonpath_index {
	bool known;
	bool derived; /* True if this is the implicit end of [N], which is N + 1. */
	int64_t value;
};

struct jsonpath_node {
	enum jsonpath_kind kind;
	char *text;
	cJSON *literal;
	struct jsonpath_index slice[3]; /* The start, the end and the step. */
	struct jsonpath_node *children;
	size_t child_count;
};

struct jsonpath {
	char *template;
	struct jsonpath_node root; /* Has a literal node for each plain text, and a list node for each "{...}". */
};

/* ------------------------------------------------------------------------------ parsing a template */

/* These characters end a key or an identifier. */
#define TERMINATORS " \n.,[]$@{}"

struct parser {
	const char *at;
	int depth;
	bool nested;                /* True for a subexpression, which has no closing "}". */
	struct jsonpath_node *list; /* Receives the parsed nodes. */
};

static int parse_action(struct parser *parser, struct err *err);

static struct jsonpath_node *add_node(struct jsonpath_node *list, enum jsonpath_kind kind)
{
	struct jsonpath_node *node = ARRAY_PUSH(list->children, list->child_count);

	node->kind = kind;
	return node;
}

static void release_node(struct jsonpath_node *node)
{
	for (size_t i = 0; i < node->child_count; i++)
		release_node(&node->children[i]);
	free(node->children);
	free(node->text);
	cJSON_Delete(node->literal);
}

/* Parses a subexpression, such as the left side of a filter, into a separate list. */
static int parse_part(const struct parser *parser, const char *text, struct jsonpath_node *list, struct err *err)
{
	struct parser part = { .at = text, .depth = parser->depth + 1, .nested = true, .list = list };

	if (part.depth > JSONPATH_DEPTH_MAX)
		return err_set(err, ERR_INVALID, "more than %d levels of nesting", JSONPATH_DEPTH_MAX);
	return parse_action(&part, err);
}

static char *trimmed(const char *text, size_t length)
{
	while (length > 0 && *text == ' ') {
		text++;
		length--;
	}
	while (length > 0 && text[length - 1] == ' ')
		length--;
	return xstrndup(text, length);
}

/* Returns a copy of the key without backslashes, which are used to escape dots. */
static char *unprotected(const char *text, size_t length)
{
	struct buf out = BUF_TEXT;

	for (size_t i = 0; i < length; i++)
		if (text[i] != '\\')
			buf_addc(&out, text[i]);
	return buf_detach(&out);
}

/* ------------------------------------------------------------------------------------------ literals */

/*
 * Appends the character for a \xNN or \uNNNN escape. `text` points to the first digit. Returns the number of digits, or
 * 0 if they are invalid.
 */
static size_t add_number(struct buf *out, const char *text, size_t digits)
{
	char number[5] = { 0 };
	unsigned long point;

	for (size_t i = 0; i < digits; i++) {
		if (!isxdigit((unsigned char)text[i]))
			return 0;
		number[i] = text[i];
	}
	point = strtoul(number, NULL, 16);
	if (point == 0 || (point >= 0xd800 && point < 0xe000))
		return 0;
	buf_add_utf8(out, (uint32_t)point);
	return digits;
}

/* Appends the text with Go's escape sequences decoded. Returns -1 for an invalid escape sequence. */
static int unquote(const char *text, size_t length, struct buf *out)
{
	static const char letters[] = "abfnrtv\\'\"", values[] = "\a\b\f\n\r\t\v\\'\"";
	const char *end = text + length;

	while (text < end) {
		const char *letter;
		size_t digits;

		if (*text != '\\') {
			buf_addc(out, *text++);
			continue;
		}
		text++;
		letter = strchr(letters, *text);
		if (text < end && (*text == 'x' || *text == 'u')) {
			digits = add_number(out, text + 1, *text == 'x' ? 2 : 4);
			if (digits == 0)
				return -1;
			text += digits + 1;
		} else if (text < end && letter) {
			buf_addc(out, values[letter - letters]);
			text++;
		} else {
			return -1;
		}
	}
	return 0;
}

static int parse_quote(struct parser *parser, struct err *err)
{
	const char *begin = parser->at++;
	_cleanup_buf_ struct buf text = BUF_TEXT;
	size_t length;

	while (*parser->at != *begin) {
		if (*parser->at == '\\' && parser->at[1])
			parser->at++;
		if (!*parser->at || *parser->at == '\n')
			return err_set(err, ERR_INVALID, "unterminated quoted string");
		parser->at++;
	}
	length = (size_t)(++parser->at - begin);
	if (unquote(begin + 1, length - 2, &text) < 0) {
		_cleanup_free_ char *quoted = xstrndup(begin, length);

		return err_set(err, ERR_INVALID, "unquote string %s error invalid syntax", quoted);
	}
	add_node(parser->list, JSONPATH_LITERAL)->literal = json_string(buf_text(&text));
	return 0;
}

static int parse_number(struct parser *parser, struct err *err)
{
	size_t length = strspn(parser->at, "+-");
	_cleanup_free_ char *text = NULL;
	double number;
	char *end;

	length += strspn(parser->at + length, "0123456789.");
	text = xstrndup(parser->at, length);
	errno = 0;
	number = strtod(text, &end);
	if (errno || *end || end == text)
		return err_set(err, ERR_INVALID, "cannot parse number %s", text);
	parser->at += length;
	add_node(parser->list, JSONPATH_LITERAL)->literal = cJSON_CreateNumber(number);
	return 0;
}

static void parse_word(struct parser *parser)
{
	size_t length = strcspn(parser->at, TERMINATORS);
	_cleanup_free_ char *word = xstrndup(parser->at, length);

	parser->at += length;
	if (str_equal_nocase(word, "true") || str_equal_nocase(word, "false"))
		add_node(parser->list, JSONPATH_LITERAL)->literal = json_bool(str_equal_nocase(word, "true"));
	else
		add_node(parser->list, JSONPATH_IDENTIFIER)->text = TAKE(word);
}

/* --------------------------------------------------------------------------------------------- paths */

/* Parses a field name. The parser must be at the first character of the key. */
static void parse_field(struct parser *parser)
{
	const char *begin = parser->at;
	struct jsonpath_node *node;
	size_t length;

	while (*parser->at && !strchr(TERMINATORS, *parser->at))
		parser->at += *parser->at == '\\' && parser->at[1] ? 2 : 1;
	length = (size_t)(parser->at - begin);
	if (length == 1 && *begin == '*') {
		add_node(parser->list, JSONPATH_WILDCARD);
		return;
	}
	node = add_node(parser->list, JSONPATH_FIELD);
	node->text = unprotected(begin, length);
}

/* Parses the recursive descent operator. The parser must be at the second dot of "..". */
static int parse_recursive(struct parser *parser, struct err *err)
{
	const struct jsonpath_node *list = parser->list;

	if (list->child_count > 0 && list->children[list->child_count - 1].kind == JSONPATH_RECURSIVE)
		return err_set(err, ERR_INVALID, "invalid multiple recursive descent");
	parser->at++;
	add_node(parser->list, JSONPATH_RECURSIVE);
	if (isalnum((unsigned char)*parser->at) || *parser->at == '_')
		parse_field(parser);
	return 0;
}

/* Parses an index such as "-3". An empty string is an omitted index. */
static bool parse_index(const char *text, struct jsonpath_index *index)
{
	index->known = *text != '\0';
	return !*text ||
	       (str_to_int64(text, &index->value) == 0 && index->value <= INT32_MAX && index->value >= INT32_MIN);
}

static int parse_slice(struct parser *parser, const char *text, struct err *err)
{
	struct jsonpath_node *node = add_node(parser->list, JSONPATH_SLICE);
	_cleanup_strv_ struct strv parts = STRV_INIT;

	strv_split(&parts, str_equal(text, "*") ? ":" : text, ':');
	for (size_t i = 0; i < parts.count; i++)
		if (i == ARRAY_SIZE(node->slice) || !parse_index(parts.items[i], &node->slice[i]))
			return err_set(err, ERR_INVALID, "invalid array index %s", text);
	if (parts.count == 1)
		node->slice[1] = (struct jsonpath_index){ true, true, node->slice[0].value + 1 };
	return 0;
}

/* Parses one element between brackets, which is either a quoted key or an index or slice. */
static int parse_element(struct parser *parser, const char *text, struct err *err)
{
	size_t length = strlen(text);
	bool quoted = length >= 2 && (*text == '\'' || *text == '"') && text[length - 1] == *text;

	if (!quoted)
		return parse_slice(parser, text, err);
	add_node(parser->list, JSONPATH_FIELD)->text = unprotected(text + 1, length - 2);
	return 0;
}

/* Parses a bracket expression, starting after "[". */
static int parse_array(struct parser *parser, struct err *err)
{
	size_t length = strcspn(parser->at, "]\n");
	_cleanup_free_ char *text = xstrndup(parser->at, length);
	_cleanup_strv_ struct strv parts = STRV_INIT;
	struct jsonpath_node *node;

	if (parser->at[length] != ']')
		return err_set(err, ERR_INVALID, "unterminated array");
	parser->at += length + 1;
	strv_split(&parts, text, ',');
	if (parts.count == 1)
		return parse_element(parser, text, err);
	node = add_node(parser->list, JSONPATH_UNION);
	for (size_t i = 0; i < parts.count; i++) {
		_cleanup_free_ char *element = trimmed(parts.items[i], strlen(parts.items[i]));
		struct parser part = { .list = add_node(node, JSONPATH_LIST) };

		if (parse_element(&part, element, err) < 0)
			return -1;
	}
	return 0;
}

/* Parses a filter, starting after "[?(". */
static int parse_filter(struct parser *parser, struct err *err)
{
	const char *begin = parser->at;
	struct jsonpath_node *node = add_node(parser->list, JSONPATH_FILTER);
	_cleanup_free_ char *all = NULL, *left = NULL, *right = NULL;
	size_t length, before, sign;
	char quote = 0;

	for (; *parser->at && (quote || *parser->at != ')'); parser->at++) {
		if (quote && *parser->at == '\\' && parser->at[1])
			parser->at++;
		else if (quote ? *parser->at == quote : *parser->at == '"' || *parser->at == '\'')
			quote = quote ? 0 : *parser->at;
	}
	length = (size_t)(parser->at - begin);
	if (!*parser->at)
		return err_set(err, ERR_INVALID, "unterminated filter");
	if (*++parser->at != ']')
		return err_set(err, ERR_INVALID, "unclosed array expect ]");
	parser->at++;
	all = xstrndup(begin, length);
	before = strcspn(all, "!<>=");
	sign = strspn(all + before, "!<>=");
	(void)add_node(node, JSONPATH_LIST);
	(void)add_node(node, JSONPATH_LIST);
	if (before == 0 || sign == 0 || !all[before + sign])
		return parse_part(parser, all, &node->children[0], err);
	node->text = xstrndup(all + before, sign);
	left = trimmed(all, before);
	right = trimmed(all + before + sign, length - before - sign);
	if (parse_part(parser, left, &node->children[0], err) < 0)
		return -1;
	return parse_part(parser, right, &node->children[1], err);
}

/* ------------------------------------------------------------------------------------------ template */

static int parse_dot(struct parser *parser, struct err *err)
{
	parser->at++;
	if (*parser->at == '.')
		return parse_recursive(parser, err);
	parse_field(parser);
	return 0;
}

static int parse_bracket(struct parser *parser, struct err *err)
{
	bool filter = str_starts_with(parser->at, "[?(");

	parser->at += filter ? 3 : 1;
	return filter ? parse_filter(parser, err) : parse_array(parser, err);
}

static int parse_next(struct parser *parser, struct err *err)
{
	unsigned char c = (unsigned char)*parser->at;

	if (c == ' ' || c == '@' || c == '$') {
		parser->at++;
		return 0;
	}
	if (c == '.')
		return parse_dot(parser, err);
	if (c == '[')
		return parse_bracket(parser, err);
	if (c == '"' || c == '\'')
		return parse_quote(parser, err);
	if (c == '+' || c == '-' || isdigit(c))
		return parse_number(parser, err);
	if (isalpha(c) || c == '_') {
		parse_word(parser);
		return 0;
	}
	if (c < ' ' || c >= 0x7f)
		return err_set(err, ERR_INVALID, "unrecognized character in action: byte 0x%02x", c);
	return err_set(err, ERR_INVALID, "unrecognized character in action: U+%04X '%c'", c, c);
}

/* Parses the expression inside braces, and consumes the closing "}". */
static int parse_action(struct parser *parser, struct err *err)
{
	while (*parser->at != '}') {
		if (!*parser->at && parser->nested)
			return 0;
		if (!*parser->at || *parser->at == '\n')
			return err_set(err, ERR_INVALID, "unclosed action");
		if (parse_next(parser, err) < 0)
			return -1;
	}
	parser->at++;
	return 0;
}

static int parse_template(const char *text, struct jsonpath_node *root, struct err *err)
{
	struct parser parser = { .at = text };

	while (*parser.at) {
		size_t length = strcspn(parser.at, "{");
		_cleanup_free_ char *literal = xstrndup(parser.at, length);

		if (length > 0)
			add_node(root, JSONPATH_LITERAL)->literal = json_string(literal);
		parser.at += length;
		if (!*parser.at)
			break;
		parser.at++;
		parser.list = add_node(root, JSONPATH_LIST);
		if (parse_action(&parser, err) < 0)
			return -1;
	}
	return 0;
}

int jsonpath_parse(const char *template, struct jsonpath **ret_path, struct err *err)
{
	_cleanup_jsonpath_ struct jsonpath *path = xcalloc(1, sizeof(*path));
	_cleanup_err_ struct err reason = ERR_INIT;

	if (strlen(template) > JSONPATH_TEMPLATE_MAX)
		return err_set(err, ERR_INVALID, "error parsing jsonpath: more than %zu bytes", JSONPATH_TEMPLATE_MAX);
	path->template = xstrdup(template);
	if (parse_template(template, &path->root, &reason) < 0)
		return err_set(err, ERR_INVALID, "error parsing jsonpath %s, %s", template, reason.message);
	*ret_path = TAKE(path);
	return 0;
}

void jsonpath_free(struct jsonpath *path)
{
	if (!path)
		return;
	release_node(&path->root);
	free(path->template);
	free(path);
}

/* ------------------------------------------------------------------------ applying it to an object */

/* This list borrows its values from the JSON object and from the template's literals. */
struct values {
	const cJSON **items;
	size_t count, capacity;
};

struct printer {
	const struct jsonpath_node *sections;
	size_t section_count;
	bool allow_missing;
	size_t left; /* The number of values that may still be visited (JSONPATH_VALUES_MAX). */
	bool begins; /* True if the "{…}" that was just evaluated started a range. */
	struct buf *out;
};

static int walk(struct printer *printer, const struct jsonpath_node *node, const struct values *in, struct values *out,
                struct err *err);

static void values_release(struct values *values)
{
	free(values->items);
}

#define _cleanup_values_ __attribute__((cleanup(values_release)))

static int add_value(struct printer *printer, struct values *values, const cJSON *value, struct err *err)
{
	if (printer->left == 0)
		return err_set(err, ERR_TOO_LARGE, "the template selects more than %zu values", JSONPATH_VALUES_MAX);
	printer->left--;
	if (values->count == values->capacity) {
		values->capacity = values->capacity ? 2 * values->capacity : 4;
		values->items = xreallocarray(values->items, values->capacity, sizeof(const cJSON *));
	}
	values->items[values->count++] = value;
	return 0;
}

static int add_all(struct printer *printer, struct values *values, const struct values *more, struct err *err)
{
	for (size_t i = 0; i < more->count; i++)
		if (add_value(printer, values, more->items[i], err) < 0)
			return -1;
	return 0;
}

/* Returns the name of the value's type, in the style of kubectl's error messages. */
static const char *type_name(const cJSON *value)
{
	if (cJSON_IsObject(value))
		return "map[string]interface {}";
	if (cJSON_IsString(value))
		return "string";
	if (cJSON_IsNumber(value))
		return "number";
	return cJSON_IsBool(value) ? "bool" : "null";
}

/* ------------------------------------------------------------------------------------- parts of paths */

static int walk_field(struct printer *printer, const struct jsonpath_node *node, const struct values *in,
                      struct values *out, struct err *err)
{
	for (size_t i = 0; i < in->count; i++) {
		const cJSON *value = cJSON_IsObject(in->items[i]) ? json_get(in->items[i], node->text) : NULL;

		/* "{.}" is the object itself. */
		if (!*node->text)
			value = in->items[i];
		if (value && add_value(printer, out, value, err) < 0)
			return -1;
	}
	if (out->count == 0 && !printer->allow_missing)
		return err_set(err, ERR_INVALID, "%s is not found", node->text);
	return 0;
}

static int add_children(struct printer *printer, const cJSON *value, struct values *out, struct err *err)
{
	if (!cJSON_IsObject(value) && !cJSON_IsArray(value))
		return 0;
	JSON_FOR_EACH (child, value)
		if (add_value(printer, out, child, err) < 0)
			return -1;
	return 0;
}

static int walk_each(struct printer *printer,
                     int (*add)(struct printer *, const cJSON *, struct values *, struct err *),
                     const struct values *in, struct values *out, struct err *err)
{
	for (size_t i = 0; i < in->count; i++)
		if (add(printer, in->items[i], out, err) < 0)
			return -1;
	return 0;
}

/* Adds all non-empty objects and arrays in `value`, with each parent before its children. */
static int walk_recursive(struct printer *printer, const cJSON *value, struct values *out, struct err *err)
{
	if ((!cJSON_IsObject(value) && !cJSON_IsArray(value)) || !value->child)
		return 0;
	if (add_value(printer, out, value, err) < 0)
		return -1;
	JSON_FOR_EACH (child, value)
		if (walk_recursive(printer, child, out, err) < 0)
			return -1;
	return 0;
}

static int out_of_bounds(int64_t index, int64_t length, struct err *err)
{
	return err_set(err, ERR_INVALID, "array index out of bounds: index %lld, length %lld", (long long)index,
	               (long long)length);
}

static int slice_one(struct printer *printer, const struct jsonpath_index *slice, const cJSON *array,
                     struct values *out, struct err *err)
{
	int64_t length = cJSON_GetArraySize(array), at = 0;
	int64_t from = slice[0].known ? slice[0].value : 0;
	int64_t to = slice[1].known ? slice[1].value : length;
	int64_t step = slice[2].known ? slice[2].value : 1;

	from += from < 0 ? length : 0;
	to += to < 0 || (to == 0 && slice[1].derived) ? length : 0;
	if (to != from && (from < 0 || from >= length))
		return out_of_bounds(from, length, err);
	if (to != from && (to < 0 || to > length))
		return out_of_bounds(to - 1, length, err);
	if (from > to)
		return err_set(err, ERR_INVALID, "starting index %lld is greater than ending index %lld",
		               (long long)from, (long long)to);
	if (step <= 0)
		return err_set(err, ERR_INVALID, "step must be > 0");
	JSON_FOR_EACH (child, array) {
		if (at >= from && at < to && (at - from) % step == 0 && add_value(printer, out, child, err) < 0)
			return -1;
		at++;
	}
	return 0;
}

static int walk_slice(struct printer *printer, const struct jsonpath_node *node, const struct values *in,
                      struct values *out, struct err *err)
{
	for (size_t i = 0; i < in->count; i++) {
		const cJSON *value = in->items[i];

		if (cJSON_IsNull(value))
			continue;
		if (!cJSON_IsArray(value))
			return err_set(err, ERR_INVALID, "%s is not array or slice", type_name(value));
		if (slice_one(printer, node->slice, value, out, err) < 0)
			return -1;
	}
	return 0;
}

static int walk_union(struct printer *printer, const struct jsonpath_node *node, const struct values *in,
                      struct values *out, struct err *err)
{
	for (size_t i = 0; i < node->child_count; i++) {
		_cleanup_values_ struct values part = { 0 };

		if (walk(printer, &node->children[i], in, &part, err) < 0 || add_all(printer, out, &part, err) < 0)
			return -1;
	}
	return 0;
}

/* -------------------------------------------------------------------------------------------- filters */

/*
 * Sets *ret_order to a negative number, 0 or a positive number if `left` is less than, equal to or greater than
 * `right`. Sets *ret_ordered to false for booleans, which can only be tested for equality.
 */
static int compare(const cJSON *left, const cJSON *right, int *ret_order, bool *ret_ordered, struct err *err)
{
	*ret_ordered = true;
	if (cJSON_IsString(left) && cJSON_IsString(right)) {
		*ret_order = strcmp(left->valuestring, right->valuestring);
		return 0;
	}
	if (cJSON_IsNumber(left) && cJSON_IsNumber(right)) {
		*ret_order = (left->valuedouble > right->valuedouble) - (left->valuedouble < right->valuedouble);
		return 0;
	}
	*ret_ordered = false;
	if (cJSON_IsBool(left) && cJSON_IsBool(right)) {
		*ret_order = cJSON_IsTrue(left) - cJSON_IsTrue(right);
		return 0;
	}
	return err_set(err, ERR_INVALID, "incompatible types for comparison");
}

static int is_true(const char *sign, const cJSON *left, const cJSON *right, bool *ret_true, struct err *err)
{
	static const struct {
		const char *sign;
		bool less, equal, greater;
	} signs[] = {
		{ "==", false, true, false }, { "!=", true, false, true }, { "<", true, false, false },
		{ "<=", true, true, false },  { ">", false, false, true }, { ">=", false, true, true },
	};
	int order = 0;
	bool ordered;

	for (size_t i = 0; i < ARRAY_SIZE(signs); i++) {
		if (!str_equal(signs[i].sign, sign))
			continue;
		if (compare(left, right, &order, &ordered, err) < 0)
			return -1;
		if (!ordered && signs[i].less != signs[i].greater)
			return err_set(err, ERR_INVALID, "invalid type for comparison");
		*ret_true = order < 0 ? signs[i].less : order == 0 ? signs[i].equal : signs[i].greater;
		return 0;
	}
	return err_set(err, ERR_INVALID, "unrecognized filter operator %s", sign);
}

static int passes(struct printer *printer, const struct jsonpath_node *node, const cJSON *element, bool *ret_passes,
                  struct err *err)
{
	const struct values one = { .items = &element, .count = 1 };
	_cleanup_values_ struct values left = { 0 }, right = { 0 };

	*ret_passes = false;
	if (walk(printer, &node->children[0], &one, &left, err) < 0)
		return -1;
	if (!node->text || left.count == 0) {
		*ret_passes = left.count > 0;
		return 0;
	}
	if (walk(printer, &node->children[1], &one, &right, err) < 0)
		return -1;
	if (right.count == 0)
		return 0;
	if (left.count > 1 || right.count > 1)
		return err_set(err, ERR_INVALID, "can only compare one element at a time");
	return is_true(node->text, left.items[0], right.items[0], ret_passes, err);
}

static int walk_filter(struct printer *printer, const struct jsonpath_node *node, const struct values *in,
                       struct values *out, struct err *err)
{
	for (size_t i = 0; i < in->count; i++) {
		if (!cJSON_IsArray(in->items[i]))
			return err_set(err, ERR_INVALID, "%s is not array or slice and cannot be filtered",
			               type_name(in->items[i]));
		JSON_FOR_EACH (element, in->items[i]) {
			bool kept;

			if (passes(printer, node, element, &kept, err) < 0 ||
			    (kept && add_value(printer, out, element, err) < 0))
				return -1;
		}
	}
	return 0;
}

/* -------------------------------------------------------------------------------------------- walking */

static int walk_identifier(struct printer *printer, const struct jsonpath_node *node, const struct values *in,
                           struct values *out, struct err *err)
{
	/* print_range skips the "end" that closes a range, so an "end" that arrives here has no matching range. */
	if (str_equal(node->text, "end"))
		return err_set(err, ERR_INVALID, "not in range, nothing to end");
	if (!str_equal(node->text, "range"))
		return err_set(err, ERR_INVALID, "unrecognized identifier %s", node->text);
	printer->begins = true;
	return add_all(printer, out, in, err);
}

static int walk_list(struct printer *printer, const struct jsonpath_node *list, const struct values *in,
                     struct values *out, struct err *err)
{
	if (add_all(printer, out, in, err) < 0)
		return -1;
	for (size_t i = 0; i < list->child_count; i++) {
		struct values next = { 0 };

		if (walk(printer, &list->children[i], out, &next, err) < 0) {
			values_release(&next);
			return -1;
		}
		values_release(out);
		*out = next;
	}
	return 0;
}

/* Applies `node` to the values in `in`, and adds the results to `out`, which must be empty. */
static int walk(struct printer *printer, const struct jsonpath_node *node, const struct values *in, struct values *out,
                struct err *err)
{
	switch (node->kind) {
	case JSONPATH_LIST:
		return walk_list(printer, node, in, out, err);
	case JSONPATH_LITERAL:
		return add_value(printer, out, node->literal, err);
	case JSONPATH_FIELD:
		return walk_field(printer, node, in, out, err);
	case JSONPATH_WILDCARD:
		return walk_each(printer, add_children, in, out, err);
	case JSONPATH_RECURSIVE:
		return walk_each(printer, walk_recursive, in, out, err);
	case JSONPATH_SLICE:
		return walk_slice(printer, node, in, out, err);
	case JSONPATH_UNION:
		return walk_union(printer, node, in, out, err);
	case JSONPATH_FILTER:
		return walk_filter(printer, node, in, out, err);
	case JSONPATH_IDENTIFIER:
		break;
	}
	return walk_identifier(printer, node, in, out, err);
}

/* ------------------------------------------------------------------------------------------- printing */

static int print_values(struct printer *printer, const struct values *values, struct err *err)
{
	for (size_t i = 0; i < values->count; i++) {
		const cJSON *value = values->items[i];
		_cleanup_free_ char *text = cJSON_IsString(value) ? NULL : json_text(value);
		const char *shown = text ? text : value->valuestring;

		if ((i > 0 && buf_add(printer->out, " ", 1) < 0) || buf_add(printer->out, shown, strlen(shown)) < 0)
			return err_set(err, ERR_TOO_LARGE, "the output is larger than %zu bytes", printer->out->max);
	}
	return 0;
}

static bool has_word(const struct jsonpath_node *section, const char *word)
{
	for (size_t i = 0; i < section->child_count; i++)
		if (section->children[i].kind == JSONPATH_IDENTIFIER && str_equal(section->children[i].text, word))
			return true;
	return false;
}

/*
 * Returns the index of the section whose "end" closes a range. A section is one "{…}" of the template, or the plain
 * text between two of them. `first` is the index of the first section inside the range. Returns section_count if the
 * range has no "end".
 */
static size_t find_end(const struct printer *printer, size_t first)
{
	size_t depth = 1;

	for (size_t i = first; i < printer->section_count; i++) {
		depth += has_word(&printer->sections[i], "range");
		depth -= has_word(&printer->sections[i], "end");
		if (depth == 0)
			return i;
	}
	return printer->section_count;
}

/* Prints the template's sections from `first` up to, but not including, `last`, once for each value in `in`. */
static int print_range(struct printer *printer, size_t first, size_t last, const struct values *in, struct err *err)
{
	for (size_t v = 0; v < in->count; v++) {
		const struct values one = { .items = &in->items[v], .count = 1 };

		for (size_t i = first; i < last; i++) {
			_cleanup_values_ struct values out = { 0 };
			size_t begin = i + 1;

			printer->begins = false;
			if (walk(printer, &printer->sections[i], &one, &out, err) < 0)
				return -1;
			if (!printer->begins) {
				if (print_values(printer, &out, err) < 0)
					return -1;
				continue;
			}
			i = find_end(printer, begin);
			if (print_range(printer, begin, i, &out, err) < 0)
				return -1;
		}
	}
	return 0;
}

int jsonpath_print(const struct jsonpath *path, const cJSON *json, bool allow_missing, struct buf *out, struct err *err)
{
	struct printer printer = {
		.sections = path->root.children,
		.section_count = path->root.child_count,
		.allow_missing = allow_missing,
		.left = JSONPATH_VALUES_MAX,
		.out = out,
	};
	const struct values all = { .items = &json, .count = 1 };

	if (print_range(&printer, 0, printer.section_count, &all, err) == 0)
		return 0;
	return err_wrap(err, "error executing jsonpath \"%s\": Error executing template", path->template);
}
