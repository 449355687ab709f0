/*
 * consul/manifest/user_config.h - the settings that users add for the servers (--set-config, "config" of the values). Pure.
 *
 * They are a JSON object, or a JSON string with the user's HCL; NULL: there are none. Consul gets HCL as it was written,
 * because a translation changes what some files mean. Only the comments are left out: all users who can read pods can
 * read the settings, and a comment may hold a key. This program parses HCL only to look at its keys.
 */
#ifndef CONSUL_MANIFEST_USER_CONFIG_H
#define CONSUL_MANIFEST_USER_CONFIG_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "util/err.h"

/* Reads HCL or JSON; *ret_extra is owned by the caller. Errors name the line, or say that it is YAML. */
int user_config_from_text(const char *text, cJSON **ret_extra, struct err *err) __attribute__((warn_unused_result));

/* The file for Consul: its content, a new string, and its name, by which Consul knows the format. */
char *user_config_text(const cJSON *extra) __attribute__((warn_unused_result));
const char *user_config_file(const cJSON *extra);

/* The settings as an object, owned by the caller; NULL: the HCL cannot be read. */
cJSON *user_config_keys(const cJSON *extra) __attribute__((warn_unused_result));

/* One setting, "connect.enabled", as Consul finds it; owned by the caller. NULL: it is not set. */
cJSON *user_config_at(const cJSON *extra, const char *path) __attribute__((warn_unused_result));

/* server_rejoin_age_max in seconds. 0: it is not set, or not to a duration that can be read. */
int64_t user_config_rejoin_age_max_s(const cJSON *extra);

/* Whether both have the same keys and values, in whichever form. */
bool user_config_is_same(const cJSON *a, const cJSON *b);

/*
 * Whether the user may add these settings: no secrets, and no keys that deploy sets. ERR_USAGE names all wrong ones, each
 * with the option to use instead.
 */
int user_config_check(const cJSON *extra, struct err *err) __attribute__((warn_unused_result));

/* Whether servers whose data was written with the settings before may get these. ERR_REFUSED: the log store differs. */
int user_config_check_backend(const cJSON *before, const cJSON *extra, struct err *err) __attribute__((warn_unused_result));

#endif
