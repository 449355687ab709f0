/*
 * consul/manifest/values_merge.h - merges values files, as `helm install -f FILE -f FILE` does. Pure.
 *
 * Source: Helm's "Values Files" guide, and mergeMaps in pkg/cli/values/options.go.
 */
#ifndef CONSUL_MANIFEST_VALUES_MERGE_H
#define CONSUL_MANIFEST_VALUES_MERGE_H

#include "consul/manifest/values.h"
#include "consul/manifest/values_fields.h"

/*
 * Applies a later file to `values`. Objects merge, and any other value replaces the earlier one. A null deletes its key.
 * It is kept only where the validation needs it: for an unknown key, and where it also removes the plugin's default.
 */
void values_merge(const struct values_field *fields, cJSON *values, const cJSON *later);

/*
 * Returns where the merged value at `path`, such as "env[0].name", was written, as a new string such as "line 3" or, with
 * several sources, "staging.yaml, line 3". Returns NULL if that is not known.
 */
char *values_locate(const struct values_source *sources, size_t count, const char *path) __attribute__((warn_unused_result));

#endif
