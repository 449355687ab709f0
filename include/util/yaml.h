/*
 * util/yaml.h - converts between YAML and cJSON, as kubectl does. Performs no I/O.
 *
 * JSON is also accepted, including a sequence of JSON values (JSON Lines). Each alias counts toward the limits with the
 * full size of its value, so that a few lines cannot expand to gigabytes.
 *
 * Parsing follows YAML 1.1, as Kubernetes does (sigs.k8s.io/yaml):
 * - Unquoted `yes`, `on` and `y` are booleans.
 * - `012` is 10, and `1_000` is 1000. Dates and `1:30` are strings.
 * - Keys that are numbers or booleans are converted to strings.
 * - For duplicate keys, the last value wins.
 * - "<<" merges mappings.
 *
 * Unlike in Kubernetes, !!binary is an error.
 */
#ifndef UTIL_YAML_H
#define UTIL_YAML_H

#include <stddef.h>

#include <cjson/cJSON.h>

#include "util/err.h"

/*
 * These constants limit the size of the text, the total number of values, the nesting depth, the number of anchors per
 * document, and the number of documents.
 */
#define YAML_TEXT_MAX      ((size_t)16 * 1024 * 1024)
#define YAML_NODES_MAX     ((size_t)500000)
#define YAML_DEPTH_MAX     ((size_t)100)
#define YAML_ANCHORS_MAX   ((size_t)1000)
#define YAML_DOCUMENTS_MAX ((size_t)10000)

/*
 * Parses all documents into an array, which the caller owns. Empty documents are omitted. Fails with ERR_INVALID
 * ("yaml: line N: message") for a syntax error, and with ERR_TOO_LARGE if a limit is exceeded.
 */
int yaml_parse(const char *text, size_t length, cJSON **ret_documents, struct err *err)
	__attribute__((warn_unused_result, nonnull));

/*
 * Fails with ERR_CONFIG if a mapping has a duplicate key. The message includes the key and both line numbers. Other
 * errors are ignored, because yaml_parse reports them.
 */
int yaml_check_keys(const char *text, size_t length, struct err *err) __attribute__((warn_unused_result, nonnull));

/*
 * Returns the 1-based line number of the key or item at `path`, such as "a.b[0].c", in the first document. Returns 0 if
 * the path does not exist.
 */
size_t yaml_line_of(const char *text, size_t length, const char *path) __attribute__((nonnull));

/*
 * Parses only the first document, as kubectl does for a kubeconfig. The result is a JSON null if there is no document.
 */
int yaml_parse_first(const char *text, size_t length, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result, nonnull));

/*
 * Converts an unquoted scalar to a JSON null, boolean, number or string, which the caller owns. Returns NULL for values
 * that JSON cannot represent (.inf, .nan).
 */
cJSON *yaml_plain(const char *text) __attribute__((warn_unused_result, nonnull));

/*
 * Returns YAML text as a new string, in the format of `kubectl -o yaml` and safe to print on a terminal (str_escape).
 * Keys keep their order, and strings are quoted only if necessary.
 */
char *yaml_text(const cJSON *json) __attribute__((warn_unused_result, nonnull));

/* Works like yaml_text, but writes lists of strings in flow style, as in [get, list]. */
char *yaml_compact_text(const cJSON *json) __attribute__((warn_unused_result, nonnull));

#endif
