/*
 * consul/manifest/managed_config.h - handles the user's Consul settings for keys that deploy sets or relies on. Pure.
 *
 * Such a key is accepted if its value agrees with the cluster. It never reaches Consul, because it would override the
 * plugin's own value after a later change, such as `scale` or a step of enabling TLS.
 */
#ifndef CONSUL_MANIFEST_MANAGED_CONFIG_H
#define CONSUL_MANIFEST_MANAGED_CONFIG_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "consul/manifest/manifest.h"
#include "util/err.h"

/*
 * Replaces *extra (consul/manifest/user_config.h) with the same settings in the order of their keys, and without the
 * managed keys. Returns a new object that maps the paths of the managed keys to their values, or NULL if there are
 * none. A value that could be secret is replaced with null.
 */
cJSON *managed_config_take(cJSON **extra) __attribute__((warn_unused_result));

/*
 * Checks that the result of managed_config_take, which may be NULL, agrees with the cluster. Fails with ERR_CONFIG and
 * lists the other keys. The hint has the equivalent options, and the keys that have none. `is_new` allows options that
 * an existing cluster refuses.
 */
int managed_config_check(const cJSON *managed, const struct manifest_settings *settings, bool is_new, struct err *err)
    __attribute__((warn_unused_result));

#endif
