/*
 * tasks/backup/storage/save_first.h - saves a Consul snapshot (tasks/backup/snapshot/save.h) before a command makes a
 * change: to a file, or as an undo copy (tasks/backup/storage/undo.h). The functions block, and print their result
 * through `progress`.
 */
#ifndef TASKS_BACKUP_STORAGE_SAVE_FIRST_H
#define TASKS_BACKUP_STORAGE_SAVE_FIRST_H

#include "tasks/backup/storage/undo.h"

/*
 * Observes the cluster until it has a leader, which has every committed entry. Waits briefly if an election is in
 * progress, and fails with ERR_UNAVAILABLE if there is still no leader. *ret_leader points into *ret_state, and is
 * another server if the leader's data is damaged.
 */
int save_find_leader(struct consul_cluster *cluster, struct cluster_state *ret_state, const struct server **ret_leader,
		     struct err *err) __attribute__((warn_unused_result));

/*
 * Saves a snapshot from `server`, which does not have to be the leader. If the cluster has an idle timeout (idle_ms), a
 * download that keeps making progress can continue past the deadline, so the caller must renew its own deadline.
 */
int save_to_file(struct consul_cluster *cluster, const struct server *server, const char *path, int64_t deadline_ms,
		 const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

/* Saves an undo copy beside the scheduled snapshots. After a failure, the caller must stop. */
int save_undo_copy(struct consul_cluster *cluster, const struct undo_request *request, const struct progress *progress,
		   struct err *err) __attribute__((warn_unused_result));

#endif
