/*
 * tasks/backup/storage/undo.h - saves the cluster's current data beside its scheduled snapshots, so that a restore or
 * an upgrade can be undone. consul/plan/undo.h decides when to do that, and undo_surplus.h beside it which copies are
 * removed.
 *
 * The copy goes to the schedule's PVC, or else to its remote. It passes through a temporary file without a name, so
 * nothing remains on the workstation. The jobs ignore copies, unless the PVC is full (judge_copies in store.sh).
 */
#ifndef TASKS_BACKUP_STORAGE_UNDO_H
#define TASKS_BACKUP_STORAGE_UNDO_H

#include "tasks/backup/storage/places.h"
#include "consul/plan/undo.h"
#include "consul/plan/undo_surplus.h"
#include "consul/run/progress.h"

/* The struct owns its members. */
struct undo_copy {
	char *name;
	char *label; /* What the user passes to `snapshot restore` (choice_label). */
};

struct undo_request {
	const struct cluster_state *state;
	const struct server *leader; /* The source of the copy. It is another server if the leader is damaged. */
	bool precedes_upgrade;
	const struct promises *approved; /* No earlier run's copy is removed unless this plan has named it. May be NULL. */
	int64_t deadline_ms;             /* Progress extends the deadline by cluster->idle_ms. */
};

/*
 * Looks for the storage of the cluster's schedule, or for the storage that `uninstall` or `snapshot schedule --remove` has
 * kept. Replaces *ret. Blocks for one round trip, and fails only when interrupted.
 */
int undo_find_storage(const struct consul_cluster *cluster, struct undo_storage *ret, struct err *err)
	__attribute__((warn_unused_result));

/* Holds the location of one run's copies open. Zero-initialize the struct. It must not be moved in memory. */
struct undo_store {
	struct places places;
	bool is_remote;         /* The location that receives the next copy. */
	char *newest;           /* The name of the copy that this run has stored last, or NULL. */
	struct strv superseded; /* The names of this run's earlier copies. */
};

/* Starts a pod for the PVC, or else for the remote, and lists that location. Blocks for up to two minutes for each. */
int undo_store_open(struct undo_store *store, struct consul_cluster *cluster, const struct undo_request *request,
                    const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

/*
 * Stores a result of undo_download, in the remote if the PVC fails, and replaces *ret. After another call, the newer copy
 * supersedes the earlier one, so the data must not be changed by the plugin between two calls.
 */
int undo_store_add(struct undo_store *store, const struct undo_request *request, const struct snapshot_file *copy,
                   const struct progress *progress, struct undo_copy *ret, struct err *err)
	__attribute__((warn_unused_result));

/*
 * If a copy was added, removes the superseded copies and the ones that the plan has named. Call this function before the
 * Lease is released. A failure is only reported to `progress`.
 */
void undo_store_prune(struct undo_store *store, const struct undo_request *request, const struct progress *progress);
void undo_store_release(struct undo_store *store); /* Also deletes the pod. */

/* Downloads a snapshot from request->leader to a file without a name. *ret must be new or released. */
int undo_download(struct consul_cluster *cluster, const struct undo_request *request, struct snapshot_file *ret,
                  struct err *err) __attribute__((warn_unused_result));

/* Opens a store, adds a new copy, and prunes the store. */
int undo_save(struct consul_cluster *cluster, const struct undo_request *request, const struct progress *progress,
              struct undo_copy *ret, struct err *err) __attribute__((warn_unused_result));
void undo_copy_release(struct undo_copy *copy);

/* Returns the file name for a copy that was just taken. Sends no requests. The caller frees the string. */
char *undo_copy_name(const struct places *places, const struct undo_request *request, const struct snapshot_info *copy)
	__attribute__((warn_unused_result));

#endif
