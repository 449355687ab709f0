/*
 * consul/observe/catalog_proof.h - checks whether the pods and nodes that Kubernetes' lists lack are really gone.
 *
 * Access proxies such as Teleport and Capsule remove objects from a list without saying so. The functions block, send at most
 * KUBE_BATCH_AT_ONCE requests at a time, and fail only when interrupted. They add what they could not confirm to
 * catalog->unchecked, and set index->is_filtered if they find evidence of a filter.
 *
 * RBAC, all optional: get on the pods that entries name, and on nodes; get and list on namespaces.
 */
#ifndef CONSUL_OBSERVE_CATALOG_PROOF_H
#define CONSUL_OBSERVE_CATALOG_PROOF_H

#include "consul/observe/catalog.h"

/*
 * Sends one GET for each distinct pod and node that an entry names and a successful list lacks. Adds the objects that exist to
 * the index, and those with a NotFound to its gone_pods and gone_nodes. Sorts the index.
 */
int catalog_confirm_missing(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
			    struct err *err) __attribute__((warn_unused_result));

/*
 * For each namespace that a token names without a pod, asks the API server how many pods it has. A proxy that removes items
 * from a list does not change that number. Adds the namespace to index->counted if as many pods were listed. A namespace
 * without listed pods counts only if it does not exist, because a single hidden pod would leave no trace in the response.
 */
int catalog_count_pods(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
		       struct err *err) __attribute__((warn_unused_result));

/*
 * Searches for evidence that the list of all pods was filtered: the user has no permission for that list, or a namespace without
 * listed pods has pods or cannot be read. A filter by name or label inside a namespace is not detected.
 */
int catalog_detect_filter(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
			  struct err *err) __attribute__((warn_unused_result));

#endif
