/*
 * This module disables Consul Enterprise's upgrade migration during a rollout. With migration enabled, servers of a
 * newer version do not become voters until there are as many new servers as old servers. That never happens if servers
 * are replaced one at a time. An annotation on the StatefulSet records that migration must be enabled again, even if
 * the run is interrupted.
 */
#ifndef TASKS_DEPLOY_STAGES_MIGRATION_H
#define TASKS_DEPLOY_STAGES_MIGRATION_H

#include "tasks/deploy/run/run.h"

/*
 * Adds an annotation to `set` before it is applied. The annotation records that upgrade migration must be enabled again
 * after the rollout. It is added only if migration is enabled, or was enabled before an interrupted run. `state` is a
 * current observation of the servers.
 */
int deploy_mark_migration(const struct deploy_run *run, struct cluster_state *state, struct apply_object *set,
			  struct err *err) __attribute__((warn_unused_result));

/*
 * Enables or disables upgrade migration if `set` has the annotation from deploy_mark_migration. This function blocks.
 */
int deploy_switch_migration(struct deploy_run *run, const struct apply_object *set, bool on, struct err *err)
	__attribute__((warn_unused_result));

#endif
