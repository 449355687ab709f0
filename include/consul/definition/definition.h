/*
 * consul/definition/definition.h - derives a cluster's settings from its objects, and fills in the settings that a
 * request omits. Pure.
 */
#ifndef CONSUL_DEFINITION_DEFINITION_H
#define CONSUL_DEFINITION_DEFINITION_H

#include "consul/definition/existing.h"
#include "consul/model/unfinished.h"
#include "consul/manifest/manifest.h"

/*
 * Returns the settings of a StatefulSet whose servers have this Consul configuration. is_annotated tells whether the
 * configuration comes from the pod template. The result borrows from the arguments, and is empty if set is NULL.
 */
struct cluster_settings deploy_settings_of(const cJSON *set, const cJSON *config, bool is_annotated);

/*
 * Returns the value of every setting that has a command-line option. Each value comes from the request, or else from
 * the existing cluster, or else from the defaults. The result borrows from both arguments.
 */
struct cluster_settings deploy_definition(const struct deploy_request *request, const struct deploy_existing *existing);

/*
 * Returns the settings for rendering the objects, with the options from the request applied. The result has the stored
 * values and, if the cluster exists, its current number of servers. It borrows from both arguments.
 */
struct manifest_settings deploy_resolve(const struct deploy_request *request, const struct deploy_existing *existing);

/*
 * Applies to a cluster whose StatefulSet was deleted. Returns whether deploy must first recreate the StatefulSet with
 * its earlier settings, and make the requested changes only afterward.
 */
bool deploy_starts_unchanged(const struct deploy_request *request, const struct deploy_existing *existing);

/*
 * Returns the settings that are in effect, even if an interrupted deploy has another goal. Rendering these settings
 * reproduces the objects as deploy last wrote them. The result borrows from both arguments.
 */
struct manifest_settings deploy_present_settings(struct command_target target, const struct deploy_existing *existing);

/* Returns a new array of the objects. The StatefulSet keeps the immutable fields of the existing StatefulSet. */
cJSON *deploy_render_without_secrets(const struct manifest_settings *settings, const struct deploy_existing *existing)
	__attribute__((warn_unused_result));

/* Returns the objects that a deploy without options would render, without Secrets. The caller frees the array. */
cJSON *deploy_render_present(const struct deploy_request *request, const struct deploy_existing *existing)
	__attribute__((warn_unused_result));

/* Describes the request for unfinished_decide. The members that depend on the rendered objects are false. */
struct change_request deploy_change_request(const struct deploy_request *request);

/* Returns what the request may do with the cluster's unfinished deploy. */
enum unfinished_answer deploy_decide_unfinished(const struct deploy_request *request, const struct deploy_existing *existing);

#endif
