/*
 * consul/observe/catalog/applications.h - reads the services, checks and sessions that applications have registered on
 * the servers (consul/model/applications.h).
 *
 * All functions block, and fail only when interrupted. If data cannot be read or is hidden by ACLs, the error is stored
 * in the state.
 *
 * RBAC: see consul/agent/http.h. ACLs: read on all services, nodes and sessions.
 */
#ifndef CONSUL_OBSERVE_APPLICATIONS_H
#define CONSUL_OBSERVE_APPLICATIONS_H

#include "consul/agent/http.h"


/*
 * Fills each server's `registrations` with its services, checks, sessions and locked keys
 * (consul/observe/catalog/locks.h). If of_catalog is true, the registrations are read from the catalog instead of from
 * each server, and the locked keys are not read. The catalog is also used for any server that does not respond.
 */
int applications_read(struct kube_client *client, const struct access *access, bool of_catalog, struct cluster_state *state,
		      int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

struct node_query {
	const char *const *nodes;             /* the Consul node names of client agents */
	struct registrations *const *results; /* One result for each node. The results must be empty. */
	size_t count;
	bool wants_locks;
};

/* Reads the registrations of these nodes from the catalog. A node that is not in the catalog gets empty lists. */
int applications_read_nodes(struct kube_client *client, const struct access *access, const struct cluster_state *state,
			    const struct node_query *query, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Fills state->proxies with the names of the service mesh's proxies and gateways. */
int applications_read_proxies(struct kube_client *client, const struct access *access, struct cluster_state *state,
			      int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Checks that the token can read all objects of the resources, such as WORDS("service", "node"). If that cannot be
 * confirmed, sets `reason`. This check is needed because Consul returns an empty list, not an error, to a token without
 * the permission.
 */
int applications_check_rights(struct kube_client *client, const struct access *access, const struct server *source,
			      const char *const *resources, int64_t deadline_ms, struct err *reason, struct err *err)
	__attribute__((warn_unused_result));

#endif
