/*
 * tasks/top/source.h - chooses the snapshot that `top` analyzes. This module sends no requests.
 *
 * Reading a snapshot that is already on a volume costs the server almost nothing. Taking a new snapshot needs memory
 * and disk space, and can crash a server that is short of either. Unless the user requests a new snapshot, one is taken
 * only on a follower or a single server, and only if that server has plenty of both.
 */
#ifndef TASKS_TOP_SOURCE_H
#define TASKS_TOP_SOURCE_H

#include "tasks/top/raft_files.h"

/*
 * Returns the Raft files of the server that has the newest snapshot among the servers other than the leader. If only
 * the leader has a snapshot, returns the leader's files. Returns NULL if no server has a snapshot.
 */
struct raft_files *source_on_volume(const struct raft_volumes *volumes);

/*
 * Returns the size of the server's Raft log if the log is much larger than a snapshot of snapshot_bytes, or else 0. One
 * WAL segment is not counted, because it can be empty.
 */
uint64_t source_unexplained_log(const struct raft_files *files, uint64_t snapshot_bytes);

/*
 * Returns whether the snapshot on a volume is probably outdated. This is the case if the snapshot is old, or if it is
 * far too small to explain the server's memory usage or Raft log. Also returns true if files is NULL.
 */
bool source_is_outdated(const struct raft_files *files, int64_t now_s);

/*
 * Returns the files of the responding follower that uses the least memory. If no follower responds, returns the files
 * of the leader, or else of any responding server. Returns NULL if no server responds.
 */
const struct raft_files *source_least_loaded(const struct raft_volumes *volumes);

/*
 * Returns why taking a new snapshot on the server of `files` is risky, as a constant string, or NULL if it is safe. A
 * risky snapshot is taken only at the user's request. `files` may be NULL.
 */
const char *source_risk(const struct cluster_state *state, const struct raft_files *files);

#endif
