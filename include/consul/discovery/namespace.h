/*
 * consul/discovery/namespace.h - finds the Consul servers of a namespace that has no StatefulSet of the wanted name.
 *
 * In another StatefulSet (consul/discovery/statefulset.h), or in a Deployment or DaemonSet (consul/discovery/workload.h).
 * Blocks for one round trip to the API server, and for a second one if it needs ConfigMaps.
 */
#ifndef CONSUL_DISCOVERY_NAMESPACE_H
#define CONSUL_DISCOVERY_NAMESPACE_H

#include <cjson/cJSON.h>

#include "consul/discovery/configmaps.h"
#include "consul/discovery/workload.h"
#include "kube/rest/client.h"
#include "util/err.h"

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
 * work with the servers, and any_workload is false.
 */
int discover_in_namespace(struct kube_client *client, const struct discover_input *input, struct workload *ret,
			  struct err *err) __attribute__((warn_unused_result));

#endif
