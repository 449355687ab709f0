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
 * Checks that the pod list is complete for each namespace in which a token's pod is unknown. Such a token can be judged
 * only by comparing it with all pods of its namespace.
 *
 * The function asks the API server for the number of pods, which stays correct even if a proxy removes items from the
 * list. It adds the namespace to index->counted if that number equals the number of listed pods. A namespace without
 * listed pods is added only if it does not exist, because a namespace whose only pod is hidden would look empty in the
 * response.
 */
int catalog_count_pods(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
		       struct err *err) __attribute__((warn_unused_result));

/*
 * Searches for evidence that an access proxy has removed pods from the list of all pods. One sign is that the list was
 * returned although the user has no permission for it. Another is that a namespace with no pods in the list turns out
 * to have pods, or cannot be read. A filter by name or label inside a namespace is not detected.
 */
int catalog_detect_filter(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
			  struct err *err) __attribute__((warn_unused_result));

#endif
