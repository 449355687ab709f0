/*
 * consul/observe/catalog/proof.h - checks whether the pods and nodes that are missing from Kubernetes' lists were
 * really deleted. The check is needed because access proxies such as Teleport and Capsule silently remove objects from
 * a list.
 *
 * The functions block, send at most KUBE_BATCH_AT_ONCE requests at a time, and fail only when interrupted. All
 * functions except catalog_count_pods also record two results. They add anything that they could not confirm to
 * catalog->gaps. They set index->is_filtered if they find evidence that a list was filtered.
 *
 * Optional RBAC: get on the pods that the entries refer to, get on nodes, and get and list on namespaces.
 */
#ifndef CONSUL_OBSERVE_CATALOG_PROOF_H
#define CONSUL_OBSERVE_CATALOG_PROOF_H

#include "consul/observe/catalog/catalog.h"

/*
 * Checks the pods and nodes that catalog entries refer to but that are missing from Kubernetes' lists. Sends one GET
 * request for each such object, unless the list itself could not be read. An object that exists is added to the index.
 * An object that returns NotFound is added to index->gone_pods or index->gone_nodes. Finally, sorts the index.
 */
int catalog_confirm_missing(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
			    struct err *err) __attribute__((warn_unused_result));

/*
 * Checks that no pods are missing from the pod list. The check covers each namespace that has a token whose pod is
 * unknown, because such a token can be judged only by comparing its age with the ages of all pods in its namespace.
 *
 * The function asks the API server how many pods the namespace has. This number is correct even if a proxy removes
 * items from the list. If it equals the number of listed pods, the namespace is added to index->counted.
 *
 * A count of zero cannot be trusted, because a namespace whose only pod is hidden also looks empty. A namespace without
 * listed pods is therefore added only if the namespace does not exist.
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
