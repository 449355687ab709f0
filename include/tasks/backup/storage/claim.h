/* tasks/backup/storage/claim.h - checks, awaits and deletes the PVC NAME-snapshots. */
#ifndef TASKS_BACKUP_STORAGE_CLAIM_H
#define TASKS_BACKUP_STORAGE_CLAIM_H

#include "tasks/backup/storage/places.h"

/*
 * Fails with ERR_REFUSED if the StorageClass of this new PVC is known not to create volumes. Such a PVC would stay
 * Pending, or take a volume that an administrator has prepared for a server.
 */
int backup_claim_check_class(const struct consul_cluster *cluster, const cJSON *claim, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* Blocks while the PVC is being deleted, which takes until the last job's pod has stopped. */
int backup_claim_await_deletion(struct consul_cluster *cluster, struct err *err) __attribute__((warn_unused_result));

/* Returns whether the PVC and its CronJob were created with the StatefulSet `set`, and no scheduled job has run yet. Pure. */
bool backup_claim_is_initial(const cJSON *claim, const cJSON *cron_job, const cJSON *set);

/* Returns whether `list` has at most the first job's snapshot of the new cluster `set`, before any key was written. Pure. */
bool backup_claim_has_no_data(const struct stored_list *list, const cJSON *set);

/*
 * Deletes the PVC `claim` and the Jobs that use it, if backup_claim_is_initial and backup_claim_has_no_data are true for
 * it. Lists its snapshots in a temporary pod, and waits until the PVC is gone. Otherwise, sets *ret_is_deleted to false.
 */
int backup_claim_delete_if_unused(struct consul_cluster *cluster, const cJSON *claim, const cJSON *cron_job, const cJSON *set,
				  bool *ret_is_deleted, struct err *err) __attribute__((warn_unused_result));

#endif
