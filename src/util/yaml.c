/* Reads libyaml's events. */
#include "util/yaml.h"

#include <assert.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define SHOWN_BYTES ((size_t)60) /* maximum length of a key or tag in an error */
#define TAG_PREFIX  "tag:yaml.org,2002:"

/* node is NULL until it is complete: an alias inside it would contain itself. */
struct anchor {
	char *name;
	const cJSON *node;
};

struct reader {
	yaml_parser_t parser;
	const char *text;
	size_t length;
	size_t nodes;
	size_t repeated; /* bytes of text that aliases have repeated */
	struct anchor *anchors;
	size_t anchor_count;
	bool refuses_twice; /* a key that a mapping has twice */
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

/* A tab cannot indent in YAML; editors show it as spaces. */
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
	return at && at < end && *at == '\t' ? " (there is a tab: indent with spaces)" : "";
}

/* The parser's error. Its lines count from 0; kubectl shows the line before for all errors except the scanner's. */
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
		return err_set(reader->err, ERR_TOO_LARGE, "yaml: line %zu: nested deeper than %zu", mark->line + 1,
		               YAML_DEPTH_MAX);
	reader->nodes += more;
	return 0;
}

/* ---------------------------------------------------------------------------------------- anchors */

/* Adds the anchor before its node is read. Returns its index. */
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

/* What an alias repeats. */
struct size {
	size_t values;
	size_t depth;
	size_t bytes; /* of keys and strings */
};

/* Adds a tree at this depth, which is at most YAML_DEPTH_MAX. */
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
		return err_set(reader->err, ERR_TOO_LARGE, "yaml: line %zu: aliases repeat more than %zu bytes",
		               event->start_mark.line + 1, YAML_TEXT_MAX);
	reader->repeated += size.bytes;
	*ret_node = cJSON_Duplicate(found->node, true);
	return 0;
}

/* ---------------------------------------------------------------------------------------- scalars */

/* Whether the value has the type of its tag. */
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
	cJSON *value;

	if (memchr(text, '\0', event->data.scalar.length))
		return fail_at(reader, &event->start_mark, "a string contains a NUL character", "");
	if (str_equal(type, "str") || (!is_plain && !type)) {
		*ret_node = json_string(text);
		return 0;
	}
	value = yaml_plain(text);
	if (!value)
		return fail_at(reader, &event->start_mark, "unsupported value: ", text);
	if (type && !fits_tag(value, type)) {
		cJSON_Delete(value);
		return fail_at(reader, &event->start_mark, "value does not fit its tag or the tag is not supported: !!",
		               type);
	}
	*ret_node = value;
	return 0;
}

/* ------------------------------------------------------------------------------------- collections */

