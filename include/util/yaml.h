/*
 * util/yaml.h - converts YAML to cJSON and back, as kubectl does. Pure.
 *
 * JSON is also YAML; several JSON values may follow each other (JSON lines). Aliases count with the size of their values, so
 * that a few lines cannot become gigabytes.
 *
 * Reading follows YAML 1.1 as Kubernetes does (sigs.k8s.io/yaml): plain `yes`, `on` and `y` are booleans, `012` is 10,
 * `1_000` is 1000, dates and `1:30` are strings; keys that are numbers or booleans become strings; of
 * several equal keys the last counts; "<<" merges mappings. Unlike there, !!binary is an error.
 */
#ifndef UTIL_YAML_H
#define UTIL_YAML_H

#include <stddef.h>

#include <cjson/cJSON.h>

#include "util/err.h"

/* Maximum size of the text, number of values in all documents, nesting, anchors in a document, and documents. */
#define YAML_TEXT_MAX      ((size_t)16 * 1024 * 1024)
#define YAML_NODES_MAX     ((size_t)500000)
#define YAML_DEPTH_MAX     ((size_t)100)
#define YAML_ANCHORS_MAX   ((size_t)1000)
#define YAML_DOCUMENTS_MAX ((size_t)10000)

/*
 * Reads all documents into an array, owned by the caller; empty documents are left out. ERR_INVALID: "yaml: line N:
 * message"; ERR_TOO_LARGE past a limit.
 */
int yaml_parse(const char *text, size_t length, cJSON **ret_documents, struct err *err)
	__attribute__((warn_unused_result, nonnull));

/* ERR_CONFIG names a key that one mapping has twice, with both lines. Other faults are left to yaml_parse. */
int yaml_check_keys(const char *text, size_t length, struct err *err) __attribute__((warn_unused_result, nonnull));

/* The line, from 1, of the key or item with this path in the first document: "a.b[0].c". 0: there is none. */
size_t yaml_line_of(const char *text, size_t length, const char *path) __attribute__((nonnull));

/* Reads only the first document, as kubectl does for a kubeconfig; null if there is none. */
int yaml_parse_first(const char *text, size_t length, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result, nonnull));

/*
 * The value of an unquoted scalar: null, a boolean, a number or a string; owned by the caller. NULL: JSON has no such
 * value (.inf, .nan).
 */
cJSON *yaml_plain(const char *text) __attribute__((warn_unused_result, nonnull));

/*
 * YAML in the format of `kubectl -o yaml`, safe for a terminal (str_escape); a new string. Keys keep their order;
 * strings are quoted only if necessary.
 */
char *yaml_text(const cJSON *json) __attribute__((warn_unused_result, nonnull));

#endif
