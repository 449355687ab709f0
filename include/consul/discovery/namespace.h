/*
 * consul/discovery/namespace.h - finds the Consul servers of a namespace that has no StatefulSet of the wanted name.
 *
 * They can be in another StatefulSet (consul/discovery/statefulset.h), in a Deployment, in a DaemonSet, or in several
 * StatefulSets that are one cluster. Their pods show it, which all users of this tool may list. The workload_ functions are pure.
 */
#ifndef CONSUL_DISCOVERY_NAMESPACE_H
#define CONSUL_DISCOVERY_NAMESPACE_H

#include <cjson/cJSON.h>

#include "kube/objects/objects.h"
#include "kube/rest/client.h"
#include "util/err.h"
#include "util/str.h"

/* Most ConfigMaps that are read: one cluster does not have more. */
#define CONFIG_MAPS_MAX 32

/*
 * ConfigMaps with the configuration of agents, read when they are needed. RBAC: get on configmaps. One that cannot be read is
 * left out, and not requested again.
 */
struct config_maps {
	cJSON *list;       /* an array; NULL: none was read */
	struct strv asked; /* their names, and those of ConfigMaps that could not be read */
};

#define CONFIG_MAPS_INIT { 0 }
void config_maps_release(struct config_maps *maps);

/*
 * Reads those that were not requested before, all at the same time. Blocks, at the latest until deadline_ms; fails only when
 * interrupted.
 */
int config_maps_read(struct kube_client *client, const char *namespace_name, const struct strv *names,
                     int64_t deadline_ms, struct config_maps *maps, struct err *err)
    __attribute__((warn_unused_result));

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

struct discover_input {
	const char *namespace_name;
	const char *wanted;       /* the name that no StatefulSet has */
	bool is_explicit;         /* the user has given that name */
	bool any_workload;        /* also servers that only health can work with */
	int64_t deadline_ms;
	const cJSON *pods;        /* a PodList of the namespace; NULL: they could not be listed */
	struct config_maps *maps; /* the ConfigMaps that were read are added */
};

/*
 * Fills an empty ret, which the caller releases. ERR_NOT_FOUND says what there is instead. It also fails if only health can
 * work with the servers, and any_workload is false. Blocks for one round trip to the API server, and for a second one if it
 * needs ConfigMaps.
 */
int discover_in_namespace(struct kube_client *client, const struct discover_input *input, struct workload *ret,
			  struct err *err) __attribute__((warn_unused_result));

#endif
