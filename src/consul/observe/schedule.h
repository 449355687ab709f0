/* schedule.h - reads the snapshot CronJob of a cluster, its jobs, and the objects that they need. */
#ifndef CONSUL_OBSERVE_SCHEDULE_H
#define CONSUL_OBSERVE_SCHEDULE_H

#include "consul/model/cluster_state.h"
#include "consul/observe/store.h"

/* The caller sets the first three members, and must not move the struct afterward. */
struct schedule_run {
	struct store *store;
	struct cluster_state *state;
	bool wants_needs; /* Whether to check that the objects in the jobs' pod template exist. */

	struct store_entry *cron_jobs;
	/* The ConfigMaps with the copies of removed CronJobs. The same request returns the lists of machines. */
	struct store_entry *records;
	struct store_entry *jobs, *pods; /* NULL if the namespace has no snapshot CronJob. */
	struct store_entry *events;      /* NULL unless a job is waiting to start. */
};

/* Requests the CronJobs and the ConfigMaps, for which the cluster's name need not be known. */
void schedule_run_request(struct schedule_run *run);

/* Requests the other objects as soon as the CronJobs are known. Call it after state->set has been read. */
void schedule_run_follow(struct schedule_run *run);

/* Fills state->schedule, or records gaps. Call it after the requests have ended. */
void schedule_run_take(const struct schedule_run *run);

#endif
