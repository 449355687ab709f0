/*
 * consul/observe/catalog.h - reads the entries of consul/model/catalog/catalog.h from the leader, then Kubernetes' pods and nodes in
 * pages, confirms what those lists lack (consul/observe/catalog_proof.h), and judges the entries. Blocks.
 *
 * RBAC: as consul/agent/http.h; optional: list on pods in all namespaces, or in those that entries name; list on nodes and
 * ingresses; get on the ConfigMap kube-root-ca.crt. ACLs: read on all services and nodes; for tokens acl:read.
 */
#ifndef CONSUL_OBSERVE_CATALOG_H
#define CONSUL_OBSERVE_CATALOG_H

#include "consul/agent/http.h"
#include "consul/model/catalog/judge.h"

struct catalog_request {
	struct kube_client *client;
	const struct access *access;
	const struct cluster_state *state; /* a recent one */
	bool with_nodes;                   /* and their instances and agents */
	bool with_tokens;
	const struct user_word *word;
	struct strv *unused; /* as for catalog_judge */
	int64_t deadline_ms;

	/*
	 * Optional, sorted. The pods in it are not requested again if the list lacks them, so it must be empty or come from a read
	 * that has just ended. The read replaces it with the pods that are confirmed to be gone.
	 */
	struct strv *gone_pods;
};

/*
 * Fails without a leader, if Consul's lists cannot be read, and with ERR_TOO_LARGE. What Kubernetes does not list is in
 * ret_catalog->unchecked. The caller releases ret_catalog in either case.
 */
int catalog_read(const struct catalog_request *request, struct catalog *ret_catalog, struct err *err)
	__attribute__((warn_unused_result));

/* Fills state->diagnostics.instances. Fails only when interrupted. */
int catalog_count_instances(struct kube_client *client, const struct access *access, struct cluster_state *state,
			    int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
