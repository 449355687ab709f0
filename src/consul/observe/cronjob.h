/*
 * cronjob.h - what the CronJob for snapshots says (consul/manifest/cronjob.h). Pure.
 */
#ifndef CONSUL_OBSERVE_CRONJOB_H
#define CONSUL_OBSERVE_CRONJOB_H

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"

/* Finds that of this cluster in a CronJobList (NULL: there is none). */
void cronjob_read(const cJSON *list, const char *set_name, struct schedule_state *ret_schedule);

#endif
