/*
 * consul/discovery/configmaps.h - ConfigMaps with the configuration of agents, read when they are needed.
 *
 * RBAC: get on configmaps. One that cannot be read is left out, and not requested again.
 */
#ifndef CONSUL_DISCOVERY_CONFIGMAPS_H
#define CONSUL_DISCOVERY_CONFIGMAPS_H

#include <stdint.h>

#include <cjson/cJSON.h>

#include "kube/rest/client.h"
#include "util/err.h"
#include "util/str.h"

/* Most ConfigMaps that are read: one cluster does not have more. */
#define CONFIG_MAPS_MAX 32

struct config_maps {
	cJSON *list;       /* an array; NULL: none was read */
	struct strv asked; /* their names, and those of ConfigMaps that could not be read */
};

#define CONFIG_MAPS_INIT { 0 }
void config_maps_release(struct config_maps *maps);

/*
 * Reads those that were not requested before, all at the same time. Blocks, at the latest until deadline_ms; fails only when
 * interrupted.
 */
int config_maps_read(struct kube_client *client, const char *namespace_name, const struct strv *names,
                     int64_t deadline_ms, struct config_maps *maps, struct err *err)
    __attribute__((warn_unused_result));

#endif
