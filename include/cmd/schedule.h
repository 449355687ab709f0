/* cmd/schedule.h - the schedule for snapshots: the core of `snapshot schedule`, and a part of `deploy`. */
#ifndef CMD_SCHEDULE_H
#define CMD_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "cmd/cmd.h"
#include "consul/backup/schedule.h"

/* The key of the values file that has those of these options. */
#define SCHEDULE_KEY "snapshotSchedule"

struct schedule_options {
	struct schedule_request request;
	bool skips_try;
	bool show;
	bool remove;
	enum cmd_dry_run dry_run;
	bool overwrites; /* what others have edited */
};

extern const struct option schedule_option_table[];

/* The rows for a struct snapshot_remote, but that of its path. */
#define SCHEDULE_REMOTE_OPTIONS(type_, member_)                                                                        \
	OPTION(type_, member_.secret, OPTION_STRING, "remote-secret", .key = "remoteSecret", .value_name = "NAME",     \
	       .help = "Secret with rclone's settings: the key rclone.conf, or variables. Its keys are also files "    \
		       "in /remote."),                                                                                 \
	OPTION(type_, member_.account, OPTION_STRING, "service-account", .key = "serviceAccount", .value_name = "NAME",\
	       .help = "ServiceAccount of the pods, such as one with a cloud's workload identity."),                   \
	OPTION(type_, member_.image, OPTION_STRING, "rclone-image", .key = "rcloneImage", .value_name = "IMAGE",       \
	       .help = "Image with rclone and sh. " RCLONE_IMAGE " unless given.")

/* ERR_USAGE: the value of that option is no remote of rclone, or has a secret in it. NULL and "" are fine. Pure. */
int schedule_check_remote(const char *path, const char *option, struct err *err) __attribute__((warn_unused_result));

/* ERR_USAGE. Pure. */
int schedule_check_options(const struct schedule_options *options, struct err *err) __attribute__((warn_unused_result));

/* Tries the remote and the servers from pods like the template's. Without a remote, missing rights are only a warning. */
int schedule_try(const struct cmd_context *context, struct consul_cluster *cluster, const cJSON *template, struct err *err)
	__attribute__((warn_unused_result));

/* Does what options say. Needs a server that answers. */
int schedule_run(const struct cmd_context *context, const struct schedule_options *options, struct err *err)
	__attribute__((warn_unused_result));

#endif
