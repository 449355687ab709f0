/*
 * consul/health/remedies/activation.h - determines how the servers can load a changed configuration. `health` and
 * `restart` both use this module, so `health` does not suggest a restart that would be refused. Pure.
 */
#ifndef CONSUL_HEALTH_ACTIVATION_H
#define CONSUL_HEALTH_ACTIVATION_H

#include "consul/model/cluster_state.h"

/* Returns why `restart` could not finish if it activated the change, as a static string, or NULL if it could. */
const char *activation_obstacle(const struct cluster_state *state, const struct pending_config *pending);

/* For a change with an obstacle, returns the command that activates or reverts it. The caller frees the string. */
char *activation_command(const struct cluster_state *state, const struct pending_config *pending);

#endif
