/*
 * consul/discovery/statefulset.h - finds the StatefulSet with the Consul servers, by what its pods run, or by the labels of
 * the Helm charts and of the old examples. Pure.
 */
#ifndef CONSUL_DISCOVERY_STATEFULSET_H
#define CONSUL_DISCOVERY_STATEFULSET_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "kube/config/printed_command.h"
#include "kube/objects/objects.h"
#include "util/err.h"

/* Whether the pods of this StatefulSet are Consul servers. config_maps: as in struct agent_source; NULL: none. */
bool discover_runs_servers(const struct kube_statefulset *set, const cJSON *config_maps);

/* Whether its labels say so. */
bool discover_is_labelled(const struct kube_statefulset *set);

/* Adds the names of the ConfigMaps that may have more configuration for the StatefulSets in list. */
int discover_missing(const cJSON *list, struct strv *ret_names, struct err *err) __attribute__((warn_unused_result));

/*
 * For a namespace without the StatefulSet of where: gives the name of the only one in list (a StatefulSetList) that runs
 * servers, or may do so; a new string. If there is none, or several, fails with ERR_NOT_FOUND, and says what there is and what
 * to do. If the user chose the name (is_explicit), it never gives another one.
 */
int discover_other(const cJSON *list, const cJSON *config_maps, struct command_target target, bool is_explicit,
		   char **ret_name, struct err *err) __attribute__((warn_unused_result));

#endif
