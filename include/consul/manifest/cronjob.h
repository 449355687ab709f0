/*
 * consul/manifest/cronjob.h - the Kubernetes objects that save snapshots on a schedule, for a cluster NAME that deploy made.
 * Pure.
 *
 *   Secret                 NAME-snapshot    token: may read snapshots, which Consul allows only with acl = "write"  (ACLs)
 *   PersistentVolumeClaim  NAME-snapshots   NAME-TIME.snap, the newest ones
 *   CronJob                NAME-snapshot    `consul snapshot save`, with the image of the servers, by the Service NAME-client
 *
 * The pods run as the servers do, with their ServiceAccount, security contexts and pull secrets: what admits the servers admits
 * them. They have the component "snapshot", so that no Service and no PodDisruptionBudget of the servers selects them.
 * CronJobs are in batch/v1 from Kubernetes 1.21 on.
 */
#ifndef CONSUL_MANIFEST_CRONJOB_H
#define CONSUL_MANIFEST_CRONJOB_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#define SCHEDULE_CRON         "0 3 * * *"
#define SCHEDULE_KEEP         7
#define SCHEDULE_KEEP_MAX     1000
#define SCHEDULE_STORAGE_SIZE "5Gi"

/* The value of the label app.kubernetes.io/component. */
#define SCHEDULE_COMPONENT "snapshot"

/* Of the jobs and of schedule_reader. */
#define SCHEDULE_CONTAINER "snapshot"

/* All pointers are borrowed. */
struct schedule_settings {
	const char *namespace_name;
	const char *name; /* of the cluster */
	const cJSON *set; /* its StatefulSet */
	const char *image;
	const char *cron;
	int64_t keep;              /* how many snapshots */
	const char *storage_size;  /* a quantity */
	const char *storage_class; /* NULL: the cluster's default */
	bool https;                /* the servers have HTTPS; NAME-tls has their authority */
	bool acls;
	const char *token; /* secret: for a new Secret; NULL: the Secret exists */
};

/* The objects, a JSON array; wiped by json_free_secret. */
cJSON *schedule_render(const struct schedule_settings *settings) __attribute__((warn_unused_result));

/* Where the pods have the snapshots. */
#define SCHEDULE_DIRECTORY "/snapshots"

/*
 * A pod that only mounts the claim, for a while, so that snapshots can be copied from it; made from a live CronJob. Its
 * SCHEDULE_CONTAINER has SCHEDULE_DIRECTORY. It needs neither Consul nor a Secret.
 */
cJSON *schedule_reader(const cJSON *cron_job) __attribute__((warn_unused_result));

/* How many snapshots a live CronJob keeps; 0: it does not say. */
int64_t schedule_keep_of(const cJSON *cron_job);

#endif
