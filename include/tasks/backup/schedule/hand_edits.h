/*
 * tasks/backup/schedule/hand_edits.h - preserves the user's manual edits to the snapshot CronJob. This code sends no
 * requests.
 *
 * Server-side apply normally preserves fields that users add. However, an edit is lost if the plugin sets the same
 * field, or if the edited container moves between initContainers and containers. The container that saves the snapshot
 * makes such a move when remote storage is added or removed, because it is an init container only in a schedule with
 * remote storage.
 */
#ifndef TASKS_BACKUP_SCHEDULE_HAND_EDITS_H
#define TASKS_BACKUP_SCHEDULE_HAND_EDITS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

/*
 * A schedule change can move the container that saves the snapshot between initContainers and containers. The plugin
 * then reapplies the user's edits to that container under this field manager. If the plugin used its usual field
 * manager, its next apply would remove the edits.
 */
#define HAND_EDITS_MANAGER "kubectl-consul-hand-edits"

/* The copy that `uninstall` keeps has the edits under this key. They return under a field manager of their own. */
#define HAND_EDITS_KEY              "edits"
#define HAND_EDITS_RESTORED_MANAGER "kubectl-consul-restored-edits"

/*
 * Returns the fields of the CronJob that users have edited, as a new object, or NULL if there are none. If a tool has
 * applied the whole CronJob, manual edits cannot be told from its other fields, and the result is also NULL.
 */
cJSON *hand_edits_of(const cJSON *live) __attribute__((warn_unused_result));

/*
 * Removes the fields that users have edited in `live` from the CronJob `wanted`, so that even a forced apply keeps
 * them. The servers' address is the exception if the servers have started or stopped using TLS.
 */
void hand_edits_yield(cJSON *wanted, const cJSON *live);

/*
 * Returns a new patch with the suspension, the state annotations and the manual edits in `copy`, which `uninstall` has
 * kept, or NULL if it has none. Unless `overrides` is true, the patch omits the fields that the CronJob `wanted` sets.
 */
cJSON *hand_edits_restored(const cJSON *wanted, const cJSON *copy, bool overrides) __attribute__((warn_unused_result));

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
