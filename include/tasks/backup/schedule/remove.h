/* tasks/backup/schedule/remove.h - removes the snapshot schedule. The stored snapshots are kept. */
#ifndef TASKS_BACKUP_SCHEDULE_REMOVE_H
#define TASKS_BACKUP_SCHEDULE_REMOVE_H

#include "tasks/backup/storage/cron_job.h"

struct schedule_removal {
	bool is_dry_run;
	bool may_be_absent; /* It is not an error if the cluster has no schedule. */
};

/*
 * Deletes the CronJob, its copy and the jobs' ACL token, and cancels a default schedule that `deploy` has yet to
 * create. If no servers exist, the token stays, with a warning. Blocks.
 */
int schedule_remove(struct consul_cluster *cluster, struct schedule_removal removal, const struct progress *progress,
		    struct err *err) __attribute__((warn_unused_result));

/*
 * Deletes the object NAME-snapshot if the plugin created it, and reports the deletion. `shown` is the object's kind as
 * kubectl prints it. If is_real is false, this is a dry run.
 */
int schedule_delete_object(const struct consul_cluster *cluster, const struct progress *progress,
			   enum kube_resource resource, const char *shown, bool is_real, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Removes MANIFEST_ANNOTATION_AWAITS_SCHEDULE if the StatefulSet `set` has it, so that no later deploy creates the
 * default schedule. `set` may be NULL.
 */
int schedule_stop_awaiting(const struct consul_cluster *cluster, const cJSON *set, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
