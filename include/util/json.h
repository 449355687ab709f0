/*
 * util/json.h - provides helpers for cJSON that parse text, decode fields using tables, and build objects. Performs no
 * I/O.
 *
 * Before main runs, cJSON's allocator is replaced with an allocator that aborts when memory runs out. Callers therefore
 * do not have to check for allocation failures.
 */
#ifndef UTIL_JSON_H
#define UTIL_JSON_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "util/buf.h"
#include "util/err.h"
#include "util/mem.h"
#include "util/str.h"
#include "util/str_index.h"

/*
 * The static analyzer reads one file at a time, so it cannot see that cJSON's type checks return false for NULL. These
 * macros make that visible.
 */
#ifdef __clang_analyzer__
#define cJSON_IsString(item) ((item) && (cJSON_IsString)(item))
#define cJSON_IsNumber(item) ((item) && (cJSON_IsNumber)(item))
#define cJSON_IsObject(item) ((item) && (cJSON_IsObject)(item))
#define cJSON_IsArray(item)  ((item) && (cJSON_IsArray)(item))
#define cJSON_IsTrue(item)   ((item) && (cJSON_IsTrue)(item))
#endif

DEFINE_POINTER_CLEANUP(cJSON *, cJSON_Delete)

#define _cleanup_json_ _cleanup_(cJSON_Delete_pointer)

/*
 * Parses text, which must be one JSON value; white space may follow. *ret_json is owned by the caller (cJSON_Delete).
 */
int json_parse(const char *text, size_t length, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result, nonnull));

/* Works like json_parse, but returns NULL instead of an error if the text is not valid JSON. */
cJSON *json_parse_or_null(const char *text, size_t length) __attribute__((warn_unused_result, nonnull));

struct json_limits {
	size_t documents;
	size_t values; /* The total number of values in all documents, including nested values. */
	size_t depth;
};

/*
 * Parses a sequence of JSON values, such as JSON Lines, into an array that the caller owns. Parsing stops after
 * limits->documents values. For duplicate keys, the last value wins, as in Go. Fails with ERR_TOO_LARGE if one of the
 * other limits is exceeded.
 */
int json_parse_all(const char *text, size_t length, const struct json_limits *limits, cJSON **ret_documents, struct err *err)
	__attribute__((warn_unused_result, nonnull));

/*
 * Appends `text`, which must be a valid JSON object followed by a NUL, to `out`. The value of each top-level member
 * `key` is replaced with the JSON text `value`. All other bytes are unchanged, so large numbers keep their digits.
 */
void json_replace_in_text(const char *text, size_t length, const char *key, const char *value, struct buf *out);

/* Removes duplicate keys from the object, keeping the last value of each key. */
void json_keep_last(cJSON *object);

/* ------------------------------------------------------------------------- reading single values
 * `path` is a dot-separated list of keys, such as "spec.template.metadata". The key after a "|" may itself contain
 * dots, as in "metadata.labels|helm.sh/chart". obj may be NULL. The results are borrowed from obj.
 */
const cJSON *json_get(const cJSON *obj, const char *key);
const cJSON *json_at(const cJSON *obj, const char *path);
const char *json_string_at(const cJSON *obj, const char *path);                /* NULL if the value is not a string. */
const char *json_string_or(const cJSON *obj, const char *path, const char *otherwise);
bool json_bool_at(const cJSON *obj, const char *path, bool otherwise);
int64_t json_int_at(const cJSON *obj, const char *path, int64_t otherwise);    /* `otherwise` if it is not an integer. */
int64_t json_time_at(const cJSON *obj, const char *path); /* Seconds since 1970, or 0 if the time is missing or earlier. */
cJSON *json_member(cJSON *obj, const char *key);                               /* A non-const version of json_get. */
const cJSON *json_named(const cJSON *list, const char *name);                  /* Finds the item with this "name" field. */

/* Works like json_at, but returns a copy that the caller owns. */
cJSON *json_copy_at(const cJSON *obj, const char *path) __attribute__((warn_unused_result));

/* Returns the first item of the list whose string at `path` equals `text`, or NULL. */
const cJSON *json_find(const cJSON *list, const char *path, const char *text);

static inline const cJSON *json_first(const cJSON *json)
{
	return json ? json->child : NULL;
}

/*
 * Loops over the values of an array or object, and declares `item` as a const pointer to each value. json may be NULL.
 */
#define JSON_FOR_EACH(item, json) for (const cJSON *item = json_first(json); (item); (item) = (item)->next)

/*
 * json_get searches the members one by one. An index finds a member of a large object in constant time. It borrows the
 * members, so it becomes invalid when one of them is removed or replaced. A zero-initialized index is empty.
 */
struct json_index {
	struct str_index names;
	const cJSON **members;
	size_t count;
};

