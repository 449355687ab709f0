/*
 * consul/manifest/diff.h - shows what an apply would change, as a unified diff of the YAML. Pure.
 *
 * The two compared objects are the fields `live` and `result` in kube/apply/apply.h. Both come from the API server, and
 * so include default values. Control characters are not escaped here. cmd/screen/deploy.h makes them visible.
 */
#ifndef CONSUL_MANIFEST_DIFF_H
#define CONSUL_MANIFEST_DIFF_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "util/buf.h"

/*
 * Appends a unified diff between live and wanted to out, and returns true if the objects differ. live is NULL if the
 * object would be created. wanted is the object as the API server would store it. The diff has three lines of context,
 * and the headers "--- RESOURCE now" and "+++ RESOURCE after".
 *  - The diff omits null values, and the fields that the API server and kubectl maintain: status, managed fields,
 *    versions, timestamps and the last applied configuration. Keys are sorted alphabetically.
 *  - The values of a Secret are shown as "***", or "*** (changed)" if they differ. No part of a value is written to
 *    out.
 *  - A string that contains a JSON object or array is shown with one setting on each line, unless the two strings
 *    differ only in whitespace, or only one of them is JSON.
 */
bool difference_add(const char *resource, const cJSON *live, const cJSON *wanted, struct buf *out);

/*
 * Returns true if giving the StatefulSet `live` the pod template of `wanted` would replace its pods. Returns false if
 * `live` is NULL. Any difference replaces the pods, even {} in place of a missing field. A null value is treated as a
 * missing field.
 */
bool difference_restarts(const cJSON *live, const cJSON *wanted);

#endif
