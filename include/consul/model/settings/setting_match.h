/*
 * consul/model/settings/setting_match.h - compares values in Consul's configuration with the form in which its API
 * returns them. Pure.
 *
 * The API renames keys (last_contact_threshold becomes LastContactThreshold), converts types and durations, sorts some
 * lists, omits empty values and adds defaults. None of these is a difference.
 */
#ifndef CONSUL_MODEL_SETTING_MATCH_H
#define CONSUL_MODEL_SETTING_MATCH_H

#include <cjson/cJSON.h>

#include "util/str.h"

/* Returns the member of `object` that has this name in any of Consul's spellings, or NULL. */
const cJSON *setting_find(const cJSON *object, const char *name);

/* Returns whether `actual`, which may be NULL, has every value that `configured` states. */
bool setting_matches(const cJSON *configured, const cJSON *actual);

/*
 * Adds a sentence with both values to `sentences` for each member of the object `configured` that does not match. The
 * sentences contain no value that may be a secret, and no value at all if hides_values is true.
 */
void setting_describe_differences(const cJSON *configured, const cJSON *actual, bool hides_values,
				  struct strv *sentences);

#endif
