/*
 * consul/manifest/user_config.h - handles the Consul settings that users add for the servers, with --set-config or the
 * key "config" of the values file. Pure.
 *
 * The argument `extra` holds these settings: a JSON object, a JSON string that contains the user's HCL, or NULL if
 * there are no settings. HCL stays HCL, because converting it to JSON changes the meaning of some files. It is rewritten
 * in a canonical form, so that a reformatted file gives the same pod template. That form has no comments, which might
 * contain a secret key. consul/manifest/managed_config.h handles the keys that deploy sets itself.
 */
#ifndef CONSUL_MANIFEST_USER_CONFIG_H
#define CONSUL_MANIFEST_USER_CONFIG_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "util/err.h"

/*
 * Parses settings in HCL or JSON into *ret_extra, which the caller frees. An error reports the line number, or reports
 * that the text is YAML.
 */
int user_config_from_text(const char *text, cJSON **ret_extra, struct err *err) __attribute__((warn_unused_result));

/* Works like user_config_from_text for a pod template's settings. HCL is not rewritten, so that no server restarts. */
int user_config_from_stored(const char *text, cJSON **ret_extra, struct err *err) __attribute__((warn_unused_result));

/*
 * These functions return the contents of the configuration file, as a new string, and the file's name. Consul
 * determines the format from the name.
 */
char *user_config_text(const cJSON *extra) __attribute__((warn_unused_result));
const char *user_config_file(const cJSON *extra);

/* Returns the settings as an object, which the caller frees. Returns NULL if the HCL cannot be parsed. */
cJSON *user_config_keys(const cJSON *extra) __attribute__((warn_unused_result));

/*
 * Returns a copy of the setting at a path such as "connect.enabled", matching keys as Consul does. Returns NULL if the
 * setting is not present. The caller frees the result.
 */
cJSON *user_config_at(const cJSON *extra, const char *path) __attribute__((warn_unused_result));

/* Returns the path of a member or a list element as a new string. `parent` is NULL at the top level. */
char *user_config_path_of(const char *parent, const cJSON *item) __attribute__((warn_unused_result));

/* Returns server_rejoin_age_max in seconds, or 0 if the setting is missing or is not a valid duration. */
int64_t user_config_rejoin_age_max_s(const cJSON *extra);

/* Returns true if a and b have the same keys and values, whether they are in HCL or JSON. */
bool user_config_is_same(const cJSON *a, const cJSON *b);

/* Checks that the settings contain no secrets. Fails with ERR_USAGE, and lists their keys. */
int user_config_check(const cJSON *extra, struct err *err) __attribute__((warn_unused_result));

/*
 * Checks that servers that wrote their data with the settings `before` can switch to the settings `extra`. Fails with
 * ERR_REFUSED if the Raft log store would change.
 */
int user_config_check_backend(const cJSON *before, const cJSON *extra, struct err *err) __attribute__((warn_unused_result));

#endif
