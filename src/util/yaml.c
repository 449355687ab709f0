#include "util/yaml.h"

#include <assert.h>
#include <errno.h>
#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <yaml.h>

#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* ----------------------------------------------------------------------- the values of plain scalars */

#define INT_EXACT 9007199254740992.0

static const char *const null_words[] = { "", "~", "null", "Null", "NULL", NULL };
static const char *const true_words[] = {
	"y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON", NULL
};
static const char *const false_words[] = { "n",     "N",     "no",  "No",  "NO",  "false",
	                                   "False", "FALSE", "off", "Off", "OFF", NULL };
static const char *const unsayable_words[] = { ".inf",  ".Inf",  ".INF", "+.inf", "+.Inf", "+.INF", "-.inf",
	                                       "-.Inf", "-.INF", ".nan", ".NaN",  ".NAN",  NULL };

/* Returns a copy of the text without underscores, which YAML allows between digits. */
static char *without_underscores(const char *text)
{
	char *copy = xstrdup(text), *to = copy;

	for (const char *from = copy; *from; from++)
		if (*from != '_')
			*to++ = *from;
	*to = '\0';
	return copy;
}

/*
 * Returns the base of an integer such as 0x1f, 0b11, 0o17 or 017, and advances *digits past a two-character prefix. The
 * sign must already be skipped.
 */
static int base_of(const char **digits)
{
	static const struct {
		const char *prefix;
		int base;
	} bases[] = { { "0x", 16 }, { "0X", 16 }, { "0b", 2 }, { "0B", 2 }, { "0o", 8 }, { "0O", 8 } };

	for (size_t i = 0; i < ARRAY_SIZE(bases); i++) {
		if (!str_starts_with(*digits, bases[i].prefix))
			continue;
		*digits += 2;
		return bases[i].base;
	}
	if (**digits == '0' && (*digits)[1])
		return 8;
	return 10;
}

static bool is_integer(const char *text, double *ret_value)
{
	bool negative = *text == '-';
	unsigned long long value;
	char *end;
	int base;

	if (*text == '-' || *text == '+')
		text++;
	base = base_of(&text);
	if (!*text || text[strspn(text, "0123456789abcdefABCDEF")])
		return false;
	errno = 0;
	value = strtoull(text, &end, base);
	if (errno || *end)
		return false;
	*ret_value = negative ? -(double)value : (double)value;
	return true;
}

/* Returns true if the text matches [-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)? */
static bool looks_like_float(const char *text)
{
	static const char decimal[] = "0123456789";
	size_t whole, fraction = 0;

	if (*text == '-' || *text == '+')
		text++;
	whole = strspn(text, decimal);
	text += whole;
	if (*text == '.') {
		fraction = strspn(text + 1, decimal);
		text += 1 + fraction;
	}
	if (whole + fraction == 0)
		return false;
	if (*text == 'e' || *text == 'E') {
		text++;
		if (*text == '-' || *text == '+')
			text++;
		if (!strspn(text, decimal))
			return false;
		text += strspn(text, decimal);
	}
	return !*text;
}

static bool is_number(const char *text, double *ret_value)
{
	_cleanup_free_ char *plain = NULL;

	if (!strchr("+-.0123456789", *text))
		return false;
	plain = without_underscores(text);
	if (is_integer(plain, ret_value))
		return true;
	if (!looks_like_float(plain))
		return false;
	*ret_value = strtod(plain, NULL);
	return isfinite(*ret_value);
}

cJSON *yaml_plain(const char *text)
{
	double number;

	if (str_is_one_of(text, null_words))
		return cJSON_CreateNull();
	if (str_is_one_of(text, true_words))
		return json_bool(true);
	if (str_is_one_of(text, false_words))
		return json_bool(false);
	if (str_is_one_of(text, unsayable_words))
		return NULL;
	if (is_number(text, &number))
		return fabs(number) > INT_EXACT ? json_number(text) : cJSON_CreateNumber(number == 0 ? 0 : number);
	return json_string(text);
}

/* -------------------------------------------------------------------------- reading libyaml's events */

