/*
 * consul/observe/agents.h - reads the agent settings (consul/model/agent_settings.h) of all servers into a state.
 */
#ifndef CONSUL_OBSERVE_AGENTS_H
#define CONSUL_OBSERVE_AGENTS_H

#include <stdint.h>

#include "consul/discovery/configmaps.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

/*
 * Fills agent and container of all servers, and the agent of the pod template. Reads ConfigMaps if they may have more, but not
 * for a set that deploy made, whose pods have enough. Blocks, at the latest until deadline_ms; fails only when interrupted.
 */
int agents_read(struct kube_client *client, struct cluster_state *state, struct config_maps *maps, int64_t deadline_ms,
		struct err *err) __attribute__((warn_unused_result));

/* After the servers were asked: ERR_NOT_FOUND if the set's pods run only client agents. Pure. */
int agents_check(const struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

#endif
