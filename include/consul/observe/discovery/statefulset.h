/*
 * consul/observe/discovery/statefulset.h - finds the StatefulSet that runs the Consul servers. Pure.
 *
 * The StatefulSet is recognized by the command that its pods run, or by the labels that the Helm charts and older
 * example manifests use.
 */
#ifndef CONSUL_OBSERVE_DISCOVERY_STATEFULSET_H
#define CONSUL_OBSERVE_DISCOVERY_STATEFULSET_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "kube/config/printed_command.h"
#include "kube/objects/objects.h"
#include "util/err.h"

/*
 * Returns true if the pods of this StatefulSet are Consul servers. `config_maps` is an array of ConfigMaps, or NULL if
 * none were read.
 */
bool discover_runs_servers(const struct kube_statefulset *set, const cJSON *config_maps);

/* Returns true if the labels of the StatefulSet identify it as a set of Consul servers. */
bool discover_is_labelled(const struct kube_statefulset *set);

/*
 * Finds the ConfigMaps that must be read to determine whether the StatefulSets in `list` run Consul servers, and adds
 * their names to ret_names. These ConfigMaps may contain part of an agent's configuration.
 */
int discover_missing(const cJSON *list, struct strv *ret_names, struct err *err) __attribute__((warn_unused_result));

/*
 * Looks for another StatefulSet that runs Consul servers, when the StatefulSet that `target` names does not exist. The
 * candidates are the StatefulSets in `list` (a StatefulSetList) that are known to run servers. If there are none, the
 * candidates are those that might run servers. If there is exactly one candidate, stores its name in *ret_name, which
 * the caller frees.
 *
 * Fails with ERR_NOT_FOUND if there is no candidate or more than one. It also always fails if the user specified the
 * name (is_explicit). The error lists the existing StatefulSets and has a hint.
 */
int discover_other(const cJSON *list, const cJSON *config_maps, struct command_target target, bool is_explicit,
		   char **ret_name, struct err *err) __attribute__((warn_unused_result));

#endif
