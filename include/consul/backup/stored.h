/*
 * consul/backup/stored.h - the snapshots that the jobs of a schedule have stored. Pure.
 *
 * All that is known of one is in its name, so a listing is enough:
 *
 *     consul-2026-01-31T030000Z-1a2b3c4d.verified.snap
 *
 * The cluster; when the job began; the series, which is that of one schedule, if that has a remote; and whether a
 * throwaway server has restored it.
 */
#ifndef CONSUL_BACKUP_STORED_H
#define CONSUL_BACKUP_STORED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define STORED_SERIES_LENGTH 8

struct stored_snapshot {
	char *name;
	char *cluster;
	char series[STORED_SERIES_LENGTH + 1]; /* empty: none */
	int64_t saved_at;
	uint64_t bytes;
	bool is_verified;
	bool is_remote; /* else it is in the claim */
};

struct stored_list {
	struct stored_snapshot *items; /* oldest first; of the same one, the claim's comes last */
	size_t count;
};

/* Adds the snapshots among the lines "BYTES NAME". Other files are left out. */
void stored_list_add(struct stored_list *list, const char *listing, bool is_remote);
void stored_list_release(struct stored_list *list);

#endif
