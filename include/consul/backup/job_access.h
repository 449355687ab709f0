/*
 * consul/backup/job_access.h - how the jobs of a schedule reach servers that `deploy` did not make. Pure.
 *
 * The jobs mount the servers' own Secrets or ConfigMaps, only the keys that they need, so they follow a renewed certificate.
 */
#ifndef CONSUL_BACKUP_JOB_ACCESS_H
#define CONSUL_BACKUP_JOB_ACCESS_H

#include "consul/model/cluster_state.h"

/* For struct schedule_settings. Owned. */
struct job_access {
	cJSON *environment;
	cJSON *files;         /* NULL: none */
	bool lacks_authority; /* it is in no Secret or ConfigMap: the caller adds a copy with job_access_add_authority */
};

/* state has OBSERVE_CLIENTS, server has told its settings, and set is their workload. ERR_REFUSED: there is no way. */
int job_access_find(const struct cluster_state *state, const struct server *server, const cJSON *set, struct job_access *ret,
		    struct err *err) __attribute__((warn_unused_result));

void job_access_add_authority(struct job_access *access, const char *pem);
void job_access_release(struct job_access *access);

#endif