#define SHOWN_BYTES ((size_t)60) /* The maximum length of a key or tag in an error. */
#define TAG_PREFIX  "tag:yaml.org,2002:"

/*
 * This struct holds a YAML anchor (&name). `node` is NULL until the anchored node has been read completely. An alias
 * that finds NULL is therefore inside that node, and would make the node contain itself.
 */
struct anchor {
	char *name;
	const cJSON *node;
};

struct reader {
	yaml_parser_t parser;
	const char *text;
	size_t length;
	size_t nodes;
	size_t repeated; /* The total number of bytes that aliases have copied. */
	struct anchor *anchors;
	size_t anchor_count;
	bool refuses_twice; /* If true, a duplicate key in a mapping is an error. */
	struct err *err;
};

static int read_node(struct reader *reader, yaml_event_t *event, size_t depth, cJSON **ret_node);

static int fail_at(struct reader *reader, const yaml_mark_t *mark, const char *message, const char *detail)
{
	_cleanup_free_ char *shown = str_visible(detail, SHOWN_BYTES);

	return err_set(reader->err, ERR_INVALID, "yaml: line %zu: %s%s", mark->line + 1, message, shown);
}

static size_t count_lines(const char *text, size_t length)
{
	size_t lines = 1;

	for (size_t i = 0; i < length; i++)
		lines += text[i] == '\n';
	return lines;
}

/*
 * Returns a hint if the line with the error is indented with a tab, and "" otherwise. YAML forbids tabs for
 * indentation, but they look like spaces in an editor.
 */
static const char *explain(const struct reader *reader)
{
	const char *at = reader->text, *end = at + reader->length;

	if (reader->parser.problem && strstr(reader->parser.problem, "tab"))
		return "";
	for (size_t line = 0; at && line < reader->parser.problem_mark.line; line++) {
		at = memchr(at, '\n', (size_t)(end - at));
		at = at ? at + 1 : NULL;
	}
	while (at && at < end && *at == ' ')
		at++;
	return at && at < end && *at == '\t' ? " (the line is indented with a tab: use spaces)" : "";
}

/*
 * Sets reader->err from libyaml's error, with the same line number that kubectl would report. libyaml counts lines from
 * 0, and kubectl adds 1 only for scanner errors. The message for a parser error therefore names the line before the
 * problem.
 */
static int fail_parser(struct reader *reader)
{
	const yaml_parser_t *parser = &reader->parser;
	size_t line = parser->problem_mark.line;

	if (parser->error == YAML_MEMORY_ERROR)
		abort();
	if (parser->error == YAML_READER_ERROR)
		line = count_lines(reader->text,
		                   parser->problem_offset < reader->length ? parser->problem_offset : reader->length);
	else if (parser->error == YAML_SCANNER_ERROR)
		line++;
	else if (line == 0)
		line = parser->context_mark.line;
	return err_set(reader->err, ERR_INVALID, "yaml: line %zu: %s%s", line ? line : 1,
	               parser->problem ? parser->problem : "cannot be read", explain(reader));
}

#define _cleanup_event_ _cleanup_(yaml_event_delete)

static int next_event(struct reader *reader, yaml_event_t *event)
{
	if (!yaml_parser_parse(&reader->parser, event))
		return fail_parser(reader);
	return 0;
}

static int count_nodes(struct reader *reader, const yaml_mark_t *mark, size_t more, size_t depth)
{
	if (more > YAML_NODES_MAX - reader->nodes)
		return err_set(reader->err, ERR_TOO_LARGE, "yaml: line %zu: more than %zu values", mark->line + 1,
		               YAML_NODES_MAX);
	if (depth > YAML_DEPTH_MAX)
		return err_set(reader->err, ERR_TOO_LARGE, "yaml: line %zu: nested deeper than %zu levels",
		               mark->line + 1, YAML_DEPTH_MAX);
	reader->nodes += more;
	return 0;
}

/* ---------------------------------------------------------------------------------------- anchors */

