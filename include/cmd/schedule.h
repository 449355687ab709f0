/* cmd/schedule.h - the options of the snapshot schedule, which `snapshot schedule` and the values file share. */
#ifndef CMD_SCHEDULE_H
#define CMD_SCHEDULE_H

#include <stdbool.h>

#include "cmd/cmd.h"
#include "tasks/backup/schedule/schedule.h"

struct schedule_options {
	struct schedule_request request;
	bool skips_try;
	bool now;
	bool show;
	bool remove;
	bool release;
	bool yes;
	enum cmd_dry_run dry_run;
};

extern const struct option schedule_option_table[];

/* Defines the options that set the members of a struct snapshot_remote. The option for the path is not included. */
#define SCHEDULE_REMOTE_OPTIONS(type_, member_)                                                                        \
	OPTION(type_, member_.secret, OPTION_STRING, "remote-secret", .key = "remoteSecret", .value_name = "NAME",     \
	       .help = "Secret with the rclone configuration, either in the key rclone.conf or as environment "        \
	               "variables. Each key is also mounted as a file in /remote."),                                   \
	OPTION(type_, member_.account, OPTION_STRING, "service-account", .key = "serviceAccount", .value_name = "NAME",\
	       .help = "ServiceAccount for the pods that access the snapshots, for example to use a cloud "            \
	               "provider's workload identity."),                                                               \
	OPTION(type_, member_.image, OPTION_STRING, "rclone-image", .key = "rcloneImage", .value_name = "IMAGE",       \
	       .help = "Container image that provides rclone and sh. Defaults to " RCLONE_IMAGE ".")

/*
 * Records in `request` which options the user passed. The values alone do not show this, because zero or false can be
 * either an explicit value or the value of an omitted option.
 */
void schedule_note_given(struct schedule_request *request, const struct option_words *words);

/* Validates the options without sending any requests. Fails with ERR_USAGE. */
int schedule_check_options(const struct schedule_options *options, struct err *err) __attribute__((warn_unused_result));

#endif
