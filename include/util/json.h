/*
 * util/json.h - helpers for cJSON: parsing, tables of fields to read, and functions to build objects. Pure.
 *
 * cJSON's allocator is replaced before main by one that aborts if there is no memory, so no result needs a check for
 * NULL.
 */
#ifndef UTIL_JSON_H
#define UTIL_JSON_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "util/err.h"
#include "util/mem.h"

/* Tells the static analyser, which reads one file at a time, that these are false for NULL. */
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

/* The same if the reason does not matter; NULL: text is not JSON. */
cJSON *json_parse_or_null(const char *text, size_t length) __attribute__((warn_unused_result, nonnull));

struct json_limits {
	size_t documents;
	size_t values; /* in all documents, with those inside them */
	size_t depth;
};

/*
 * Reads the JSON values of text, one after the other (JSON lines), into an array, owned by the caller; after
 * limits->documents of them it stops. Of several equal keys the last counts, as in Go. ERR_TOO_LARGE past the other limits.
 */
int json_parse_all(const char *text, size_t length, const struct json_limits *limits, cJSON **ret_documents, struct err *err)
	__attribute__((warn_unused_result, nonnull));

/* Of several equal keys of the object, keeps only the last. */
void json_keep_last(cJSON *object);

/* ------------------------------------------------------------------------- reading single values
 * path is a list of keys with dots between them ("spec.template.metadata"); the key after a "|" may contain dots
 * ("metadata.labels|helm.sh/chart"). obj may be NULL. Results are borrowed from obj.
 */
const cJSON *json_get(const cJSON *obj, const char *key);
const cJSON *json_at(const cJSON *obj, const char *path);
const char *json_string_at(const cJSON *obj, const char *path);                /* NULL: not a string */
bool json_bool_at(const cJSON *obj, const char *path, bool otherwise);
int64_t json_int_at(const cJSON *obj, const char *path, int64_t otherwise);    /* otherwise: not an integer */
cJSON *json_member(cJSON *obj, const char *key);                               /* json_get, to change it */
const cJSON *json_named(const cJSON *list, const char *name);                  /* the item whose "name" is name */

static inline const cJSON *json_first(const cJSON *json)
{
	return json ? json->child : NULL;
}

/* Declares item: each value of an array or object in turn, to read it. json may be NULL. */
#define JSON_FOR_EACH(item, json) for (const cJSON *item = json_first(json); (item); (item) = (item)->next)

/* --------------------------------------------------------------------------------- field tables
 * Each row has the path of a value in the JSON, and the member of the struct that gets it:
 *
 *     static const struct json_field pod_fields[] = {
 *         JSON_FIELD(struct pod, name, JSON_STRING, "metadata.name", true),
 *         JSON_FIELD(struct pod, node, JSON_STRING, "spec.nodeName", false),
 *         { 0 },
 *     };
 *
 * JSON_STRING and JSON_TEXT (a string or number) fill a char *, JSON_INT and JSON_TIME (RFC 3339, to seconds since 1970)
 * an int64_t, JSON_BOOL a bool.
 */
enum json_type { JSON_STRING, JSON_TEXT, JSON_INT, JSON_TIME, JSON_BOOL };

struct json_field {
	const char *path; /* NULL ends the table */
	enum json_type type;
	size_t offset;
	bool required;
};

#define JSON_FIELD(type_, member_, kind_, path_, required_)                                        \
	{ .path = (path_), .type = (kind_), .offset = offsetof(type_, member_), .required = (required_) }

/*
 * Fills *out; members that the JSON does not have keep their values. Fails if a required field is missing or a field
 * has another type; *out is then partly filled, and must be released as usual.
 */
int json_decode(const cJSON *json, const struct json_field *fields, void *out, struct err *err)
	__attribute__((warn_unused_result));

/* Wipes and frees the strings that json_decode has set. */
void json_release(const struct json_field *fields, void *decoded);

/* ------------------------------------------------------------------------------------- builders
 * They look like the YAML that they create:
 *
 *     json_object("kind", json_string("Service"),
 *                 "spec", json_object("clusterIP", json_string("None"), NULL),
 *                 NULL)
 *
 * json_object has pairs of keys and values, and ends with the key NULL; json_array has values. Both own the values
 * then, and leave out those that are NULL.
 */
cJSON *json_object(const char *key, ...) __attribute__((sentinel, warn_unused_result));
cJSON *json_array_until(cJSON *first, ...) __attribute__((warn_unused_result));
extern cJSON json_array_end; /* marks the end for json_array_until */
#define json_array(...) json_array_until(__VA_ARGS__, &json_array_end)

cJSON *json_string(const char *text) __attribute__((warn_unused_result)); /* NULL for NULL */
cJSON *json_error(const struct err *err) __attribute__((warn_unused_result)); /* its message; NULL if it is not set */
cJSON *json_stringf(const char *format, ...) __attribute__((format(printf, 1, 2), warn_unused_result));
/* A number as it is written, with all its digits: 9223372036854775807. (cJSON alone keeps 15.) */
cJSON *json_number(const char *digits) __attribute__((warn_unused_result, nonnull));
cJSON *json_int(int64_t value) __attribute__((warn_unused_result)); /* exact up to 2^53 */
cJSON *json_bool(bool value) __attribute__((warn_unused_result));

/* Sets key to value, which obj owns then; NULL removes the key. */
void json_set(cJSON *obj, const char *key, cJSON *value);

/* cJSON_Delete for secrets: overwrites all strings first. json may be NULL. */
void json_free_secret(cJSON *json);

DEFINE_POINTER_CLEANUP(cJSON *, json_free_secret)

#define _cleanup_json_secret_ _cleanup_(json_free_secret_pointer)

/* JSON without white space, safe for a terminal (str_escape); a new string. */
char *json_text(const cJSON *json) __attribute__((warn_unused_result));

/* The same for a value that is used for nothing else: wipes and frees it. */
char *json_text_take(cJSON *json) __attribute__((warn_unused_result));

/* The same in the format of `kubectl -o json`: indented by four spaces, with a newline at the end; a new string. */
char *json_text_pretty(const cJSON *json) __attribute__((warn_unused_result));

#endif
