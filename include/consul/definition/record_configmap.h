/*
 * consul/definition/record_configmap.h - stores the definition of a cluster in the ConfigMap NAME-record, which
 * outlives the StatefulSet.
 *
 * The record contains a JSON copy of the StatefulSet under RECORD_KEY, including everything that deploy and other tools
 * have set. No pod reads the record. deploy, scale and uninstall write it, and it is deleted together with the data.
 * Its content is used only if the StatefulSet has been deleted. When uninstall has stopped the servers, it stores the
 * time under RECORD_STOPPED. The next record_save removes that time. The format number (consul/model/stored_format.h) is
 * an annotation of the ConfigMap itself, so that it can be read whatever a later format stores in the ConfigMap.
 *
 * The module needs the RBAC permissions get, create and patch on configmaps, which deploy needs anyway.
 */
#ifndef CONSUL_DEFINITION_RECORD_CONFIGMAP_H
#define CONSUL_DEFINITION_RECORD_CONFIGMAP_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/model/labels.h"
#include "consul/observe/cluster.h"
#include "kube/apply/apply.h"
#include "util/err.h"

#define RECORD_KEY     "statefulset.json"
#define RECORD_STOPPED "stopped"

/*
 * Returns the StatefulSet stored in the record ConfigMap. Returns NULL if config_map is NULL, is not a record, or is
 * damaged. The caller owns the result.
 *
 * The returned StatefulSet has no status and no update strategy. Its managedFields attribute all fields to
 * kubectl-consul, even those that another field manager had set.
 */
cJSON *record_read(const cJSON *config_map) __attribute__((warn_unused_result));

/*
 * Returns the time at which the servers stopped, in seconds since 1970. Returns 0 if config_map is NULL or contains no
 * such time.
 */
int64_t record_stopped_s(const cJSON *config_map);

/*
 * Returns the record ConfigMap for this live StatefulSet. The caller owns the result. stopped is the time at which the
 * servers stopped, or NULL.
 */
cJSON *record_render(const cJSON *set, const char *stopped) __attribute__((warn_unused_result));

/* Returns whether config_map is an up-to-date record of this live StatefulSet. config_map may be NULL. */
bool record_is_current(const cJSON *config_map, const cJSON *set);

/*
 * Updates the record to match the current StatefulSet. Does nothing if the StatefulSet does not exist, or if deploy did
 * not create it. Fails with ERR_REFUSED if a ConfigMap of that name belongs to another tool. ret_change may be NULL,
 * and is set only after a write. This function blocks.
 */
int record_save(struct kube_client *client, const char *namespace_name, const char *name, int64_t deadline_ms,
                enum apply_change *ret_change, struct err *err) __attribute__((warn_unused_result));

/*
 * Calls record_save after scaling. Errors are ignored, because a user who can scale might not have permission to write
 * the ConfigMap. `uninstall` and the next `deploy` also update it.
 */
void record_save_if_possible(const struct consul_cluster *cluster);

/*
 * Writes the record for set, a StatefulSet that has been deleted, with the current time as the time at which its
 * servers stopped. This function blocks.
 */
int record_save_stopped(struct kube_client *client, const char *namespace_name, const char *name, const cJSON *set,
                        int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
