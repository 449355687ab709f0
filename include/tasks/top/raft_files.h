/*
 * tasks/top/raft_files.h - measures Raft's files on the servers' volumes, and reads the snapshots that Raft keeps
 * there.
 *
 * The files are read by exec, without any request to Consul. If a server's container is not running or may be about to
 * crash, a temporary pod mounts the server's PVC read-only, unless a command holds the Lease.
 * The image needs sh, df, du and cat.
 *
 * The required RBAC permissions are listed in consul/agent/pod_command.h and, for temporary pods, in
 * tasks/backup/storage/temporary_pod.h.
 *
 * Source: hashicorp/raft, file_snapshot.go (raft/snapshots/TERM-INDEX-MILLISECONDS/ contains meta.json and state.bin).
 */
#ifndef TASKS_TOP_RAFT_FILES_H
#define TASKS_TOP_RAFT_FILES_H

#include "tasks/backup/storage/temporary_pod.h"
#include "tasks/backup/snapshot/save.h"

/* This struct describes a snapshot that Raft has saved on a volume. */
struct raft_snapshot {
	char *id; /* the name of its directory; NULL if there is no snapshot */
	uint64_t index;
	uint64_t bytes;
	uint64_t crc;     /* the CRC-64 of state.bin */
	int64_t saved_at; /* seconds since 1970, by the server's clock */
};

/* This struct describes the Raft files of one server. */
struct raft_files {
	char *name;                  /* the server's name */
	const struct server *server; /* borrowed; NULL if the server has no pod */
	struct err err;              /* why the files could not be read; the next six fields are then empty */
	struct usage volume;
	uint64_t tmp_free;       /* the free bytes in the server's temporary directory; 0 if unknown */
	uint64_t log_bytes;
	uint64_t segment_bytes;  /* the size of one WAL segment, which Consul allocates in advance; 0 without a WAL */
	uint64_t snapshot_bytes; /* the total size of all snapshots */
	struct raft_snapshot newest;

	/* The remaining fields are private. */
	char *data_dir;
	struct temporary_pod pod;
};

/* This struct lists the Raft files of all servers. Initialize it to zero. */
struct raft_volumes {
	struct raft_files *items;
	size_t count;
};

/* A function of this type is called before a temporary pod is created for a server. */
typedef void raft_volumes_notice(void *context, const char *server_name);

/*
 * Measures the files of all servers, including those of a StatefulSet that is scaled to zero. Blocks, and fails only
 * when interrupted. The result borrows from `state`. Any temporary pods that were started for reading the files keep
 * running until raft_volumes_close_pods or raft_volumes_release is called.
 */
int raft_volumes_read(struct consul_cluster *cluster, const struct cluster_state *state, raft_volumes_notice *notice,
		      void *context, struct raft_volumes *ret_volumes, struct err *err) __attribute__((warn_unused_result));

/* Deletes the temporary pods. Call this early, because such a pod can keep a server from attaching its volume. */
void raft_volumes_close_pods(struct raft_volumes *volumes);
void raft_volumes_release(struct raft_volumes *volumes);

/*
 * Streams the newest snapshot to target->visitor, and verifies its size and checksum. Only the members `visitor`,
 * `on_bytes` and `idle_ms` of `target` are used. Fails with ERR_INVALID if the snapshot is damaged.
 */
int raft_files_read_snapshot(const struct consul_cluster *cluster, const struct raft_files *files,
			     const struct snapshot_target *target, struct snapshot_info *ret_info, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Fills the sizes and the newest snapshot from `text`, which is the output of the script in raft_files.c. Ignores
 * invalid lines. This function sends no requests.
 */
void raft_files_decode(const char *text, struct raft_files *files);

#endif
