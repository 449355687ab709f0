/*
 * tasks/backup/schedule/job_access.h - determines how snapshot jobs connect to servers that `deploy` did not create.
 * This code sends no requests.
 *
 * The jobs mount the required keys directly from the servers' Secrets or ConfigMaps, so they automatically use a
 * renewed certificate.
 */
#ifndef TASKS_BACKUP_SCHEDULE_JOB_ACCESS_H
#define TASKS_BACKUP_SCHEDULE_JOB_ACCESS_H

#include "consul/model/cluster_state.h"

/* Holds the environment variables and files for struct schedule_settings. The struct owns its members. */
struct job_access {
	cJSON *environment;
	cJSON *files;         /* The files to mount, or NULL. */
	/* True if no Secret or ConfigMap contains the CA. The caller must then call job_access_add_authority. */
	bool lacks_authority;
};

/*
 * Finds the address and TLS files with which the jobs can reach the servers. `state` must have been observed with
 * OBSERVE_CLIENTS, the settings of `server` must be known, and `set` is the servers' workload. Fails with ERR_REFUSED
 * if the jobs cannot connect.
 */
int job_access_find(const struct cluster_state *state, const struct server *server, const cJSON *set, struct job_access *ret,
		    struct err *err) __attribute__((warn_unused_result));

void job_access_add_authority(struct job_access *access, const char *pem);
void job_access_release(struct job_access *access);

#endif
