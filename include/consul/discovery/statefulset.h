/*
 * consul/discovery/statefulset.h - finds the StatefulSet that runs the Consul servers. Pure.
 *
 * The StatefulSet is recognized by the command that its pods run, or by the labels that the Helm charts and older
 * example manifests use.
 */
#ifndef CONSUL_DISCOVERY_STATEFULSET_H
#define CONSUL_DISCOVERY_STATEFULSET_H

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
 * Adds to ret_names the names of the ConfigMaps that may contain further agent configuration for the StatefulSets in
 * list.
 */
int discover_missing(const cJSON *list, struct strv *ret_names, struct err *err) __attribute__((warn_unused_result));

/*
 * Finds the servers in a namespace that does not contain the StatefulSet specified by target. If exactly one
 * StatefulSet in list (a StatefulSetList) runs servers, stores its name in *ret_name, which the caller frees. If none
 * is known to run servers, the StatefulSets that might run servers are considered instead.
 *
 * If there is no such StatefulSet, or more than one, fails with ERR_NOT_FOUND. The error lists the existing
 * StatefulSets and has a hint. If the user specified the name (is_explicit), the function never selects another
 * StatefulSet.
 */
int discover_other(const cJSON *list, const cJSON *config_maps, struct command_target target, bool is_explicit,
		   char **ret_name, struct err *err) __attribute__((warn_unused_result));

#endif
