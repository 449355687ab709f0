/* cmd/snapshot/listing.h - lists the scheduled snapshots, for the commands that show or select one. */
#ifndef CMD_SNAPSHOT_LISTING_H
#define CMD_SNAPSHOT_LISTING_H

#include "cmd/schedule.h"
#include "tasks/backup/storage/places.h"

#define LISTING_OPTIONS(type_)                                                                                          \
	OPTION(type_, from.path, OPTION_STRING, "from", .value_name = "REMOTE",                                        \
	       .help = "Read snapshots only from this rclone remote, such as s3:bucket/folder. No snapshot "           \
	               "schedule is required."),                                                                       \
	    SCHEDULE_REMOTE_OPTIONS(type_, from)

/* Checks the options in `from`, connects to the cluster, and calls places_read. */
int listing_read(const struct cmd_context *context, const struct snapshot_remote *from, struct places *ret, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the cell for the column PLACE. */
const char *listing_place(const struct stored_snapshot *item, bool in_both);

/* Prints the table of snapshots. Defined in list.c. */
void listing_print(const struct cmd_context *context, const struct stored_list *list, bool is_wide);

/*
 * Returns "snapshot COMMAND" followed by the options in `from`, such as --from and --remote-secret, for use with
 * printed_command. The caller frees the result.
 */
char *listing_command(const char *command, const struct snapshot_remote *from) __attribute__((warn_unused_result));

#endif
