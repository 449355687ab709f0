/*
 * consul/run/volume_expansion.h - expands the volume of a server.
 *
 * Source: the Kubernetes documentation of persistent volumes, and the admission plugin PersistentVolumeClaimResize.
 */
#ifndef CONSUL_RUN_VOLUME_EXPANSION_H
#define CONSUL_RUN_VOLUME_EXPANSION_H

#include <stdbool.h>

#include "consul/observe/cluster.h"
#include "util/err.h"

/*
 * Increases the storage request of the PVC to size. If as_test is true, only sends a server-side dry run, and sets
 * *ret_can to false instead of failing if the StorageClass does not support expansion. This function blocks.
 */
int volumes_expand(const struct consul_cluster *cluster, const char *claim, const char *size, bool as_test,
		   bool *ret_can, struct err *err) __attribute__((warn_unused_result));

#endif
