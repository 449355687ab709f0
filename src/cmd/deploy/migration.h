/*
 * Consul Enterprise's upgrade migration gives servers of a newer version no vote until there are as many as of the older
 * version, which never happens if servers are replaced one at a time. So migration is disabled during a rollout. An annotation
 * of the StatefulSet records that it must be enabled again, also after an interrupted run.
 */
#ifndef CMD_DEPLOY_MIGRATION_H
#define CMD_DEPLOY_MIGRATION_H

#include "run.h"

/* Adds the annotation to set before it is applied, if migration is enabled or was enabled before an interrupted run. */
int deploy_mark_migration(struct deploy_run *run, struct apply_object *set, struct err *err) __attribute__((warn_unused_result));

/* Enables or disables migration if set has the annotation. Blocks. */
int deploy_switch_migration(struct deploy_run *run, const struct apply_object *set, bool on, struct err *err)
	__attribute__((warn_unused_result));

#endif
