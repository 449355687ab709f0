/*
 * tasks/deploy/read/last_run.h - records on the StatefulSet which values the last run has replaced. Pure.
 *
 * The "run values" of a StatefulSet are a JSON object with everything that a rollback restores: the members image, tls,
 * aclDefaultPolicy, mesh, metrics, licenseSecret, config (Consul's settings) and values (the stored values).
 *
 * MANIFEST_ANNOTATION_PREVIOUS holds the run values from before the last run that changed them. It also holds a
 * checksum of the run values that were applied with it, which reveals a later change by another tool.
 * MANIFEST_ANNOTATION_UNFINISHED exists until the run's last rollout has ended. The annotations are applied together
 * with the change that they describe, so an interruption cannot separate them from it.
 *
 * The caller frees all returned JSON.
 */
#ifndef TASKS_DEPLOY_READ_LAST_RUN_H
#define TASKS_DEPLOY_READ_LAST_RUN_H

#include "consul/definition/existing.h"
#include "consul/model/unfinished.h"

/*
 * Returns the run values of a StatefulSet. `config` is used if the pod template contains no Consul configuration, as in
 * the plugin's first release. Returns NULL if an annotation is damaged.
 */
cJSON *run_values_of(const cJSON *set, const cJSON *config) __attribute__((warn_unused_result));

/* Changes the request so that it asks for these run values. The request borrows from them. */
void run_values_request(const cJSON *values, struct deploy_request *request);

/* Returns the run values from before the last run, or NULL if they were not recorded or the record is outdated. */
cJSON *last_run_previous(const struct deploy_existing *existing) __attribute__((warn_unused_result));

/* Returns the goal of an unfinished rollback as run values, or NULL if no rollback is unfinished. */
cJSON *last_run_rollback_goal(const struct deploy_existing *existing) __attribute__((warn_unused_result));

bool last_run_is_unfinished(const cJSON *set);

/* Returns whether a run stopped during a rollout, or is still in one. */
bool last_run_has_failed(const cJSON *set);

/* Returns whether the pods had this ControllerRevision when they had the values of last_run_previous. */
bool last_run_began_at(const struct deploy_existing *existing, const char *revision);

/* Returns the checksum of the StatefulSet's run values, by which the journal identifies the run that applied them. */
int64_t last_run_checksum(const cJSON *set);

/* Returns whether the StatefulSet `final` has other run values than the existing one. */
bool last_run_changes_values(const struct deploy_existing *existing, const cJSON *final);

/* Copies both annotations from one StatefulSet to another. Returns whether that has changed `to`. */
bool last_run_copy(const cJSON *from, cJSON *to);

/*
 * Records the previous values in `set`, which a stage applies on the way to the StatefulSet `final`. A run that resumes
 * or repairs an unfinished run keeps the values from before that run. Returns whether the run changes the run values or
 * follows an unfinished run. Otherwise, `set` is not modified.
 */
bool last_run_record(const struct deploy_existing *existing, const cJSON *final, cJSON *set);

/* These functions add and remove the mark of an unfinished run whose goal is the StatefulSet `final`. */
void last_run_begin(const cJSON *final, bool is_rollback, cJSON *set);
void last_run_finish(cJSON *set);

/* Adds to the mark of an unfinished run that the run will pause (consul/model/unfinished.h). */
void last_run_plan_pause(cJSON *set);

#endif
