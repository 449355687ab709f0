/*
 * consul/model/settings/bootstrap_expect.h - reads and changes the bootstrap_expect value that a server would use if it
 * started now. Pure.
 *
 * Sources: Consul's agent configuration reference (a flag overrides a file, and bootstrap_expect 1 is equivalent to
 * bootstrap), agent/consul/server_serf.go (the tags "bootstrap" and "expect"), and the images' docker-entrypoint.sh
 * (CONSUL_LOCAL_CONFIG).
 */
#ifndef CONSUL_MODEL_BOOTSTRAP_EXPECT_H
#define CONSUL_MODEL_BOOTSTRAP_EXPECT_H

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

/*
 * Parses the servers' configuration in a ConfigMap that deploy created. *ret_config is owned by the caller, and is left
 * unchanged if the ConfigMap has no such configuration. Fails with ERR_INVALID if the configuration cannot be parsed.
 */
int expect_config(const cJSON *config_map, cJSON **ret_config, struct err *err) __attribute__((warn_unused_result));

/*
 * Fills in ret_state, which must be empty, from the first of these sources that has the value:
 *
 * 1. The ConfigMap in the response config_map, if deploy created the StatefulSet. If the ConfigMap does not
 *    exist or has no value, the next sources are used. They are also used if the user may not read the
 *    ConfigMap, and ret_state->err then has the reason. After any other read or parse error, the value is
 *    unknown.
 * 2. The agent's configuration in the pod template (state->agent), unless a script has several agent
 *    commands.
 * 3. The member list of leader, which may be NULL, if it contains a live server that was started to
 *    bootstrap alone.
 * `unread` is the error of the request for the ConfigMap, and is empty after a success.
 */
void expect_read(const struct cluster_state *state, const cJSON *config_map, const struct err *unread,
		 const struct server *leader, struct expect_state *ret_state);

/*
 * Returns, as a new string, the ConfigMap that deploy would apply with this bootstrap_expect, and with or without the
 * waiver of consul/model/settings/rejoin_age.h. The rest of the configuration comes from the state `seen`, in which
 * expect.can_change must be true. The result includes the observed resourceVersion, so the API server rejects it if the
 * ConfigMap has changed since then.
 */
char *expect_apply(const struct cluster_state *seen, int64_t expect, bool waives_age) __attribute__((warn_unused_result));

#endif
