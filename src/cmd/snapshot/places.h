/*
 * cmd/snapshot/places.h - reads the locations ("places") where snapshots are stored, for `snapshot list` and `snapshot
 * fetch`.
 *
 * The locations are the PVC and the rclone remote of a schedule, or only a remote that the user specifies. Each
 * location is read through a temporary pod, so no Consul server is needed.
 */
#ifndef CMD_SNAPSHOT_PLACES_H
#define CMD_SNAPSHOT_PLACES_H

#include "cmd/schedule.h"
#include "consul/backup/stored.h"
#include "consul/backup/temporary_pod.h"

#define PLACES_OPTIONS(type_)                                                                                          \
	OPTION(type_, from.path, OPTION_STRING, "from", .value_name = "REMOTE",                                        \
	       .help = "Read snapshots only from this rclone remote, such as s3:bucket/folder. No snapshot "           \
	               "schedule is required."),                                                                       \
	    SCHEDULE_REMOTE_OPTIONS(type_, from)

/*
 * Holds the locations and the snapshots found in them. The struct must be zero-initialized, and must not be moved in
 * memory.
 */
struct places {
	struct consul_cluster *cluster;
	cJSON *template;                   /* The template for the temporary pods. */
	struct schedule_settings settings; /* Read from `template`. With --from, settings.series is NULL. */
	bool has_cron_job;
	struct temporary_pod pod; /* Only one pod exists at a time, because a quota may not allow two. */
	bool pod_reads_remote;
	struct stored_list list;
	bool is_partial; /* True if only one of the PVC and the remote storage could be read. A warning was printed. */
};

/*
 * Lists the snapshots. The last temporary pod keeps running until places_close or places_release is called. The caller
 * must call places_release, even after a failure.
 */
int places_read(const struct cmd_context *context, const struct snapshot_remote *from, struct places *ret, struct err *err)
	__attribute__((warn_unused_result));
void places_release(struct places *places);

/*
 * Opens a temporary pod in places->pod that can read the remote storage if is_remote is true, and the PVC otherwise. A
 * pod that is already open is reused if it reads the same location, and is closed otherwise.
 */
int places_open(const struct cmd_context *context, struct places *places, bool is_remote, struct err *err)
	__attribute__((warn_unused_result));
void places_close(struct places *places);

/*
 * Reads the time that is recorded inside the snapshot file `name` in remote storage, and stores it as that snapshot's
 * saved_at. This can change the order of places->list.
 */
int places_read_remote_time(const struct cmd_context *context, struct places *places, const char *name, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns true if the snapshot belongs to this schedule. A remote can also contain snapshots of other schedules, which
 * have a different series ID. Snapshots in the PVC always count, and so do all snapshots if no series ID is known.
 */
bool places_is_own(const struct places *places, const struct stored_snapshot *item);

/* Prints the table of snapshots. Defined in list.c. */
void places_print(const struct cmd_context *context, const struct stored_list *list, bool is_wide);

/*
 * Returns true if the platform, such as OpenShift, assigns the user IDs of pods in the cluster's namespace. Returns
 * false if the namespace cannot be read.
 */
bool places_assigns_ids(const struct consul_cluster *cluster);

/*
 * Returns "snapshot COMMAND" followed by the options in `from`, such as --from and --remote-secret, for use with
 * printed_command. The caller frees the result.
 */
char *places_command(const char *command, const struct snapshot_remote *from) __attribute__((warn_unused_result));

#endif
