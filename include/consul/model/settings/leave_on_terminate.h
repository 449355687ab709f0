/*
 * consul/model/settings/leave_on_terminate.h - determines whether a server leaves the cluster gracefully when its pod
 * is deleted. Pure.
 *
 * A server leaves if leave_on_terminate is enabled, or if its container has a preStop hook that runs `consul leave`, as
 * in older charts and examples. Otherwise the other servers treat the stop as a crash.
 */
#ifndef CONSUL_MODEL_LEAVE_ON_TERMINATE_H
#define CONSUL_MODEL_LEAVE_ON_TERMINATE_H

#include <stdbool.h>

#include "consul/model/cluster_state.h"

enum stop_hook {
	STOP_HOOK_NONE,
	STOP_HOOK_LEAVES,
	STOP_HOOK_REFUSED, /* The hook runs `consul leave`, but ACLs are enabled and the container has no token. */
};

enum stop_hook stop_hook_of(const struct server *server);

/* Returns true if the server is known to leave the cluster by itself when it stops. */
bool stop_is_clean(const struct server *server);

#endif
