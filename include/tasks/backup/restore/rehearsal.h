/*
 * tasks/backup/restore/rehearsal.h - performs a test restore ("rehearsal"): restores a snapshot into a temporary
 * server, and counts the restored data.
 *
 * The file is sent through a port-forward tunnel, as in a real restore. The data is counted by taking a snapshot of the
 * temporary server, so the same parser counts the original and the restored data, and the server needs no ACLs. This
 * requires the permissions listed in tasks/backup/storage/temporary_pod.h, and pods/portforward.
 */
#ifndef TASKS_BACKUP_RESTORE_REHEARSAL_H
#define TASKS_BACKUP_RESTORE_REHEARSAL_H

#include "tasks/backup/snapshot/reader.h"
#include "tasks/backup/storage/temporary_pod.h"

struct rehearsal {
	char *version; /* The server's version, such as "Consul v1.14.11". Owned by this struct. */
	int64_t restore_ms;  /* The duration of the restore, including the transfer. */
	uint64_t peak_bytes; /* The server's peak resident memory, or 0 if it is unknown. */
	struct snapshot_info restored;
	/*
	 * Whether the test server removed nodes from the catalog before the restored data was counted. This can make
	 * the counts lower than in the snapshot, and happens because a leader removes the nodes that are not gossip
	 * members.
	 */
	bool has_removed_nodes;
};

/*
 * Restores `file`, which was read with `keep`, in a temporary pod that is modeled on the servers. With `image`, the
 * servers do not need to exist. Blocks. Fails with ERR_INVALID and Consul's own message if Consul rejects the file or
 * exits. Other errors do not indicate a problem with the file.
 */
int rehearsal_run(struct consul_cluster *cluster, const struct snapshot_file *file, const char *image,
		  const struct progress *progress, struct rehearsal *ret, struct err *err)
	__attribute__((warn_unused_result));
void rehearsal_release(struct rehearsal *rehearsal);

/*
 * Only these kinds of data are compared. The counts of other kinds can change even if nothing was lost. For example,
 * the temporary server registers its own node and converts intentions when it becomes the leader.
 */
#define REHEARSAL_KINDS 3
extern const enum snapshot_kind rehearsal_kinds[REHEARSAL_KINDS];

enum rehearsal_result {
	REHEARSAL_COMPLETE,
	REHEARSAL_NOT_COMPARED, /* The plugin cannot parse some of the data. */
	REHEARSAL_LACKS_NODES,  /* The removal of nodes (has_removed_nodes) can explain the missing data. */
	REHEARSAL_LACKS_DATA,
};

/* Compares the restored data with the snapshot. Pure. */
enum rehearsal_result rehearsal_compare(const struct snapshot_info *saved, const struct rehearsal *rehearsal);

#endif