/* Keys in JSON are strings: other scalars become their text. */
static int read_key(struct reader *reader, const yaml_event_t *event, char **ret_key)
{
	_cleanup_json_ cJSON *value = NULL;

	if (event->type != YAML_SCALAR_EVENT)
		return fail_at(reader, &event->start_mark, "a map key must be a plain value", "");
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

/* Puts the pairs of source before those of map: of equal keys the last counts. */
static void put_first(cJSON *map, cJSON *source)
{
	while (source->child)
		cJSON_InsertItemInArray(map, 0, cJSON_DetachItemViaPointer(source, source->child->prev));
}

/* The value after "<<" is a mapping, or a list of them, of which the first counts. */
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

/* lines has the keys of the mapping so far, each with its line. */
static int check_once(struct reader *reader, const char *key, const yaml_mark_t *mark, cJSON *lines)
{
	const cJSON *first = json_get(lines, key);
	_cleanup_free_ char *shown = NULL;

	if (!first) {
		cJSON_AddItemToObject(lines, key, json_int((int64_t)mark->line + 1));
		return 0;
	}
	shown = str_visible(key, SHOWN_BYTES);
	return err_set(reader->err, ERR_CONFIG, "the key \"%s\" is in line %d and again in line %zu: write it once",
	               shown, first->valueint, mark->line + 1);
}

/* Reads the value after key, and adds both to map. */
static int read_pair(struct reader *reader, const yaml_event_t *key_event, cJSON *map, cJSON *lines, size_t depth)
{
	_cleanup_free_ char *key = NULL;
	yaml_event_t event;
	cJSON *value = NULL;
	int result;

	if (!is_merge_key(key_event) && read_key(reader, key_event, &key) < 0)
		return -1;
	if ((key && lines && check_once(reader, key, &key_event->start_mark, lines) < 0) ||
	    next_event(reader, &event) < 0)
		return -1;
	result = read_node(reader, &event, depth + 1, &value);
	yaml_event_delete(&event);
	if (result == 0 && key) {
		cJSON_AddItemToObject(map, key, value);
	} else if (result == 0) {
		result = merge(reader, key_event, map, value);
		cJSON_Delete(value);
	}
	return result;
}

/* As in kubectl, the last of several equal keys counts. */
static int read_mapping(struct reader *reader, cJSON *map, size_t depth)
{
	_cleanup_json_ cJSON *lines = reader->refuses_twice ? cJSON_CreateObject() : NULL;
	bool done = false;
	int result = 0;

	while (!done && result == 0) {
		yaml_event_t event;

		result = next_event(reader, &event);
		if (result < 0)
			break;
		done = event.type == YAML_MAPPING_END_EVENT;
		if (!done)
			result = read_pair(reader, &event, map, lines, depth);
		yaml_event_delete(&event);
	}
	if (result == 0)
		json_keep_last(map);
	return result;
}

static int read_sequence(struct reader *reader, cJSON *list, size_t depth)
{
	bool done = false;
	int result = 0;

	while (!done && result == 0) {
		cJSON *value = NULL;
		yaml_event_t event;

		result = next_event(reader, &event);
		if (result < 0)
			break;
		done = event.type == YAML_SEQUENCE_END_EVENT;
		if (!done)
			result = read_node(reader, &event, depth + 1, &value);
		if (value)
			cJSON_AddItemToArray(list, value);
		yaml_event_delete(&event);
	}
	return result;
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

/* For kubectl an empty document is none, and `null` neither. */
static int read_document(struct reader *reader, cJSON *documents)
{
	yaml_event_t event;
	cJSON *document = NULL;
	int result = next_event(reader, &event);

	if (result < 0)
		return -1;
	result = read_node(reader, &event, 1, &document);
	yaml_event_delete(&event);
	clear_anchors(reader);
	if (result == 0) {
		/* Its end: what follows may not belong to a document. */
		result = next_event(reader, &event);
		if (result == 0)
			yaml_event_delete(&event);
	}
	if (result < 0) {
		cJSON_Delete(document);
		return -1;
	}
	if (cJSON_IsNull(document))
		cJSON_Delete(document);
	else
		cJSON_AddItemToArray(documents, document);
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
 * kubectl reads a text that begins with "{" as JSON values, one after the other. Otherwise, as for {a: b}, it is YAML,
 * which has no pairs of surrogates and no documents without "---". False: it is YAML.
 */
static bool parse_json(const char *text, size_t length, size_t max_documents, cJSON **ret_documents, struct err *err)
{
	struct json_limits limits = { .documents = max_documents, .values = YAML_NODES_MAX, .depth = YAML_DEPTH_MAX };
	size_t space = 0;
	struct err failure = ERR_INIT;

	while (space < length && text[space] && strchr(" \t\r\n", text[space]))
		space++;
	if (space >= length || text[space] != '{')
		return false;
	if (json_parse_all(text, length, &limits, ret_documents, &failure) == 0)
		return true;
	if (failure.kind == ERR_TOO_LARGE)
		return err_move(err, &failure) < 0;
	err_release(&failure);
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
		return err_set(err, ERR_TOO_LARGE, "yaml: more than %zu bytes", YAML_TEXT_MAX);
	if (parse_json(text, length, max_documents, ret_documents, err))
		return err_is_set(err) ? err_wrap(err, "yaml") : 0;
	return read_text(&reader, max_documents, ret_documents);
}

/* JSON is read as YAML here, since only libyaml knows the lines. */
int yaml_check_keys(const char *text, size_t length, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_json_ cJSON *documents = NULL;
	struct reader reader = { .text = text, .length = length, .refuses_twice = true, .err = &failure };

	if (read_text(&reader, YAML_DOCUMENTS_MAX, &documents) < 0 && failure.kind == ERR_CONFIG)
		return err_move(err, &failure);
	return 0;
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
