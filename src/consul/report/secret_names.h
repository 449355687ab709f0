/*
 * secret_names.h - which names and values tell of a secret, and which are harmless. Pure.
 *
 * Names are compared in either case, and without "_" and "-".
 */
#ifndef CONSUL_REPORT_SECRET_NAMES_H
#define CONSUL_REPORT_SECRET_NAMES_H

#include <stdbool.h>
#include <stddef.h>

/* "acl_token_ttl": a word of it tells of a secret. "acl_token": its last word does. */
bool name_has_secret(const char *name);
bool name_ends_in_secret(const char *name, size_t length);

/* Nothing but booleans, numbers, durations, IP addresses, plain paths, and references such as $(POD_IP). */
bool value_is_plain(const char *value);

/* Whether the value of a setting or variable may be shown. name may be "". */
bool value_is_harmless(const char *name, const char *value);

/* Whether a word has the look of a generated key. */
bool word_is_random(const char *word, size_t length);

#endif
