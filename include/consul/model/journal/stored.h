/*
 * consul/model/journal/stored.h - parses the list of snapshots that a schedule's jobs have stored. Pure.
 *
 * All metadata of a snapshot is in its file name. A directory listing is therefore enough, and no file ever has to be
 * modified, which buckets with object locking forbid. For example:
 *
 *     consul-2026-01-31T030000Z-1a2b3c4d.k100-s12-t5-i4711-c9f3a019f3a0177be02c410d9.verified.snap
 *
 * The name contains, in this order:
 *   - the cluster's name, and the time at which the snapshot was saved
 *   - the series, which identifies the schedule (only if the schedule has a remote)
 *   - the numbers of keys, service instances and ACL tokens, and the Raft index
 *   - the IDs of the cluster and of up to three servers, with six digits each
 *   - in an undo copy from before a version change, the Consul version that wrote it, such as "-v1-14-11"
 *   - in any other undo copy, the number of changes since the previous restore, such as "-n12"
 *   - ".verified" if a test restore succeeded, or ".undo" for an undo copy (consul/plan/undo.h)
 * Each number is optional, and so is the whole part with the numbers and IDs.
 *
 * The time is the one that Raft recorded in the file. Earlier releases used the time at which the download finished,
 * which is later.
 */
#ifndef CONSUL_BACKUP_STORED_H
#define CONSUL_BACKUP_STORED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/str.h"

#define STORED_SERIES_LENGTH 8
#define STORED_ID_LENGTH     6
#define STORED_NAME_PATTERN  "*-*T*Z*.snap" /* Every name matches this pattern for fnmatch. */

enum stored_number { STORED_KEYS, STORED_SERVICES, STORED_TOKENS, STORED_INDEX, STORED_NUMBERS };

struct stored_snapshot {
	char *name;
	char *cluster;
	char series[STORED_SERIES_LENGTH + 1]; /* Empty if the name has no series. */
	int64_t saved_at; /* The time recorded in the snapshot, or named_at if the file was not read. */
	int64_t named_at; /* The time in the file name. */
	uint64_t bytes;
	int64_t numbers[STORED_NUMBERS]; /* Each is -1 if it is unknown. */
	int64_t changes;                 /* See consul/plan/undo_surplus.h. -1 if it is unknown. */
	struct strv servers;             /* The IDs in the name, each of which is the start of a node ID. */
	char *cluster_id;                /* NULL if it is unknown. */
	char *version;                   /* Set only in a copy from before a version change. Empty if it was unknown. */
	char *held_because;              /* The reason for the hold, such as "keys went from 100 to 0", or NULL. */
	/*
	 * A suspected data loss that would normally protect ("hold") this snapshot from automatic deletion. The
	 * snapshot is not held, because the limit --max-holds was reached. NULL if there is no such loss.
	 */
	char *unheld_loss;
	bool is_verified;
	bool is_copy;   /* The name has ".undo". */
	bool is_remote; /* True if the file is in the remote, and false if it is in the PVC. */
};

struct stored_list {
	/* Oldest first. If a snapshot is in both places, the remote's copy is listed before the PVC's. */
	struct stored_snapshot *items;
	size_t count;
	/* The undo copies, in the same order. They are not backups, so they are not among the items. */
	struct stored_snapshot *copies;
	size_t copy_count;
};

/*
 * Parses `listing`, and adds its snapshots to the list. `listing` is the output of the shell function `judge`
 * (src/consul/manifest/scripts/retention.sh). Lines about files other than snapshots are ignored. A line "saved NAME
 * SECONDS" sets saved_at in each existing list entry for the snapshot NAME.
 */
void stored_list_add(struct stored_list *list, const char *listing, bool is_remote);
void stored_list_remove_copy(struct stored_list *list, const char *name, bool is_remote);
void stored_list_release(struct stored_list *list);

/*
 * Returns the file name for an undo copy with these members. `version` may be NULL, and otherwise takes the place of
 * `changes`. The caller frees the string.
 */
char *stored_copy_name(const char *cluster, const char *series, int64_t saved_at, const int64_t *numbers,
		       const struct strv *servers, const char *version, int64_t changes) __attribute__((warn_unused_result));

/* Returns true if the two list entries are copies of one snapshot in the PVC and in the remote. */
bool stored_is_same_file(const struct stored_snapshot *a, const struct stored_snapshot *b);

/* Returns true if both lists contain the same server. Each item is a node ID, or the start of a node ID. */
bool stored_shares_server(const struct strv *servers, const struct strv *others);

/*
 * Returns true if `later` appears to have been saved during or after the data loss that caused `earlier` to be held
 * (kept from deletion). This is assumed if both snapshots are held for the same reason, and the number of keys, service
 * instances or tokens has dropped by more than 10% from `earlier` to `later`.
 */
bool stored_is_within_loss(const struct stored_snapshot *earlier, const struct stored_snapshot *later);

/*
 * Returns true if `later` has much less data than `earlier`, by the thresholds of the jobs. If a name has no counts, a
 * file that is 10% smaller is enough, because even an empty snapshot has a few KiB.
 */
bool stored_has_less_data(const struct stored_snapshot *later, const struct stored_snapshot *earlier);

/*
 * Returns true if `item` has more keys than `other`, or much more other data. Equally many keys also count if `item` has
 * the higher index, because it then probably contains a later state of the same keys.
 */
bool stored_has_more_data(const struct stored_snapshot *item, const struct stored_snapshot *other);

/* Returns a text such as "4.3 KiB, 6 keys, test restore passed". The caller frees the string. */
char *stored_describe(const struct stored_snapshot *item) __attribute__((warn_unused_result));

#endif
