/*
 * tasks/backup/schedule/apply.h - creates or changes the snapshot schedule, for `snapshot schedule` and for a values
 * file.
 */
#ifndef TASKS_BACKUP_SCHEDULE_APPLY_H
#define TASKS_BACKUP_SCHEDULE_APPLY_H

#include "tasks/backup/schedule/schedule.h"

struct schedule_change {
	struct schedule_request request;
	enum apply_mode mode;
	bool skips_trial;      /* Do not test the jobs' access in a temporary pod. */
	bool overwrites;       /* Overwrite the fields that others have edited. */
	bool keeps_existing;   /* Do not write an existing CronJob, which a GitOps tool may own. */
	bool runs_job;         /* Take a backup afterward, and wait for it. */
	bool starts_first_job; /* If the PVC is created, start a job without waiting for it. */
	bool is_brief;         /* Do not print the name of that job. */
	/* Fails if the namespace would reject the pods of `objects`. */
	int (*check_pods)(struct kube_client *client, const char *namespace_name, const struct apply_list *objects,
			  int64_t deadline_ms, struct err *err);
};

/*
 * Determines how the jobs reach the servers, plans the objects (schedule_plan), tests them, applies them, and creates
 * the jobs' ACL token. Nothing is written before all tests have passed. Requires a server that responds, and blocks.
 */
int schedule_apply(struct consul_cluster *cluster, const struct schedule_change *change,
		   const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

#endif