struct json_index json_index_of(const cJSON *obj) __attribute__((warn_unused_result)); /* obj may be NULL. */
void json_index_add(struct json_index *index, const cJSON *member); /* The first member of a name stays. */
const cJSON *json_index_get(const struct json_index *index, const char *key); /* key may be NULL. */
void json_index_release(struct json_index *index);

/* --------------------------------------------------------------------------------- field tables
 * Each row maps the path of a JSON value to the struct member that receives the value:
 *
 *     static const struct json_field pod_fields[] = {
 *         JSON_FIELD(struct pod, name, JSON_STRING, "metadata.name", true),
 *         JSON_FIELD(struct pod, node, JSON_STRING, "spec.nodeName", false),
 *         { 0 },
 *     };
 *
 * JSON_STRING and JSON_TEXT fill a char *, and JSON_TEXT also accepts a number. JSON_INT and JSON_TIME fill an int64_t,
 * and JSON_TIME converts RFC 3339 to seconds since 1970. JSON_BOOL fills a bool.
 */
enum json_type { JSON_STRING, JSON_TEXT, JSON_INT, JSON_TIME, JSON_BOOL };

struct json_field {
	const char *path; /* NULL marks the end of the table. */
	enum json_type type;
	size_t offset;
	bool required;
};

#define JSON_FIELD(type_, member_, kind_, path_, required_)                                        \
	{ .path = (path_), .type = (kind_), .offset = offsetof(type_, member_), .required = (required_) }

/*
 * Fills *out according to the table. Members whose fields are absent from the JSON keep their values. Fails if a
 * required field is missing or a field has the wrong type. After a failure, *out is partly filled and must still be
 * released.
 */
int json_decode(const cJSON *json, const struct json_field *fields, void *out, struct err *err)
	__attribute__((warn_unused_result));

/* Wipes and frees the strings that json_decode has set. */
void json_release(const struct json_field *fields, void *decoded);

/* ------------------------------------------------------------------------------------- builders
 * Nested calls to these functions mirror the structure of the document that they create:
 *
 *     json_object("kind", json_string("Service"),
 *                 "spec", json_object("clusterIP", json_string("None"), NULL),
 *                 NULL)
 *
 * json_object takes pairs of keys and values, terminated by a NULL key. json_array takes a list of values. Both take
 * ownership of the values, and skip values that are NULL.
 */
cJSON *json_object(const char *key, ...) __attribute__((sentinel, warn_unused_result));
cJSON *json_array_until(cJSON *first, ...) __attribute__((warn_unused_result));
extern cJSON json_array_end; /* The end marker for json_array_until. */
#define json_array(...) json_array_until(__VA_ARGS__, &json_array_end)

cJSON *json_string(const char *text) __attribute__((warn_unused_result)); /* Returns NULL if text is NULL. */
/* Returns the error's message as a new JSON string, or NULL if err is empty. */
cJSON *json_error(const struct err *err) __attribute__((warn_unused_result));
cJSON *json_strings(const struct strv *texts) __attribute__((warn_unused_result)); /* Returns an array. */
cJSON *json_stringf(const char *format, ...) __attribute__((format(printf, 1, 2), warn_unused_result));
/*
 * Returns a JSON number that preserves all of its digits, such as 9223372036854775807. cJSON alone keeps only 15
 * digits.
 */
cJSON *json_number(const char *digits) __attribute__((warn_unused_result, nonnull));
cJSON *json_int(int64_t value) __attribute__((warn_unused_result)); /* The result is exact up to 2^53. */
cJSON *json_bool(bool value) __attribute__((warn_unused_result));

/* Sets the key to `value`, and takes ownership of the value. A NULL value removes the key. */
void json_set(cJSON *obj, const char *key, cJSON *value);

/* Works like cJSON_Delete, but first overwrites all string values. json may be NULL. */
void json_free_secret(cJSON *json);

DEFINE_POINTER_CLEANUP(cJSON *, json_free_secret)

#define _cleanup_json_secret_ _cleanup_(json_free_secret_pointer)

/* Returns compact JSON text as a new string, escaped so that it is safe to print on a terminal (str_escape). */
char *json_text(const cJSON *json) __attribute__((warn_unused_result));

/* Works like json_text, and then wipes and frees `json`. */
char *json_text_take(cJSON *json) __attribute__((warn_unused_result));

/*
 * Returns JSON text as a new string, in the format of `kubectl -o json`: indented by four spaces, with a final newline.
 */
char *json_text_pretty(const cJSON *json) __attribute__((warn_unused_result));

/*
 * Returns whether two values are equal, or both are NULL. Use this function instead of cJSON_Compare, whose run time
 * doubles with each level of nested objects.
 */
bool json_equal(const cJSON *a, const cJSON *b);

#endif
