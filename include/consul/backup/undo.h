/*
 * consul/backup/undo.h - saves the cluster's current data beside its scheduled snapshots, so that a restore can be
 * undone. consul/backup/restore_plan.h decides when to do that.
 *
 * The copy goes to the schedule's PVC, or else to its remote. It passes through a temporary file without a name, so
 * nothing remains on the workstation. The jobs ignore copies, except that they remove them from a full PVC.
 */
#ifndef CONSUL_BACKUP_UNDO_H
#define CONSUL_BACKUP_UNDO_H

#include "consul/backup/restore_plan.h"
#include "consul/run/progress.h"

/* The struct owns its members. */
struct undo_copy {
	char *name;
	char *label;       /* What the user passes to `snapshot restore` (choice_label). */
	char *first_label; /* The label of plan->first_copy, or NULL if that copy was not found. */
};

struct undo_request {
	const struct cluster_state *state;
	const struct server *leader;
	const struct restore_plan *plan;
	const char *source_name; /* The stored snapshot that is being restored, or NULL. */
	int64_t deadline_ms;     /* Progress extends the deadline by cluster->idle_ms. */
};

/* Saves a new copy, and then removes the surplus copies. A failed removal is only reported to `progress`. */
int undo_save(struct consul_cluster *cluster, const struct undo_request *request, const struct progress *progress,
              struct undo_copy *ret, struct err *err) __attribute__((warn_unused_result));
void undo_copy_release(struct undo_copy *copy);

#endif
