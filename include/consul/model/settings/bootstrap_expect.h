/*
 * consul/model/settings/bootstrap_expect.h - bootstrap_expect of a server that starts now: reads it, and changes it. Pure.
 *
 * Sources: Consul agent configuration reference (a flag wins over a file; bootstrap_expect 1 is the same as bootstrap),
 * agent/consul/server_serf.go (the tags "bootstrap" and "expect"), docker-entrypoint.sh of the images
 * (CONSUL_LOCAL_CONFIG).
 */
#ifndef CONSUL_MODEL_BOOTSTRAP_EXPECT_H
#define CONSUL_MODEL_BOOTSTRAP_EXPECT_H

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

/*
 * The servers' configuration in a ConfigMap that deploy made; NULL when it has none. Owned by the caller. ERR_INVALID
 * when it cannot be read.
 */
int expect_config(const cJSON *config_map, cJSON **ret_config, struct err *err) __attribute__((warn_unused_result));

/*
 * Fills an empty state from the first of these that has the number:
 *  - the ConfigMap (the answer config_map), if deploy made the set. If it may not be read, or has no number, the others count,
 *    and err says why. If it could not be read this time, the number is not known.
 *  - the agent's configuration in the pod template (state.agent), unless a script has several numbers
 *  - the member list of the leader (may be NULL), if it has a live server that was started to bootstrap alone
 */
void expect_read(const struct cluster_state *state, const struct kube_call *config_map, const struct server *leader,
		 struct expect_state *ret_state);

/*
 * For an expect_state that can be changed: the ConfigMap that deploy would apply, with this number and the rest of the
 * configuration as in seen. The API server refuses it if the ConfigMap has changed since. New string.
 */
char *expect_apply(const struct cluster_state *seen, int64_t expect) __attribute__((warn_unused_result));

#endif
