/* tasks/deploy/run/apply.h - applies the objects of a deploy, and notices if another tool reverts them. */
#ifndef TASKS_DEPLOY_RUN_APPLY_H
#define TASKS_DEPLOY_RUN_APPLY_H

#include "tasks/deploy/run/run.h"

struct apply_options deploy_apply_options(const struct deploy_run *run, const struct deploy_objects *objects,
					  enum apply_mode mode);

/*
 * Sets object->result and object->change using a server-side dry run. If the run only shows a diff and the user is not
 * permitted to send the dry run, the function predicts the result locally instead, and sets run->is_predicted.
 */
int deploy_test_object(struct deploy_run *run, const struct deploy_objects *objects, struct apply_object *object,
		       struct err *err) __attribute__((warn_unused_result));

/*
 * Deletes objects->removed and applies objects->applied. With --dry-run, nothing is changed. Reports the result for
 * each object. After a real apply, the caller must call deploy_record.
 */
int deploy_apply(struct deploy_run *run, struct deploy_objects *objects, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Writes the record ConfigMap (consul/definition/record_configmap.h) for each StatefulSet in run->sets. A failure only
 * causes a warning, unless is_required is true or the run was interrupted.
 */
int deploy_record(struct deploy_run *run, bool is_required, struct err *err) __attribute__((warn_unused_result));

/* Calls deploy_record at the end of a stage, and then prints the warnings about skipped checks. */
int deploy_record_stage(struct deploy_run *run, bool is_required, struct err *err) __attribute__((warn_unused_result));

/* Writes the license from --license-file into the license Secret, if that Secret already exists. */
int deploy_renew_license(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

/* Stores a copy of the applied StatefulSet in run->sent_set. Does nothing if the apply created the StatefulSet. */
void deploy_remember_set(struct deploy_run *run, const struct deploy_objects *objects);

/*
 * Fails with ERR_CAUSE_REVERTED if the live StatefulSet no longer matches run->sent_set. Otherwise, returns the live
 * StatefulSet in *ret_live, which the caller owns. ret_live may be NULL. Does nothing if run->sent_set is NULL.
 */
int deploy_check_not_reverted(const struct deploy_run *run, cJSON **ret_live, struct err *err)
	__attribute__((warn_unused_result));

/* Sends DEPLOY_EVENT_OBJECT. */
void deploy_show_object(const struct deploy_run *run, const char *resource, enum apply_change change);

#endif
