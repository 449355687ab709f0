/*
 * tasks/recover/run.h - carries out an approved recovery: saves the user's copies, restores a leader
 * (tasks/recover/apply.h), lets the other servers join, and waits for the cluster to be healthy.
 */
#ifndef TASKS_RECOVER_RUN_H
#define TASKS_RECOVER_RUN_H

#include "consul/run/goal_run.h"
#include "tasks/recover/apply.h"

struct recovery_run {
	/* The caller sets the members of this group. All pointers are borrowed. */
	struct consul_cluster *cluster;
	const struct cluster_ops *ops;
	struct goal_user user;
	struct recovery_apply_options options;   /* Unless has_timeout is set, each step renews its deadline_ms. */
	struct recovery_observation observation; /* The approved plan, from recovery_observe. */
	int64_t started_ms, timeout_ms;
	const char *directory;     /* Receives a copy of the Raft directory. May be NULL. */
	const char *snapshot_path; /* Receives a snapshot. May be NULL. */
	void (*show_copied)(void *context, uint64_t total);
	void (*clear)(void *context); /* Ends the display of a copy or a step. */
	void *context;

	/* These members are the result. */
	bool saved;        /* Whether the Raft directory has been saved. */
	bool has_snapshot; /* Whether the backup for snapshot_path has been saved. */
	bool begun;        /* Whether anything was, or may have been, changed. */
	bool has_leader;   /* After this point, an error already names the command that resumes the run. */
	struct cluster_state outcome; /* The last observation of a successful run. */
};

#define RECOVERY_RUN_INIT { .observation = RECOVERY_OBSERVATION_INIT, .outcome = CLUSTER_STATE_INIT }
void recovery_run_release(struct recovery_run *run);

/* Blocks, and needs the Lease. */
int recovery_run_execute(struct recovery_run *run, struct err *err) __attribute__((warn_unused_result));

#endif
