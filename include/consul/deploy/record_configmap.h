/*
 * consul/deploy/record_configmap.h - what a cluster is, in a place that outlives its StatefulSet: the ConfigMap NAME-record.
 *
 * It has a copy of the StatefulSet as JSON under RECORD_KEY, so it knows all that deploy and other tools have set there. No
 * pod reads it. deploy, scale and uninstall write it; it is deleted with the data.
 * Its content is read only if the StatefulSet is gone.
 * When uninstall has ended the servers, it adds that time under RECORD_STOPPED; the next record_save removes it.
 *
 * RBAC: get, create and patch on configmaps, which deploy needs anyway.
 */
#ifndef CONSUL_DEPLOY_RECORD_CONFIGMAP_H
#define CONSUL_DEPLOY_RECORD_CONFIGMAP_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "kube/apply/apply.h"
#include "util/err.h"

#define RECORD_SUFFIX  "-record"
#define RECORD_KEY     "statefulset.json"
#define RECORD_STOPPED "stopped"

/*
 * The StatefulSet in a record, owned by the caller: without status and update strategy, and with kubectl-consul as the
 * manager of all fields that any manager had set. NULL: config_map is NULL, not a record, or damaged. Pure.
 */
cJSON *record_read(const cJSON *config_map) __attribute__((warn_unused_result));

/* When the servers stopped, in seconds since 1970. 0: the record (may be NULL) does not say. Pure. */
int64_t record_stopped_s(const cJSON *config_map);

/* Returns the record of this live StatefulSet, owned by the caller. stopped may be NULL. Pure. */
cJSON *record_render(const cJSON *set, const char *stopped) __attribute__((warn_unused_result));

/* Whether config_map (may be NULL) is the record of this live StatefulSet as it is now. Pure. */
bool record_is_current(const cJSON *config_map, const cJSON *set);

/*
 * Makes the record that of the StatefulSet as it is now. Does nothing if there is no such StatefulSet, or deploy did not
 * create it. ERR_REFUSED: a ConfigMap of that name belongs to another tool. ret_change may be NULL, and is set only
 * after a write. Blocks.
 */
int record_save(struct kube_client *client, const char *namespace_name, const char *name, int64_t deadline_ms,
                enum apply_change *ret_change, struct err *err) __attribute__((warn_unused_result));

/* Adds to the current record of set, which is deleted, that its servers have stopped now. Blocks. */
int record_save_stopped(struct kube_client *client, const char *namespace_name, const char *name, const cJSON *set,
                        int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
