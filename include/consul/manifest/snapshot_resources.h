/* consul/manifest/snapshot_resources.h - CPU and memory of the jobs for snapshots, and of temporary pods. Pure. */
#ifndef CONSUL_MANIFEST_SNAPSHOT_RESOURCES_H
#define CONSUL_MANIFEST_SNAPSHOT_RESOURCES_H

#include <cjson/cJSON.h>

#define VALUES_SNAPSHOT_RESOURCES "snapshotResources"

/*
 * The "resources" of their containers, new; NULL: none. set is the servers' workload; quotas and ranges are the lists of the
 * namespace's ResourceQuotas and LimitRanges. Each may be NULL. The first of these counts:
 *   - the value snapshotResources, as it is;
 *   - if the values have "resources", or a quota demands some: the servers' limits, because a test restore needs as much
 *     memory as a server; and small requests, because a job that finds no node saves no snapshot.
 */
cJSON *snapshot_resources(const cJSON *set, const cJSON *quotas, const cJSON *ranges) __attribute__((warn_unused_result));

#endif
