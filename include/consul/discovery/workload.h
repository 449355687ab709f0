/*
 * consul/discovery/workload.h - finds the Consul servers of a namespace if they are not in a single StatefulSet. Pure.
 *
 * They can be in a Deployment, in a DaemonSet, or in several StatefulSets that are one cluster. Their pods show it, which all
 * users of this tool may list.
 */
#ifndef CONSUL_DISCOVERY_WORKLOAD_H
#define CONSUL_DISCOVERY_WORKLOAD_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "kube/config/printed_command.h"
#include "kube/objects/objects.h"
#include "util/err.h"
#include "util/str.h"

struct workload {
	enum kube_workload kind;
	char *name;           /* NULL: there is none */
	size_t sets;          /* how many StatefulSets seem to be one cluster; 0: it is the only workload */
	struct err otherwise; /* the error if their servers do not confirm that */
};

#define WORKLOAD_INIT { 0 }
void workload_release(struct workload *workload);

struct workload_input {
	const struct connection_flags *connection; /* for hints; NULL: none */
	const char *namespace_name;
	const cJSON *sets;        /* a StatefulSetList of the namespace */
	const cJSON *pods;        /* a PodList */
	const cJSON *config_maps; /* as in struct agent_source; NULL: none */
	const char *wanted;       /* the name that no StatefulSet has */
	bool is_explicit;         /* the user chose it: do not take another one */
};

/* Adds the names of the ConfigMaps that may have more configuration for the pods. */
void workload_missing(const struct workload_input *input, struct strv *ret_names);

/*
 * Fills an empty ret with the workload that runs the servers; of several StatefulSets with the same headless Service, by which
 * servers find each other, with the first. ret stays empty if only StatefulSets have pods that run servers. If several
 * workloads run servers, or another one than wanted, or one that is not supported, fails and names them.
 */
int workload_find(const struct workload_input *input, struct workload *ret, struct err *err)
    __attribute__((warn_unused_result));

/* The error for commands that change a cluster: they work with StatefulSets only. Returns -1. */
int workload_refuse(const struct workload_input *input, const struct workload *workload, struct err *err);

#endif
