/*
 * consul/backup/hand_edits.h - preserves the user's manual edits to the snapshot CronJob. This code sends no requests.
 *
 * Server-side apply normally preserves fields that users add. However, an edit is lost if the plugin sets the same
 * field, or if the edited container moves between initContainers and containers. The container that saves the snapshot
 * makes such a move when remote storage is added or removed, because it is an init container only in a schedule with
 * remote storage.
 */
#ifndef CONSUL_BACKUP_HAND_EDITS_H
#define CONSUL_BACKUP_HAND_EDITS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

/*
 * A schedule change can move the container that saves the snapshot between initContainers and containers. The plugin
 * then reapplies the user's edits to that container under this field manager. If the plugin used its usual field
 * manager, its next apply would remove the edits.
 */
#define HAND_EDITS_MANAGER "kubectl-consul-hand-edits"

/*
 * Modifies the CronJob `wanted` so that applying it preserves the user's edits in `live`, which may be NULL. This
 * covers the pod spec fields that a values file can also set, such as nodeSelector, and optionally the containers'
 * resources.
 */
void hand_edits_keep(cJSON *wanted, const cJSON *live, bool with_resources);

/*
 * Returns a patch that restores the user's edits to the container that saves the snapshot. The patch is needed when
 * `wanted` moves that container between initContainers and containers. Returns NULL if the container does not move or
 * has no edits. The caller applies the patch as HAND_EDITS_MANAGER after applying `wanted`, and frees it.
 */
cJSON *hand_edits_moved(const cJSON *wanted, const cJSON *live) __attribute__((warn_unused_result));

#endif
