/*
 * consul/backup/hand_edits.h - keeps what users have set by hand in the CronJob for snapshots. Pure.
 *
 * Server-side apply keeps their additions by itself. It does not where this program sets the same field, or where a container
 * moves: the container that saves is an init container only while the schedule has a remote.
 */
#ifndef CONSUL_BACKUP_HAND_EDITS_H
#define CONSUL_BACKUP_HAND_EDITS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

/* The field manager of moved edits. If they were this program's, its next apply would remove them. */
#define HAND_EDITS_MANAGER "kubectl-consul-hand-edits"

/*
 * Changes the wanted CronJob so that applying it keeps what users have set in live, which may be NULL: the fields of the pod
 * spec that a values file can also set, such as nodeSelector, and optionally the resources.
 */
void hand_edits_keep(cJSON *wanted, const cJSON *live, bool with_resources);

/* What HAND_EDITS_MANAGER applies after wanted: the edits of the container that moves. New; NULL: there are none. */
cJSON *hand_edits_moved(const cJSON *wanted, const cJSON *live) __attribute__((warn_unused_result));

#endif
