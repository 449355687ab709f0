/*
 * cmd/snapshot/places.h - the claim and the remote of a schedule, or a remote alone: what `list` and `fetch` read. Each is
 * read through a temporary pod; no Consul server is needed.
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

/* Starts as zeros, and must not move. */
struct places {
	struct consul_cluster *cluster;
	cJSON *template;                   /* of the pods */
	struct schedule_settings settings; /* of the template; without series if the user has named a remote */
	bool has_cron_job;
	struct temporary_pod pod; /* one at a time: a quota may have no room for two */
	bool pod_reads_remote;
	struct stored_list list;
	bool is_partial; /* one of two places could not be read, and the user was told */
};

/* Lists the snapshots. The last pod stays until places_close or places_release; the latter is needed in any case. */
int places_read(const struct cmd_context *context, const struct snapshot_remote *from, struct places *ret, struct err *err)
	__attribute__((warn_unused_result));
void places_release(struct places *places);

/* Makes places->pod one that reads this place. */
int places_open(const struct cmd_context *context, struct places *places, bool is_remote, struct err *err)
	__attribute__((warn_unused_result));
void places_close(struct places *places);

/* Replaces the saved_at of a snapshot in the remote with the time in its file. This may reorder places->list. */
int places_read_remote_time(const struct cmd_context *context, struct places *places, const char *name, struct err *err)
	__attribute__((warn_unused_result));

/* False for a file of another schedule in the schedule's remote. */
bool places_is_own(const struct places *places, const struct stored_snapshot *item);

/* list.c: prints the table. */
void places_print(const struct cmd_context *context, const struct stored_list *list, bool is_wide);

/* Whether the platform chooses the user of a pod in the cluster's namespace. False if that cannot be read. */
bool places_assigns_ids(const struct consul_cluster *cluster);

/* The words of `snapshot COMMAND` for the same places, for printed_command. New string. */
char *places_command(const char *command, const struct snapshot_remote *from) __attribute__((warn_unused_result));

#endif
