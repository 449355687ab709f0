/* pending_config.h - finds the changes to ConfigMaps and Secrets that the running servers have not loaded. */
#ifndef CONSUL_OBSERVE_PENDING_CONFIG_H
#define CONSUL_OBSERVE_PENDING_CONFIG_H

#include "consul/model/cluster_state.h"
#include "consul/observe/store.h"

/*
 * Sets diagnostics.pending for the running servers that have the newest pod template. `set` is their workload, and
 * config_maps is the array of ConfigMaps that have already been read, or NULL. The other objects with configuration
 * are requested only if an object was changed after a server started. In that case, the
 * function also tests the default ACL policy, and corrects it in the server's view. Fails only when interrupted.
 */
int pending_config_read(struct store *store, const cJSON *set, const cJSON *config_maps,
			struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

#endif