/* Registers an anchor before its node is read, and stores the anchor's index in *ret_index. */
static int add_anchor(struct reader *reader, const yaml_char_t *name, const yaml_mark_t *mark, size_t *ret_index)
{
	if (reader->anchor_count == YAML_ANCHORS_MAX)
		return err_set(reader->err, ERR_TOO_LARGE, "yaml: line %zu: more than %zu anchors", mark->line + 1,
		               YAML_ANCHORS_MAX);
	*ret_index = reader->anchor_count;
	ARRAY_PUSH(reader->anchors, reader->anchor_count)->name = xstrdup((const char *)name);
	return 0;
}

static void clear_anchors(struct reader *reader)
{
	for (size_t i = 0; i < reader->anchor_count; i++)
		free(reader->anchors[i].name);
	reader->anchor_count = 0;
}

/* This struct holds the size of the tree that an alias copies. */
struct size {
	size_t values;
	size_t depth;
	size_t bytes; /* The total length of the keys and strings. */
};

/*
 * Adds the size of the tree `node`, which starts at the given depth, to *size. The recursion is bounded, because a tree
 * is at most YAML_DEPTH_MAX levels deep.
 */
static void measure(const cJSON *node, size_t depth, struct size *size)
{
	size->values++;
	size->depth = depth > size->depth ? depth : size->depth;
	size->bytes += (node->string ? strlen(node->string) : 0) + (node->valuestring ? strlen(node->valuestring) : 0);
	for (const cJSON *child = node->child; child; child = child->next)
		measure(child, depth + 1, size);
}

static int read_alias(struct reader *reader, const yaml_event_t *event, size_t depth, cJSON **ret_node)
{
	const char *name = (const char *)event->data.alias.anchor;
	const struct anchor *found = NULL;
	struct size size = { 0 };

	for (size_t i = reader->anchor_count; i > 0 && !found; i--)
		if (str_equal(reader->anchors[i - 1].name, name))
			found = &reader->anchors[i - 1];
	if (!found)
		return fail_at(reader, &event->start_mark, "unknown anchor referenced: ", name);
	if (!found->node)
		return fail_at(reader, &event->start_mark, "anchor value contains itself: ", name);
	measure(found->node, depth, &size);
	if (count_nodes(reader, &event->start_mark, size.values, size.depth) < 0)
		return -1;
	if (size.bytes > YAML_TEXT_MAX - reader->repeated)
		return err_set(reader->err, ERR_TOO_LARGE, "yaml: line %zu: aliases expand to more than %zu bytes",
		               event->start_mark.line + 1, YAML_TEXT_MAX);
	reader->repeated += size.bytes;
	*ret_node = cJSON_Duplicate(found->node, true);
	return 0;
}

/* ---------------------------------------------------------------------------------------- scalars */

/* Returns true if the value has the type that its tag specifies. */
static bool fits_tag(const cJSON *value, const char *type)
{
	if (str_equal(type, "int") || str_equal(type, "float"))
		return cJSON_IsNumber(value);
	if (str_equal(type, "bool"))
		return cJSON_IsBool(value);
	if (str_equal(type, "null"))
		return cJSON_IsNull(value);
	return str_equal(type, "timestamp") && cJSON_IsString(value);
}

static int read_scalar(struct reader *reader, const yaml_event_t *event, cJSON **ret_node)
{
	const char *text = (const char *)event->data.scalar.value, *tag = (const char *)event->data.scalar.tag;
	const char *type = tag && str_starts_with(tag, TAG_PREFIX) ? tag + strlen(TAG_PREFIX) : NULL;
	bool is_plain = event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && !str_equal(tag, "!");
	_cleanup_json_ cJSON *value = NULL;

	if (memchr(text, '\0', event->data.scalar.length))
		return fail_at(reader, &event->start_mark, "a string contains a NUL character", "");
	if (str_equal(type, "str") || (!is_plain && !type)) {
		*ret_node = json_string(text);
		return 0;
	}
	value = yaml_plain(text);
	if (!value)
		return fail_at(reader, &event->start_mark, "unsupported value: ", text);
	if (type && !fits_tag(value, type))
		return fail_at(reader, &event->start_mark,
		               "the value does not match its YAML tag, or the tag is not supported: !!", type);
	*ret_node = TAKE(value);
	return 0;
}

