/*
 * tasks/backup/restore/plan.h - decides whether a snapshot may replace all data, what happens to the ACLs, and how the
 * restore can be undone. This module sends no requests.
 *
 * Every upload has a new undo copy (consul/plan/undo.h), because applications can write at any time. Once Consul has
 * confirmed an upload, a run with the same snapshot only finishes that restore.
 */
#ifndef TASKS_BACKUP_RESTORE_PLAN_H
#define TASKS_BACKUP_RESTORE_PLAN_H

#include "tasks/backup/restore/acls.h"
#include "tasks/backup/restore/peers.h"
#include "consul/model/tokens/acl_changes.h"
#include "consul/plan/promise.h"
#include "consul/plan/undo.h"
#include "tasks/backup/snapshot/live_counts.h"

struct restore_request {
	const struct snapshot_info *snapshot;
	const char *operand; /* Names the snapshot in a later run. NULL for standard input. */
	const char *stored_name; /* Its file name beside the schedule, or NULL. */
	bool is_latest;      /* The user did not name the snapshot. */
	struct undo_options undo;
};

/* Describes the data that a restore would replace. The struct owns `storage`. */
struct restore_target {
	struct live_counts counts;
	bool lacks_token; /* Consul does not recognize the token in the cluster's Secret, so nothing was counted. */
	struct undo_storage storage;
	struct acl_facts acls;
};

/* The strings are static, or are borrowed from the state. */
struct restore_plan {
	const char *refusal; /* Why the snapshot must not be restored unless the user names it, or NULL. A clause. */
	/* While target->lacks_token is set, the data must be counted and the plan be made again before the upload. */
	enum undo_way undo;
	struct acl_choice acls;
	enum peering_way peerings;
	const struct journal_restore *unfinished; /* The interrupted restore of any snapshot, or NULL. */
	bool only_finishes;                       /* That restore has uploaded this snapshot, so nothing is uploaded. */
	const char *source;   /* The request's stored_name. */
	const char *last_run; /* The ID of the last run that has replaced the data or begun to, or NULL. */
};

/*
 * Fails with ERR_REFUSED if the request for the journal has failed, or with `needs_schedule` the request for the schedule.
 * Both show whether data was lost, and therefore which snapshot `latest` stands for.
 */
int restore_check_read(const struct cluster_state *state, bool needs_schedule, struct err *err)
	__attribute__((warn_unused_result));

/* Returns whether the counts match a new cluster. The kinds that Consul's API cannot list are ignored. */
bool restore_may_be_new(const struct cluster_state *state, const struct live_counts *present, enum acl_way acls);

/* `state` must have the journal and the schedule. Counts that are unknown never prove that the cluster has no data. */
struct restore_plan restore_plan(const struct cluster_state *state, const struct restore_target *target,
                                 const struct restore_request *request);

/*
 * Returns whether the run may recreate a management token that Consul does not recognize. Without a sign of lost data, a
 * user may have revoked that token on purpose.
 */
bool restore_may_revive_token(const struct restore_plan *plan, const struct cluster_state *state);

/* Adds the promises and risks of a plan that is not refused. */
void restore_plan_promises(const struct restore_plan *plan, const struct cluster_state *state,
                           const struct restore_target *target, struct promises *ret);

/* Adds a risk for each token that becomes valid, gets other permissions, or stops working. */
void restore_plan_access_risks(const struct acl_changes *changes, struct promises *ret);

/*
 * Replaces *ret with the journal's record of an upload that is about to begin. `copy` is the name of the stored undo copy,
 * and `undo` the operand that restores the undo copy. Both may be NULL.
 */
void restore_plan_record(const struct restore_plan *plan, const struct cluster_state *state,
                         const struct restore_request *request, const char *copy, const char *undo,
                         struct journal_restore *ret);

#endif
