/* objects.h - applies the objects, and replaces the servers if their pod template changes. */
#ifndef TASKS_DEPLOY_STAGES_OBJECTS_H
#define TASKS_DEPLOY_STAGES_OBJECTS_H

#include "tasks/deploy/run/run.h"

/* Performs STAGE_OBJECTS or STAGE_RECREATE. */
int deploy_apply_objects(struct deploy_run *run, const struct deploy_round *round, struct deploy_stage *stage,
			 struct err *err) __attribute__((warn_unused_result));

/* Sets MANIFEST_ANNOTATION_PAUSED on the StatefulSet, or removes it if value is NULL. */
int deploy_mark_pause(const struct deploy_run *run, const char *value, struct err *err)
	__attribute__((warn_unused_result));

#endif