/* ------------------------------------------------------------------------------------- collections */

/* Reads a mapping key. JSON keys must be strings, so other scalars are converted to text. */
static int read_key(struct reader *reader, const yaml_event_t *event, char **ret_key)
{
	_cleanup_json_ cJSON *value = NULL;

	if (event->type != YAML_SCALAR_EVENT)
		return fail_at(reader, &event->start_mark, "a map key must not be a list, a map or an alias", "");
	if (read_scalar(reader, event, &value) < 0)
		return -1;
	if (cJSON_IsNull(value))
		return fail_at(reader, &event->start_mark, "a map key must not be null", "");
	*ret_key = cJSON_IsString(value) ? xstrdup(value->valuestring) : json_text(value);
	return 0;
}

static bool is_merge_key(const yaml_event_t *event)
{
	return event->type == YAML_SCALAR_EVENT && event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
	       str_equal((const char *)event->data.scalar.value, "<<");
}

/*
 * Moves the key-value pairs of `source` to the front of `map`. If both contain a key, the value that was already in
 * `map` takes precedence, because it comes last and the last duplicate wins.
 */
static void put_first(cJSON *map, cJSON *source)
{
	while (source->child)
		cJSON_InsertItemInArray(map, 0, cJSON_DetachItemViaPointer(source, source->child->prev));
}

/*
 * Applies a "<<" merge key. The value is a mapping or a list of mappings. In a list, earlier mappings take precedence.
 */
static int merge(struct reader *reader, const yaml_event_t *key_event, cJSON *map, cJSON *value)
{
	cJSON *item;

	cJSON_ArrayForEach (item, value)
		if (cJSON_IsArray(value) && !cJSON_IsObject(item))
			break;
	if (item || (!cJSON_IsObject(value) && !cJSON_IsArray(value)))
		return fail_at(reader, &key_event->start_mark,
		               "map merge requires map or sequence of maps as the value", "");
	if (cJSON_IsObject(value))
		put_first(map, value);
	else
		cJSON_ArrayForEach (item, value)
			put_first(map, item);
	return 0;
}

/* Fails if the key has already appeared in this mapping. `lines` maps each earlier key to its line number. */
static int check_once(struct reader *reader, const char *key, const yaml_mark_t *mark, cJSON *lines)
{
	const cJSON *first = json_get(lines, key);
	_cleanup_free_ char *shown = NULL;

	if (!first) {
		cJSON_AddItemToObject(lines, key, json_int((int64_t)mark->line + 1));
		return 0;
	}
	shown = str_visible(key, SHOWN_BYTES);
	return err_set(reader->err, ERR_CONFIG, "duplicate key \"%s\" on lines %d and %zu: specify it only once", shown,
	               first->valueint, mark->line + 1);
}

/* Reads the value after key, and adds both to map. */
static int read_pair(struct reader *reader, const yaml_event_t *key_event, cJSON *map, cJSON *lines, size_t depth)
{
	_cleanup_free_ char *key = NULL;
	_cleanup_event_ yaml_event_t event = { 0 };
	_cleanup_json_ cJSON *value = NULL;

	if (!is_merge_key(key_event) && read_key(reader, key_event, &key) < 0)
		return -1;
	if ((key && lines && check_once(reader, key, &key_event->start_mark, lines) < 0) ||
	    next_event(reader, &event) < 0 || read_node(reader, &event, depth + 1, &value) < 0)
		return -1;
	if (!key)
		return merge(reader, key_event, map, value);
	cJSON_AddItemToObject(map, key, TAKE(value));
	return 0;
}

/* Reads a mapping. As in kubectl, the last value of a duplicate key wins. */
static int read_mapping(struct reader *reader, cJSON *map, size_t depth)
{
	_cleanup_json_ cJSON *lines = reader->refuses_twice ? cJSON_CreateObject() : NULL;

	for (;;) {
		_cleanup_event_ yaml_event_t event = { 0 };

		if (next_event(reader, &event) < 0)
			return -1;
		if (event.type == YAML_MAPPING_END_EVENT)
			break;
		if (read_pair(reader, &event, map, lines, depth) < 0)
			return -1;
	}
	json_keep_last(map);
	return 0;
}

