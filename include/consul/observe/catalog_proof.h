/*
 * consul/observe/catalog_proof.h - checks whether the pods and nodes that are missing from Kubernetes' lists were
 * really deleted.
 *
 * Access proxies such as Teleport and Capsule silently remove objects from a list. The functions block, send at most
 * KUBE_BATCH_AT_ONCE requests at a time, and fail only when interrupted. Except for catalog_count_pods, they add
 * anything that they could not confirm to catalog->unchecked, and set index->is_filtered if they find evidence that a
 * list was filtered.
 *
 * Optional RBAC: get on the pods that the entries refer to, get on nodes, and get and list on namespaces.
 */
#ifndef CONSUL_OBSERVE_CATALOG_PROOF_H
#define CONSUL_OBSERVE_CATALOG_PROOF_H

#include "consul/observe/catalog.h"

/*
 * Sends one GET request for each distinct pod and node that an entry refers to, but that is missing from a list that
 * was read successfully. Adds the objects that exist to the index. Adds the objects that return NotFound to
 * index->gone_pods or index->gone_nodes. Sorts the index.
 */
int catalog_confirm_missing(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
			    struct err *err) __attribute__((warn_unused_result));

/*
 * Queries the API server for the number of pods in each namespace that a token refers to without specifying a pod. A
 * proxy that removes items from a list does not change that number. Adds the namespace to index->counted if the number
 * equals the number of listed pods. A namespace without listed pods is added only if the namespace does not exist,
 * because a single hidden pod would leave no trace in the response.
 */
int catalog_count_pods(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
		       struct err *err) __attribute__((warn_unused_result));

/*
 * Searches for evidence that the list of all pods was filtered. There is evidence if the user has no permission for
 * that list, or if a namespace without listed pods actually has pods or cannot be read. A filter by name or label
 * inside a namespace is not detected.
 */
int catalog_detect_filter(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
			  struct err *err) __attribute__((warn_unused_result));

#endif
