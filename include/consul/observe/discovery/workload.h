/*
 * consul/observe/discovery/workload.h - finds the Consul servers of a namespace if they are not in a single
 * StatefulSet. Pure.
 *
 * The servers can be in a Deployment, in a DaemonSet, or in several StatefulSets that form one cluster. The search uses
 * the list of pods, because every user of the plugin has permission to list pods.
 */
#ifndef CONSUL_OBSERVE_DISCOVERY_WORKLOAD_H
#define CONSUL_OBSERVE_DISCOVERY_WORKLOAD_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "kube/config/printed_command.h"
#include "kube/objects/objects.h"
#include "util/err.h"
#include "util/str.h"

struct workload {
	enum kube_workload kind;
	char *name;           /* NULL if no workload was found. */
	size_t sets;          /* The number of StatefulSets that seem to form one cluster, or 0 for a single workload. */
	struct err otherwise; /* The error to report if the servers turn out not to be one cluster. */
};

#define WORKLOAD_INIT { 0 }
void workload_release(struct workload *workload);

struct workload_input {
	const struct connection_flags *connection; /* Used for the commands in hints. May be NULL. */
	const char *namespace_name;
	const cJSON *sets;        /* a StatefulSetList of the namespace */
	const cJSON *pods;        /* a PodList */
	const cJSON *config_maps; /* An array of the ConfigMaps that were read, or NULL. */
	const char *wanted;       /* The name that was looked up. No StatefulSet has this name. */
	bool is_explicit;         /* The user specified the name, so no other workload may be selected. */
};

/* Adds to ret_names the names of the ConfigMaps that may contain further agent configuration for the pods. */
void workload_missing(const struct workload_input *input, struct strv *ret_names);

/*
 * Finds the workload that runs the servers, and stores it in `ret`, which must be empty.
 *
 * If the user specified no name and at least one StatefulSet runs servers, Deployments and DaemonSets are ignored. If
 * several StatefulSets run servers and share one headless Service, they are assumed to be one cluster, and the first by
 * name is stored. In no other case does `ret` receive a StatefulSet.
 *
 * If the user specified a name, or if no StatefulSet runs servers, the function searches the Deployments and DaemonSets
 * that run servers. It stores the one that has the requested name. If the user specified no name and there is only one
 * such workload, it stores that workload.
 *
 * If no workload is selected, `ret` remains empty. The function then fails if there are server pods but no StatefulSet
 * runs servers. The error names the pods' workloads, their cluster or one of the pods.
 */
int workload_find(const struct workload_input *input, struct workload *ret, struct err *err)
    __attribute__((warn_unused_result));

/*
 * Adds to ret_names the names of the workloads whose pods in `pods` (a PodList) are known to run Consul servers.
 * config_maps may be NULL.
 */
void workload_list_servers(const cJSON *pods, const cJSON *config_maps, struct strv *ret_names);

/* Sets the error which explains that the current command supports only StatefulSets. Returns -1. */
int workload_refuse(const struct workload_input *input, const struct workload *workload, struct err *err);

#endif