static int read_sequence(struct reader *reader, cJSON *list, size_t depth)
{
	for (;;) {
		_cleanup_event_ yaml_event_t event = { 0 };
		cJSON *value = NULL;

		if (next_event(reader, &event) < 0)
			return -1;
		if (event.type == YAML_SEQUENCE_END_EVENT)
			return 0;
		if (read_node(reader, &event, depth + 1, &value) < 0)
			return -1;
		cJSON_AddItemToArray(list, value);
	}
}

static const yaml_char_t *anchor_of(const yaml_event_t *event)
{
	if (event->type == YAML_SCALAR_EVENT)
		return event->data.scalar.anchor;
	if (event->type == YAML_SEQUENCE_START_EVENT)
		return event->data.sequence_start.anchor;
	return event->type == YAML_MAPPING_START_EVENT ? event->data.mapping_start.anchor : NULL;
}

/* Reads the node that begins with event. *ret_node is set on success only. */
static int read_node(struct reader *reader, yaml_event_t *event, size_t depth, cJSON **ret_node)
{
	const yaml_char_t *anchor = anchor_of(event);
	_cleanup_json_ cJSON *node = NULL;
	size_t index = 0;
	int result;

	if (event->type == YAML_ALIAS_EVENT)
		return read_alias(reader, event, depth, ret_node);
	if (count_nodes(reader, &event->start_mark, 1, depth) < 0)
		return -1;
	if (anchor && add_anchor(reader, anchor, &event->start_mark, &index) < 0)
		return -1;
	if (event->type == YAML_MAPPING_START_EVENT) {
		node = cJSON_CreateObject();
		result = read_mapping(reader, node, depth);
	} else if (event->type == YAML_SEQUENCE_START_EVENT) {
		node = cJSON_CreateArray();
		result = read_sequence(reader, node, depth);
	} else {
		assert(event->type == YAML_SCALAR_EVENT);
		result = read_scalar(reader, event, &node);
	}
	if (result < 0)
		return -1;
	if (anchor)
		reader->anchors[index].node = node;
	*ret_node = TAKE(node);
	return 0;
}

/* --------------------------------------------------------------------------------------- documents */

/* Reads one document and appends it to `documents`. As in kubectl, empty documents and `null` documents are skipped. */
static int read_document(struct reader *reader, cJSON *documents)
{
	_cleanup_event_ yaml_event_t first = { 0 }, last = { 0 };
	_cleanup_json_ cJSON *document = NULL;

	if (next_event(reader, &first) < 0 || read_node(reader, &first, 1, &document) < 0)
		return -1;
	clear_anchors(reader);
	/* Read the document's end event, which fails if the document is followed by invalid content. */
	if (next_event(reader, &last) < 0)
		return -1;
	if (!cJSON_IsNull(document))
		cJSON_AddItemToArray(documents, TAKE(document));
	return 0;
}

static int read_documents(struct reader *reader, cJSON *documents, size_t max_documents)
{
	yaml_event_type_t type = YAML_NO_EVENT;
	size_t count = 0;
	yaml_event_t event;

	while (type != YAML_STREAM_END_EVENT) {
		if (next_event(reader, &event) < 0)
			return -1;
		type = event.type;
		yaml_event_delete(&event);
		if (type != YAML_DOCUMENT_START_EVENT)
			continue;
		if (++count > YAML_DOCUMENTS_MAX)
			return err_set(reader->err, ERR_TOO_LARGE, "yaml: more than %zu documents", YAML_DOCUMENTS_MAX);
		if (read_document(reader, documents) < 0)
			return -1;
		if (count == max_documents)
			return 0;
	}
	return 0;
}

/*
 * Tries to parse the text as a sequence of JSON values, as kubectl does if the text begins with "{". Returns false if
 * the text must be parsed as YAML instead, for example {a: b}. JSON needs its own parser, because YAML supports neither
 * surrogate pairs nor multiple documents without "---".
 */
