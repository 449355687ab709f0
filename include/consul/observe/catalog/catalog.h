/*
 * consul/observe/catalog/catalog.h - reads the catalog entries (consul/model/catalog/catalog.h) from the leader, and
 * decides which of them are dead. To do so, it lists the Kubernetes pods and nodes page by page, and confirms that
 * objects missing from those lists do not exist (consul/observe/catalog/proof.h). All functions block.
 *
 * RBAC: see consul/agent/http.h. Optional: list on pods in all namespaces, or in the namespaces that the entries refer
 * to; list on nodes and ingresses; get on the ConfigMap kube-root-ca.crt.
 *
 * ACLs: read on all services and nodes. Reading tokens requires acl:read.
 */
#ifndef CONSUL_OBSERVE_CATALOG_H
#define CONSUL_OBSERVE_CATALOG_H

#include "consul/agent/http.h"
#include "consul/model/catalog/judge.h"

struct catalog_request {
	struct kube_client *client;
	const struct access *access;
	const struct cluster_state *state; /* A recently observed state. */
	bool with_nodes;                   /* Whether to read nodes, with their instances and agents. */
	bool with_tokens;
	const struct user_word *word;
	struct strv *unused; /* Receives the --dead arguments that caused no entry to be judged dead. May be NULL. */
	int64_t deadline_ms;

	/*
	 * gone_pods is an optional sorted list of pods ("NAMESPACE/NAME") that are known to be deleted. If a pod is
	 * missing from Kubernetes' pod list, catalog_read normally sends a GET request to confirm the deletion. It
	 * skips that request for the pods in gone_pods. The list must therefore be empty, or come from a catalog_read
	 * call that has just finished. catalog_read adds the pods whose deletion it confirms.
	 */
	struct strv *gone_pods;
};

/*
 * Reads the catalog. Fails if there is no leader, if the leader responded only through exec, or if Consul's lists
 * cannot be read. Fails with ERR_TOO_LARGE if the lists are too large. Anything that could not be listed in Kubernetes
 * is recorded in ret_catalog->gaps. The caller releases ret_catalog, even after a failure. If a starting pod
 * prevents a verdict, the function waits for POD_REPORT_MS and lists the pods again.
 */
int catalog_read(const struct catalog_request *request, struct catalog *ret_catalog, struct err *err)
	__attribute__((warn_unused_result));

/* Fills state->diagnostics.instances. Fails only when interrupted. */
int catalog_count_instances(struct kube_client *client, const struct access *access, struct cluster_state *state,
			    int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
