/*
 * consul/observe/applications.h - reads what applications have at the servers (consul/model/applications.h).
 *
 * All functions block, and fail only when interrupted: what could not be read, or is hidden by ACLs, has its err in the state.
 * RBAC: as consul/agent/http.h. ACLs: read on all services, nodes and sessions.
 */
#ifndef CONSUL_OBSERVE_APPLICATIONS_H
#define CONSUL_OBSERVE_APPLICATIONS_H

#include "consul/agent/http.h"

/* The time for each function. */
#define APPLICATIONS_MS ((int64_t)8000)

/*
 * Fills each server's registrations, including the locked keys (consul/observe/locks.h). With of_catalog, the lists come from
 * the catalog, and locks are not searched. The lists of a server that does not respond also come from the catalog.
 */
int applications_read(struct kube_client *client, const struct access *access, bool of_catalog, struct cluster_state *state,
		      int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

struct node_query {
	const char *const *nodes;             /* the Consul node names of client agents */
	struct registrations *const *results; /* one for each node; they must be empty */
	size_t count;
	bool wants_locks;
};

/* Reads from the catalog what belongs to these nodes. A node that the catalog lacks has empty lists. */
int applications_read_nodes(struct kube_client *client, const struct access *access, const struct cluster_state *state,
			    const struct node_query *query, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* state->proxies. */
int applications_read_proxies(struct kube_client *client, const struct access *access, struct cluster_state *state,
			      int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Consul answers with an empty list to a token without the right. Sets reason unless the token may read all services and nodes. */
int applications_check_rights(struct kube_client *client, const struct access *access, const struct server *source,
			      bool with_sessions, int64_t deadline_ms, struct err *reason, struct err *err)
	__attribute__((warn_unused_result));

#endif