static bool parse_json(const char *text, size_t length, size_t max_documents, cJSON **ret_documents, struct err *err)
{
	struct json_limits limits = { .documents = max_documents, .values = YAML_NODES_MAX, .depth = YAML_DEPTH_MAX };
	size_t space = 0;
	_cleanup_err_ struct err failure = ERR_INIT;

	while (space < length && text[space] && strchr(" \t\r\n", text[space]))
		space++;
	if (space >= length || text[space] != '{')
		return false;
	if (json_parse_all(text, length, &limits, ret_documents, &failure) == 0)
		return true;
	if (failure.kind == ERR_TOO_LARGE)
		return err_move(err, &failure) < 0;
	return false;
}

static int read_text(struct reader *reader, size_t max_documents, cJSON **ret_documents)
{
	_cleanup_json_ cJSON *documents = cJSON_CreateArray();
	int result;

	if (!yaml_parser_initialize(&reader->parser))
		abort();
	yaml_parser_set_input_string(&reader->parser, (const unsigned char *)reader->text, reader->length);
	result = read_documents(reader, documents, max_documents);
	yaml_parser_delete(&reader->parser);
	clear_anchors(reader);
	free(reader->anchors);
	if (result == 0)
		*ret_documents = TAKE(documents);
	return result;
}

static int parse(const char *text, size_t length, size_t max_documents, cJSON **ret_documents, struct err *err)
{
	struct reader reader = { .text = text, .length = length, .err = err };

	if (length > YAML_TEXT_MAX)
		return err_set(err, ERR_TOO_LARGE, "yaml: the text is larger than %zu bytes", YAML_TEXT_MAX);
	if (parse_json(text, length, max_documents, ret_documents, err))
		return err_is_set(err) ? err_wrap(err, "yaml") : 0;
	return read_text(&reader, max_documents, ret_documents);
}

/*
 * yaml_parse uses the JSON parser for JSON text. This function uses libyaml for JSON too, because its error message
 * needs the line numbers of the keys.
 */
int yaml_check_keys(const char *text, size_t length, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_json_ cJSON *documents = NULL;
	struct reader reader = { .text = text, .length = length, .refuses_twice = true, .err = &failure };

	if (read_text(&reader, YAML_DOCUMENTS_MAX, &documents) < 0 && failure.kind == ERR_CONFIG)
		return err_move(err, &failure);
	return 0;
}

/*
 * Looks up `path`, starting at `node`, and returns the number of its line in the document. Returns 0 if the path does
 * not exist. Each recursive call consumes part of the path, so YAML aliases cannot cause an endless recursion.
 */
static size_t line_below(yaml_document_t *document, const yaml_node_t *node, const char *path)
{
	if (node->type == YAML_SEQUENCE_NODE && *path == '[') {
		char *end;
		unsigned long index = strtoul(path + 1, &end, 10);

		if (*end != ']' ||
		    index >= (unsigned long)(node->data.sequence.items.top - node->data.sequence.items.start))
			return 0;
		node = yaml_document_get_node(document, node->data.sequence.items.start[index]);
		return end[1] ? line_below(document, node, end + 1) : node->start_mark.line + 1;
	}
	if (node->type != YAML_MAPPING_NODE)
		return 0;
	path += *path == '.';
	for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start; pair < node->data.mapping.pairs.top;
	     pair++) {
		const yaml_node_t *key = yaml_document_get_node(document, pair->key);
		const char *name = key->type == YAML_SCALAR_NODE ? (const char *)key->data.scalar.value : "", *rest;
		size_t line = 0;

		if (!*name || !str_starts_with(path, name))
			continue;
		rest = path + strlen(name);
		if (!*rest)
			line = key->start_mark.line + 1;
		else if (*rest == '.' || *rest == '[')
			line = line_below(document, yaml_document_get_node(document, pair->value), rest);
		if (line > 0)
			return line;
	}
	return 0;
}

