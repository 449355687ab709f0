/* tasks/deploy/stages/restore_template.h - makes a pod template match an earlier ControllerRevision exactly. */
#ifndef TASKS_DEPLOY_STAGES_RESTORE_TEMPLATE_H
#define TASKS_DEPLOY_STAGES_RESTORE_TEMPLATE_H

#include "kube/apply/apply.h"

/*
 * After a rollback has applied the StatefulSet, removes the fields that other tools have added to its template, and
 * updates set->result. Fails with ERR_CONFLICT if the StatefulSet has changed since the apply. Blocks.
 */
int deploy_restore_template(struct kube_client *client, struct apply_object *set, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
