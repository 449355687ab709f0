/*
 * consul/manifest/snapshot_resources.h - computes the CPU and memory resources for snapshot jobs and temporary pods.
 * The functions perform no I/O.
 */
#ifndef CONSUL_MANIFEST_SNAPSHOT_RESOURCES_H
#define CONSUL_MANIFEST_SNAPSHOT_RESOURCES_H

#include <cjson/cJSON.h>

#define VALUES_SNAPSHOT_RESOURCES "snapshotResources"

/*
 * Returns the "resources" for the containers of these pods as a new object, or NULL if they need none. set is the
 * servers' workload. quotas and ranges are the lists of the namespace's ResourceQuotas and LimitRanges. Each argument
 * may be NULL. The first rule that applies determines the result:
 *   - If the values contain snapshotResources, that value is used unchanged.
 *   - If the values contain "resources", or a quota requires resources, the result has the servers' limits, because a
 *     test restore needs as much memory as a server. The requests are small, because a job that cannot be scheduled
 *     saves no snapshot.
 */
cJSON *snapshot_resources(const cJSON *set, const cJSON *quotas, const cJSON *ranges) __attribute__((warn_unused_result));

#endif
