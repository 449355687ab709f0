/*
 * consul/model/settings/leave_on_terminate.h - whether a server leaves the cluster when its pod is deleted. Pure.
 *
 * It does if leave_on_terminate is on, or if the container has a preStop hook that runs `consul leave`, as in old charts and
 * examples. Otherwise the other servers take the stop for a crash.
 */
#ifndef CONSUL_MODEL_LEAVE_ON_TERMINATE_H
#define CONSUL_MODEL_LEAVE_ON_TERMINATE_H

#include <stdbool.h>

#include "consul/model/cluster_state.h"

enum stop_hook {
	STOP_HOOK_NONE,
	STOP_HOOK_LEAVES,
	STOP_HOOK_REFUSED, /* it runs `consul leave`, but ACLs are on, and the container has no token for it */
};

enum stop_hook stop_hook_of(const struct server *server);

/* Whether the server leaves by itself; false: not known, too. */
bool stop_is_clean(const struct server *server);

#endif
