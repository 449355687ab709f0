/*
 * consul/manifest/cronjob.h - the Kubernetes objects that save snapshots of a cluster NAME on a schedule. Pure.
 *
 *   Secret                 NAME-snapshot    token: may read snapshots, which Consul allows only with acl = "write"  (ACLs)
 *   PersistentVolumeClaim  NAME-snapshots   the newest ones (consul/backup/stored.h); optional with a remote
 *   CronJob                NAME-snapshot    its pods: consul/manifest/snapshot_pod.h
 *   ConfigMap              NAME-snapshot    after `uninstall`: the CronJob as it was (consul/backup/schedule.h)
 *
 * CronJobs are in batch/v1 from Kubernetes 1.21 on.
 */
#ifndef CONSUL_MANIFEST_CRONJOB_H
#define CONSUL_MANIFEST_CRONJOB_H

#include "consul/manifest/snapshot_pod.h"
#include "consul/model/labels.h"

#define SCHEDULE_CRON         "0 3 * * *"
#define SCHEDULE_KEEP         7
#define SCHEDULE_KEEP_MAX     1000
#define SCHEDULE_MAX_HOLDS    4
#define SCHEDULE_STORAGE_SIZE "5Gi"

/* The objects, a JSON array; wiped by json_free_secret. */
cJSON *schedule_render(const struct schedule_settings *settings) __attribute__((warn_unused_result));

#endif
