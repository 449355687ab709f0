/* consul/backup/schedule.h - reads a cluster's schedule for snapshots, and plans the objects of a changed one. */
#ifndef CONSUL_BACKUP_SCHEDULE_H
#define CONSUL_BACKUP_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/manifest/cronjob.h"
#include "consul/observe/cluster.h"
#include "kube/apply/apply.h"
#include "kube/rest/resource.h"

/* What the user asks for. Borrowed; NULL and 0: not given. */
struct schedule_request {
	const char *cron;
	int64_t keep;
	const char *storage_size;
	const char *storage_class;
	struct snapshot_remote to;
	bool verifies, says_verifies; /* the second: the first was given */
	bool is_of_file; /* it is repeated by each deploy */
};

/* Of the object whose name is the cluster's with this suffix. New string. */
char *schedule_object_path(const struct consul_cluster *cluster, enum kube_resource resource, const char *suffix)
	__attribute__((warn_unused_result));

/* *ret_json is NULL if there is no such object. */
int schedule_read_object(const struct consul_cluster *cluster, const char *path, int64_t deadline_ms, cJSON **ret_json,
			 struct err *err) __attribute__((warn_unused_result));

/* *ret_json is NULL if there is none, or only one of that name that the user has written. */
int schedule_read_cron_job(const struct consul_cluster *cluster, int64_t deadline_ms, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/* The present schedule by the keys of the options; owned. NULL: there is none, or the cluster has no client. */
int schedule_read(const struct consul_cluster *cluster, int64_t deadline_ms, cJSON **ret_keys, struct err *err)
	__attribute__((warn_unused_result));

/*
 * The objects, located and read. What the request does not say stays as it is.
 * servers has set, image, acls, and the way to them.
 */
int schedule_plan(const struct consul_cluster *cluster, const struct schedule_request *request,
		  struct schedule_settings servers, int64_t deadline_ms, struct apply_list *ret_objects, struct err *err)
	__attribute__((warn_unused_result));

#endif
