/*
 * consul/manifest/cronjob.h - renders the Kubernetes objects that save scheduled snapshots of the cluster NAME. Pure.
 *
 *   Secret                 NAME-snapshot    with ACLs: a token that can read snapshots, which requires acl = "write"
 *   PersistentVolumeClaim  NAME-snapshots   the newest snapshots (consul/model/journal/stored.h); optional with remote storage
 *   CronJob                NAME-snapshot    see schedule_cron_job_name and consul/manifest/snapshot_pod.h
 *   ConfigMap              NAME-series      for a schedule from Git with remote storage: see SERIES_SUFFIX
 *   ConfigMap              NAME-snapshot    after `uninstall`: a copy of the CronJob (tasks/backup/schedule/schedule.h)
 *
 * CronJobs are available in batch/v1 since Kubernetes 1.21.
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

/* Returns the objects as a JSON array. The array can contain a token, so free it with json_free_secret. */
cJSON *schedule_render(const struct schedule_settings *settings) __attribute__((warn_unused_result));

#endif