size_t yaml_line_of(const char *text, size_t length, const char *path)
{
	yaml_parser_t parser;
	yaml_document_t document;
	size_t line = 0;

	if (!yaml_parser_initialize(&parser))
		abort();
	yaml_parser_set_input_string(&parser, (const unsigned char *)text, length);
	if (yaml_parser_load(&parser, &document)) {
		const yaml_node_t *root = yaml_document_get_root_node(&document);

		line = root ? line_below(&document, root, path) : 0;
		yaml_document_delete(&document);
	}
	yaml_parser_delete(&parser);
	return line;
}

int yaml_parse(const char *text, size_t length, cJSON **ret_documents, struct err *err)
{
	return parse(text, length, YAML_DOCUMENTS_MAX + 1, ret_documents, err);
}

int yaml_parse_first(const char *text, size_t length, cJSON **ret_json, struct err *err)
{
	_cleanup_json_ cJSON *documents = NULL;

	if (parse(text, length, 1, &documents, err) < 0)
		return -1;
	*ret_json = documents && documents->child ? cJSON_DetachItemFromArray(documents, 0) : cJSON_CreateNull();
	return 0;
}

/* ----------------------------------------------- writing with libyaml's emitter, in kubectl's styles */

static int write_bytes(void *context, unsigned char *bytes, size_t count)
{
	return buf_add(context, bytes, count) == 0;
}

/* Emits an event. The events and texts are always valid, so this can fail only if memory runs out. */
static void emit(yaml_emitter_t *emitter, yaml_event_t *event, int made)
{
	if (!made || !yaml_emitter_emit(emitter, event))
		abort();
}

static void emit_scalar(yaml_emitter_t *emitter, const char *text, yaml_scalar_style_t style)
{
	_cleanup_free_ char *checked = str_utf8(text);
	yaml_event_t event;

	emit(emitter, &event,
	     yaml_scalar_event_initialize(&event, NULL, NULL, (yaml_char_t *)checked, (int)strlen(checked), 1, 1,
	                                  style));
}

/* Returns true for text such as "190:20:30", which some YAML 1.1 parsers read as a base-60 number. */
static bool is_base_60(const char *text)
{
	static const char digits[] = "0123456789_";
	bool has_colon = false;

	if (*text == '-' || *text == '+')
		text++;
	if (*text < '0' || *text > '9')
		return false;
	text += strspn(text, digits);
	for (; *text == ':'; has_colon = true) {
		size_t count = strspn(text + 1, "0123456789");

		if (count < 1 || count > 2)
			return false;
		text += 1 + count;
	}
	return has_colon && (!*text || (*text == '.' && !text[1 + strspn(text + 1, digits)]));
}

/* Returns true for a date such as "2024-05-01", with or without a time. */
static bool is_date(const char *text)
{
	int year, month, day, used = 0;

	if (strspn(text, "0123456789") != 4 || sscanf(text, "%4d-%2d-%2d%n", &year, &month, &day, &used) != 3)
		return false;
	return !text[used] || strchr("Tt \t", text[used]);
}

/*
 * Returns true if the text contains a byte order mark or a line break other than "\n". Only a double-quoted scalar
 * preserves these characters.
 */
static bool has_odd_breaks(const char *text)
{
	return strpbrk(text, "\r") || strstr(text, "\xc2\x85") || strstr(text, "\xe2\x80\xa8") ||
	       strstr(text, "\xe2\x80\xa9") || strstr(text, "\xef\xbb\xbf");
}

/* Chooses the scalar style for a string. If the plain style is not valid for the text, libyaml adds quotes itself. */
static yaml_scalar_style_t style_of(const char *text)
{
	_cleanup_json_ cJSON *meaning = yaml_plain(text);

	if (has_odd_breaks(text) || str_has_odd(text))
		return YAML_DOUBLE_QUOTED_SCALAR_STYLE;
	if (strchr(text, '\n'))
		return YAML_LITERAL_SCALAR_STYLE;
	if (!cJSON_IsString(meaning) || is_base_60(text) || is_date(text))
		return YAML_DOUBLE_QUOTED_SCALAR_STYLE;
	return YAML_PLAIN_SCALAR_STYLE;
}

