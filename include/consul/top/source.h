/*
 * consul/top/source.h - chooses the snapshot that `top` analyzes. This module sends no requests.
 *
 * Reading a snapshot that is already on a volume costs the server almost nothing. Taking a new snapshot needs memory
 * and disk space, and can crash a server that is short of either. Unless the user requests a new snapshot, one is taken
 * only on a follower that has plenty of both.
 */
#ifndef CONSUL_TOP_SOURCE_H
#define CONSUL_TOP_SOURCE_H

#include "consul/top/raft_files.h"

/*
 * Returns the Raft files of the server that has the newest snapshot, or NULL if no server has one. The leader is chosen
 * only if no other server has a snapshot.
 */
struct raft_files *source_on_volume(const struct raft_volumes *volumes);

/*
 * Returns whether the snapshot on a volume probably differs much from the current data, because it is old, or because it is far
 * too small to explain the server's memory usage. Also returns true if files is NULL.
 */
bool source_is_outdated(const struct raft_files *files, int64_t now_s);

/*
 * Returns the files of the responding follower that uses the least memory. If no follower responds, returns the files
 * of the leader, or else of any responding server. Returns NULL if no server responds.
 */
const struct raft_files *source_least_loaded(const struct raft_volumes *volumes);

/*
 * Returns the reason why the server of `files` must not take a new snapshot unless the user requests it. Returns NULL
 * if a new snapshot is safe. The reason is a constant string. `files` may be NULL.
 */
const char *source_risk(const struct cluster_state *state, const struct raft_files *files);

#endif
