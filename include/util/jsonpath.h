/*
 * util/jsonpath.h - implements the templates of kubectl's `-o jsonpath=TEMPLATE`. Performs no I/O.
 *
 * The full language of k8s.io/client-go/util/jsonpath is supported
 * (https://kubernetes.io/docs/reference/kubectl/jsonpath):
 *
 *     {.servers[0].name}  {['verdict']}  {.servers[-1:]}  {.servers[*]['name','version']}  {..lag}  {.quorum.*}
 *     {.servers[?(@.raft.leader==true)].name}  {.servers[?(@.certificate)].name}
 *     {range .servers[*]}{.name}{"\t"}{.version}{"\n"}{end}
 *
 * Multiple results are separated by spaces. Strings are printed unchanged, and objects and arrays are printed as JSON.
 * `$` and `@` both refer to the current object. "\." is a literal dot in a key. The members of an object keep their
 * order in the document.
 */
#ifndef UTIL_JSONPATH_H
#define UTIL_JSONPATH_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "util/buf.h"
#include "util/err.h"
#include "util/mem.h"

/* This is the maximum size of a template, in bytes. */
#define JSONPATH_TEMPLATE_MAX ((size_t)16 * 1024)
/* This is the maximum nesting depth of filters. */
#define JSONPATH_DEPTH_MAX 32
/*
 * This is the maximum number of values that printing may visit. A limit is needed because repeated ".." operators and
 * nested ranges multiply the number of values.
 */
#define JSONPATH_VALUES_MAX ((size_t)4 * 1024 * 1024)

struct jsonpath;

/*
 * Parses a template. Fails with ERR_INVALID and kubectl's message, such as "error parsing jsonpath {.a, unclosed
 * action". The caller may free `template` afterwards.
 */
int jsonpath_parse(const char *template, struct jsonpath **ret_path, struct err *err) __attribute__((warn_unused_result));

/*
 * Applies the template to `json`, and appends the result to `out`. A missing key is an error ("KEY is not found"),
 * unless allow_missing is set, in which case it prints nothing. Fails with ERR_INVALID and kubectl's message if the
 * template does not match the object's structure, and with ERR_TOO_LARGE if a limit is exceeded. After a failure, `out`
 * is incomplete.
 */
int jsonpath_print(const struct jsonpath *path, const cJSON *json, bool allow_missing, struct buf *out, struct err *err)
	__attribute__((warn_unused_result));

void jsonpath_free(struct jsonpath *path);

DEFINE_POINTER_CLEANUP(struct jsonpath *, jsonpath_free)

#define _cleanup_jsonpath_ _cleanup_(jsonpath_free_pointer)

#endif
