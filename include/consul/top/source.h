/*
 * consul/top/source.h - chooses the snapshot that `top` analyzes. Pure.
 *
 * Reading a snapshot that is already on a volume costs the server almost nothing. Taking a new one needs memory and disk space,
 * and can kill a server that is nearly full, so it is done unasked only on a follower that has plenty of both.
 */
#ifndef CONSUL_TOP_SOURCE_H
#define CONSUL_TOP_SOURCE_H

#include "consul/top/raft_files.h"

/*
 * Returns the files with the newest snapshot, or NULL if there is none. The leader's files are returned only if no other server
 * has a snapshot.
 */
struct raft_files *source_on_volume(const struct raft_volumes *volumes);

/*
 * Returns whether the snapshot on a volume probably differs much from the current data, because it is old, or because it is far
 * too small to explain the server's memory usage. Also returns true if files is NULL.
 */
bool source_is_outdated(const struct raft_files *files, int64_t now_s);

/* Returns the running follower that uses the least memory, or the leader if no follower responds, or NULL. */
const struct raft_files *source_least_loaded(const struct raft_volumes *volumes);

/* Returns why that server must not take a new snapshot unasked, as a constant text, or NULL if it is safe. files may be NULL. */
const char *source_risk(const struct cluster_state *state, const struct raft_files *files);

#endif