/* Emits a mapping key. "<<" is quoted, because it would otherwise be a merge key. */
static void emit_key(yaml_emitter_t *emitter, const char *text)
{
	emit_scalar(emitter, text, str_equal(text, "<<") ? YAML_DOUBLE_QUOTED_SCALAR_STYLE : style_of(text));
}

/*
 * Emits a number. Integers are written without an exponent. Other numbers use the fewest digits that preserve their
 * value.
 */
static void emit_number(yaml_emitter_t *emitter, const cJSON *json)
{
	double number = json->valuedouble;
	char text[64];

	if (json->valuestring && isfinite(number)) { /* valuestring holds the exact digits. */
		emit_scalar(emitter, json->valuestring, YAML_PLAIN_SCALAR_STYLE);
		return;
	}
	if (number == floor(number) && fabs(number) <= INT_EXACT) {
		snprintf(text, sizeof(text), "%lld", (long long)number);
	} else {
		for (int digits = 15; digits <= 17; digits++) {
			snprintf(text, sizeof(text), "%.*g", digits, number);
			if (!(strtod(text, NULL) < number || strtod(text, NULL) > number))
				break;
		}
	}
	emit_scalar(emitter, isfinite(number) ? text : "null", YAML_PLAIN_SCALAR_STYLE);
}

static void emit_node(yaml_emitter_t *emitter, const cJSON *json, bool is_compact)
{
	yaml_event_t event;

	if (cJSON_IsObject(json)) {
		emit(emitter, &event,
		     yaml_mapping_start_event_initialize(
		         &event, NULL, NULL, 1, json->child ? YAML_BLOCK_MAPPING_STYLE : YAML_FLOW_MAPPING_STYLE));
		for (const cJSON *child = json->child; child; child = child->next) {
			emit_key(emitter, child->string);
			emit_node(emitter, child, is_compact);
		}
		emit(emitter, &event, yaml_mapping_end_event_initialize(&event));
	} else if (cJSON_IsArray(json)) {
		const bool is_block = json->child && !(is_compact && cJSON_IsString(json->child));

		emit(emitter, &event,
		     yaml_sequence_start_event_initialize(
		         &event, NULL, NULL, 1, is_block ? YAML_BLOCK_SEQUENCE_STYLE : YAML_FLOW_SEQUENCE_STYLE));
		for (const cJSON *child = json->child; child; child = child->next)
			emit_node(emitter, child, is_compact);
		emit(emitter, &event, yaml_sequence_end_event_initialize(&event));
	} else if (cJSON_IsString(json)) {
		emit_scalar(emitter, json->valuestring, style_of(json->valuestring));
	} else if (cJSON_IsNumber(json)) {
		emit_number(emitter, json);
	} else if (cJSON_IsBool(json)) {
		emit_scalar(emitter, cJSON_IsTrue(json) ? "true" : "false", YAML_PLAIN_SCALAR_STYLE);
	} else {
		emit_scalar(emitter, "null", YAML_PLAIN_SCALAR_STYLE);
	}
}

static char *document_text(const cJSON *json, bool is_compact)
{
	struct buf out = BUF_TEXT;
	yaml_emitter_t emitter;
	yaml_event_t event;

	if (!yaml_emitter_initialize(&emitter))
		abort();
	yaml_emitter_set_output(&emitter, write_bytes, &out);
	yaml_emitter_set_unicode(&emitter, 1);
	emit(&emitter, &event, yaml_stream_start_event_initialize(&event, YAML_UTF8_ENCODING));
	emit(&emitter, &event, yaml_document_start_event_initialize(&event, NULL, NULL, NULL, 1));
	emit_node(&emitter, json, is_compact);
	emit(&emitter, &event, yaml_document_end_event_initialize(&event, 1));
	emit(&emitter, &event, yaml_stream_end_event_initialize(&event));
	yaml_emitter_delete(&emitter);
	return str_escape(buf_detach(&out));
}

char *yaml_text(const cJSON *json)
{
	return document_text(json, false);
}

char *yaml_compact_text(const cJSON *json)
{
	return document_text(json, true);
}
