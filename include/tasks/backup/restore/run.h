/*
 * tasks/backup/restore/run.h - a restore that replaces all data. tasks/backup/restore/plan.h decides, and these functions
 * read and change the cluster. They block, and the caller runs them in this order:
 *
 *     restore_run_plan, restore_run_describe    for the approval (consul/run/approval.h)
 *     restore_run_execute                       with the Lease
 *     restore_run_await_health                  without the Lease
 *
 * The cluster gets its data and its ACLs in one upload (tasks/backup/snapshot/splice.h), so there is no moment at which
 * it accepts a revoked token or denies a current one. The current ACLs come from the undo copy.
 */
#ifndef TASKS_BACKUP_RESTORE_RUN_H
#define TASKS_BACKUP_RESTORE_RUN_H

#include "consul/health/assess.h"
#include "tasks/backup/restore/access.h"
#include "tasks/backup/restore/clients.h"
#include "tasks/backup/restore/plan.h"
#include "tasks/backup/storage/undo.h"

/* A restore fails if it makes no progress for this long, unless the user has set another limit. */
#define RESTORE_TIMEOUT_MS ((int64_t)15 * 60 * 1000)

/* The struct must not be moved in memory. */
struct restore_run {
	/* The caller sets the members of this group and target.acls.request, and reads the snapshot into `file`. */
	struct consul_cluster *cluster;
	const struct progress *progress;
	int interrupt_fd;
	struct restore_request request;
	int64_t deadline_ms;
	struct snapshot_file file;

	struct cluster_state state, later_state; /* The states before and after the upload. */
	const struct server *leader;
	struct restore_target target;
	struct restore_plan plan;
	struct restore_access access;
	struct promises approved;     /* The promises of the approved plan. */
	struct promises access_risks; /* The part of `approved` that concerns tokens. */
	struct restore_clients clients;
	char *lost_token; /* The management token, if Consul did not recognize it. */
	bool is_token_revived;
	bool is_unrecorded; /* Consul has confirmed the upload, but the journal may not say so. */
	bool is_sent; /* Consul has replaced the data, or may have. cluster->journal.run.restore then describes the upload. */
};

void restore_run_init(struct restore_run *run);
void restore_run_release(struct restore_run *run);

/*
 * Reads the cluster, sets run->plan, and adds its promises. Fails with ERR_REFUSED if the plan has a refusal, has no undo
 * copy, or needs the user's choice of ACLs.
 */
int restore_run_plan(struct restore_run *run, struct promises *ret, struct err *err) __attribute__((warn_unused_result));

/* Adds sentences about access, and about what applications will lose. */
int restore_run_describe(struct restore_run *run, struct strv *notes, struct err *err) __attribute__((warn_unused_result));

/*
 * Recreates a lost management token, saves the undo copy, uploads the snapshot, and makes the restored data match the
 * running cluster. After a failure, run->is_sent says whether the data may have been replaced. If Consul has already
 * confirmed the upload in an earlier run, only the last step is repeated.
 */
int restore_run_execute(struct restore_run *run, struct err *err) __attribute__((warn_unused_result));

/* Waits up to a minute for the verdict HEALTHY. The caller releases *ret_state, which is the last observation. */
int restore_run_await_health(const struct restore_run *run, struct cluster_state *ret_state, enum verdict *ret_verdict,
			     struct err *err) __attribute__((warn_unused_result));

/* Saves the undo copy, and uploads the snapshot. This step of restore_run_execute is defined in upload.c. */
int restore_run_upload(struct restore_run *run, const struct progress *progress, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the caller for requests to the leader. It borrows from `run`. */
struct acl_caller restore_run_caller(const struct restore_run *run);

#endif
