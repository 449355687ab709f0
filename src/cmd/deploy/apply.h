/* Sends objects to the API server, and prints what became of them. */
#ifndef CMD_DEPLOY_APPLY_H
#define CMD_DEPLOY_APPLY_H

#include "run.h"

struct apply_options deploy_apply_options(const struct deploy_run *run, const struct deploy_objects *objects, enum apply_mode mode);

/* Sets object->result and object->change: by the API server's dry run, or by a prediction if the user may only read. */
int deploy_test_object(struct deploy_run *run, const struct deploy_objects *objects, struct apply_object *object,
		       struct err *err) __attribute__((warn_unused_result));

/* Applies the objects, or tests them for --dry-run. Prints each object, except with -o. deploy_record must follow a real apply. */
int deploy_apply(struct deploy_run *run, struct deploy_objects *objects, struct err *err) __attribute__((warn_unused_result));

/* Writes the records of run->sets (consul/deploy/record_configmap.h). A failure is only a warning, unless is_required. */
int deploy_record(struct deploy_run *run, bool is_required, struct err *err) __attribute__((warn_unused_result));

/* Writes the license of --license-file into its Secret, if that exists. */
int deploy_renew_license(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

/* Stores the applied StatefulSet in run->sent_set, unless it is new. */
void deploy_remember_set(struct deploy_run *run, const struct deploy_objects *objects);

/* Fails with ERR_CAUSE_REVERTED if the StatefulSet no longer matches run->sent_set. The caller owns *ret_live; it may be NULL. */
int deploy_check_not_reverted(const struct deploy_run *run, cJSON **ret_live, struct err *err) __attribute__((warn_unused_result));

#endif
