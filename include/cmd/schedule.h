/* cmd/schedule.h - the schedule for snapshots: the core of `snapshot schedule`, and a part of `deploy`. */
#ifndef CMD_SCHEDULE_H
#define CMD_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "cmd/cmd.h"
#include "consul/manifest/cronjob.h"
#include "consul/observe/cluster.h"
#include "kube/apply/apply.h"

/* The key of the values file that has those of these options. */
#define SCHEDULE_KEY "snapshotSchedule"

struct schedule_options {
	const char *cron;
	int64_t keep;
	const char *storage_size;
	const char *storage_class;
	bool show;
	bool remove;
	enum cmd_dry_run dry_run;
	bool is_of_file; /* it is repeated by each deploy */
	bool overwrites; /* what others have edited */
};

extern const struct option schedule_option_table[];

/* ERR_USAGE. Pure. */
int schedule_check_options(const struct schedule_options *options, struct err *err) __attribute__((warn_unused_result));

/* The present schedule by the keys of the options; owned. NULL: there is none, or the cluster has no client. */
int schedule_read(const struct consul_cluster *cluster, int64_t deadline_ms, cJSON **ret_keys, struct err *err)
	__attribute__((warn_unused_result));

/*
 * The objects, located and read. What options do not say stays as it is in present, the result of schedule_read. servers has
 * set, image, https and acls.
 */
int schedule_plan(const struct consul_cluster *cluster, const struct schedule_options *options, const cJSON *present,
		  struct schedule_settings servers, int64_t deadline_ms, struct apply_list *ret_objects, struct err *err)
	__attribute__((warn_unused_result));

/* Does what options say. Needs a server that answers. */
int schedule_run(const struct cmd_context *context, const struct schedule_options *options, struct err *err)
	__attribute__((warn_unused_result));

#endif
