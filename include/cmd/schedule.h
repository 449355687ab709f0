/* cmd/schedule.h - manages the snapshot schedule, for `snapshot schedule` and for `deploy`. */
#ifndef CMD_SCHEDULE_H
#define CMD_SCHEDULE_H

#include <stdbool.h>

#include "cmd/cmd.h"
#include "tasks/backup/schedule/schedule.h"

/* This is the section of the values file that holds the schedule's options. */
#define SCHEDULE_KEY "snapshotSchedule"

struct schedule_options {
	struct schedule_request request;
	bool skips_try;
	bool now;
	bool has_settings; /* Whether the command line has an option that changes the schedule. */
	bool show;
	bool remove;
	bool release;
	bool yes;
	enum cmd_dry_run dry_run;
	bool overwrites; /* Whether to overwrite fields that others have edited. */
	bool starts_first_job; /* Whether to start a job, without waiting for it, if the PVC is created. */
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

/*
 * Uses temporary pods created from `template` to test whether a snapshot job can access the remote storage and the
 * Consul servers. A failed test is an error, with one exception: if the user does not have permission to run the test
 * of the servers, the function only prints a warning.
 */
int schedule_try(const struct cmd_context *context, struct consul_cluster *cluster, const cJSON *template, struct err *err)
	__attribute__((warn_unused_result));

/* Prints those lines of a snapshot script's output that start with "warning: ". */
void schedule_print_warnings(const struct cmd_context *context, const char *output);

/* Starts a job of the existing schedule, and waits until the job has ended. After a timeout or Ctrl-C, the job continues. */
int schedule_run_job(const struct cmd_context *context, struct consul_cluster *cluster, struct err *err)
	__attribute__((warn_unused_result));

/* Waits up to two minutes until no job of the schedule is running. Fails only when interrupted. */
int schedule_await_first_job(const struct cmd_context *context, struct consul_cluster *cluster, struct err *err)
	__attribute__((warn_unused_result));

/* Starts a job of the schedule without waiting for it. If that fails, prints a warning. Fails only when interrupted. */
int schedule_start_first_job(const struct cmd_context *context, const struct consul_cluster *cluster, struct err *err)
	__attribute__((warn_unused_result));

/* Prints that the schedule has not saved a snapshot yet, and the command that starts a job now. */
void schedule_notify_no_backup(const struct cmd_context *context, const struct consul_cluster *cluster);

/* ------------------------------------------------------------ schedule_present.c: no server needs to run */

/*
 * Reads the schedule, like schedule_read_last. If there is none and the user did not specify the cluster's name,
 * discovers which cluster the namespace contains, and reads the schedule of that cluster.
 */
int schedule_find(const struct cmd_context *context, struct consul_cluster *cluster, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Warns if the schedule is suspended, was removed by `uninstall`, or runs the scripts of an earlier release. Prints nothing if
 * the schedule cannot be read.
 */
void schedule_warn_if_off(const struct cmd_context *context, const struct consul_cluster *cluster);

/*
 * Deletes the object NAME-snapshot if the plugin created it, and reports the deletion. `shown` is the object's kind as
 * kubectl prints it. If is_real is false, this is a dry run.
 */
int schedule_delete_object(const struct cmd_context *context, const struct consul_cluster *cluster, enum kube_resource resource,
			   const char *shown, bool is_real, struct err *err) __attribute__((warn_unused_result));

/*
 * Removes MANIFEST_ANNOTATION_AWAITS_SCHEDULE if the StatefulSet `set` has it, so that no later deploy creates the
 * default schedule. `set` may be NULL.
 */
int schedule_stop_awaiting(const struct consul_cluster *cluster, const cJSON *set, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

int schedule_show(const struct cmd_context *context, struct consul_cluster *cluster, struct err *err)
	__attribute__((warn_unused_result));
int schedule_remove(const struct cmd_context *context, struct consul_cluster *cluster, const struct schedule_options *options,
		    struct err *err) __attribute__((warn_unused_result));
int schedule_release(const struct cmd_context *context, const struct schedule_options *options, struct err *err)
	__attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------------------ all */

/* Runs the operation that the options select. Creating a schedule requires a server that responds. */
int schedule_run(const struct cmd_context *context, const struct schedule_options *options, struct err *err)
	__attribute__((warn_unused_result));

#endif
