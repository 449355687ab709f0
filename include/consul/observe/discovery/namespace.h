/*
 * consul/observe/discovery/namespace.h - finds the Consul servers in a namespace that has no StatefulSet with the
 * requested name.
 *
 * The servers can be in another StatefulSet (consul/observe/discovery/statefulset.h), or in a Deployment or DaemonSet
 * (consul/observe/discovery/workload.h). The search blocks for one round trip to the API server, and for a second round
 * trip if it needs ConfigMaps.
 */
#ifndef CONSUL_OBSERVE_DISCOVERY_NAMESPACE_H
#define CONSUL_OBSERVE_DISCOVERY_NAMESPACE_H

#include <cjson/cJSON.h>

#include "consul/observe/discovery/configmaps.h"
#include "consul/observe/discovery/workload.h"
#include "consul/observe/store.h"
#include "util/err.h"

struct discover_input {
	const char *namespace_name;
	const char *wanted;       /* The requested name. The namespace has no StatefulSet with this name. */
	bool is_explicit;         /* True if the user specified that name. */
	bool any_workload;        /* Also accept a Deployment, a DaemonSet, or several StatefulSets. */
	const cJSON *pods;        /* The namespace's PodList, or NULL if listing the pods failed. */
	struct config_maps *maps; /* The search adds the ConfigMaps that it reads here. */
};

/*
 * Finds the workload that runs the servers and stores it in ret. ret must be empty, and the caller releases it. If
 * there is no such workload, fails with ERR_NOT_FOUND and describes the workloads that exist instead. Also fails if
 * any_workload is false and the servers are not in a single StatefulSet.
 */
int discover_in_namespace(struct store *store, const struct discover_input *input, struct workload *ret,
			  struct err *err) __attribute__((warn_unused_result));

#endif
