/*
 * consul/backup/stored.h - the snapshots that the jobs of a schedule have stored. Pure.
 *
 * All that is known of one is in its name. So a listing is enough, and no file is ever changed, which locked buckets forbid:
 *
 *     consul-2026-01-31T030000Z-1a2b3c4d.k100-s12-t5-i4711-c9f3a019f3a0177be02c410d9.verified.snap
 *
 * The cluster's name; when the snapshot was saved; the series, which is that of one schedule, if that has a remote; the numbers
 * of keys, service instances and ACL tokens; the raft index; the cluster's ID and those of up to three servers, six digits
 * each; and whether a throwaway server has restored it. Each number may be missing, and so may that whole part.
 *
 * The time is the one that raft has recorded in the file. Earlier releases used the end of the download, which is later.
 */
#ifndef CONSUL_BACKUP_STORED_H
#define CONSUL_BACKUP_STORED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define STORED_SERIES_LENGTH 8

enum stored_number { STORED_KEYS, STORED_SERVICES, STORED_TOKENS, STORED_INDEX, STORED_NUMBERS };

struct stored_snapshot {
	char *name;
	char *cluster;
	char series[STORED_SERIES_LENGTH + 1]; /* empty: none */
	int64_t saved_at; /* the time in the file if that was read, otherwise named_at */
	int64_t named_at; /* the time in the name */
	uint64_t bytes;
	int64_t numbers[STORED_NUMBERS]; /* -1: not known */
	char *cluster_id;                /* NULL: not known */
	char *held_because;              /* "keys went from 100 to 0"; NULL: it is not held */
	char *unheld_loss;               /* a loss for which it would be held without the limit of holds; or NULL */
	bool is_verified;
	bool is_remote; /* else it is in the claim */
};

struct stored_list {
	struct stored_snapshot *items; /* oldest first; of the same one, the claim's comes last */
	size_t count;
};

/*
 * Adds the snapshots among the lines of `judge` (src/consul/manifest/scripts/retention.sh). Other files are left out.
 * A line "saved NAME SECONDS" sets saved_at of each copy of that snapshot that is already in the list.
 */
void stored_list_add(struct stored_list *list, const char *listing, bool is_remote);
void stored_list_release(struct stored_list *list);

/* Whether a job saved later in the middle of the loss for which earlier is held: it is held, too, but has a tenth less. */
bool stored_is_within_loss(const struct stored_snapshot *earlier, const struct stored_snapshot *later);

#endif
