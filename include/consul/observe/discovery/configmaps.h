/*
 * consul/observe/discovery/configmaps.h - reads the ConfigMaps that contain agent configuration, on demand.
 *
 * RBAC: the user needs "get" on configmaps. A ConfigMap that cannot be read is omitted, and is not requested again.
 */
#ifndef CONSUL_OBSERVE_DISCOVERY_CONFIGMAPS_H
#define CONSUL_OBSERVE_DISCOVERY_CONFIGMAPS_H

#include <cjson/cJSON.h>

#include "consul/observe/store.h"
#include "util/err.h"
#include "util/str.h"

/* At most this many ConfigMaps are read. No single Consul cluster is expected to use more. */
#define CONFIG_MAPS_MAX 32

struct config_maps {
	cJSON *list;       /* A JSON array of the ConfigMaps, or NULL if none was read. */
	struct strv asked; /* The names of all requested ConfigMaps, including unreadable ones. */
	struct gaps gaps;  /* Has an entry if a request has failed. */
};

#define CONFIG_MAPS_INIT { 0 }
void config_maps_release(struct config_maps *maps);

/*
 * Reads, in parallel, the ConfigMaps in names that have not been requested before, and adds them to maps. Blocks, and
 * fails only if it is interrupted.
 */
int config_maps_read(struct store *store, const char *namespace_name, const struct strv *names,
		     struct config_maps *maps, struct err *err) __attribute__((warn_unused_result));

#endif
