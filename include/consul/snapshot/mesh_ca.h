/*
 * consul/snapshot/mesh_ca.h - checks whether the service mesh works after a restore has replaced the mesh CA.
 *
 * Every agent caches the CA's roots and trust domain, and watches them with a blocking query. A restore does not end that query
 * if the snapshot's CA has a lower Raft index. Until the query times out after about ten minutes, the agent requests
 * certificates for the former trust domain, and the leader rejects them. A restart of the agent ends the query.
 *
 * Writing the CA's configuration would also end all those queries. The plugin must not do that, because Consul deletes the
 * private key of its built-in CA if the write fails.
 *
 * The functions block. Observed with Consul 1.14.11. Sources: agent/consul/leader_connect_ca.go and state/connect_ca.go.
 */
#ifndef CONSUL_SNAPSHOT_MESH_CA_H
#define CONSUL_SNAPSHOT_MESH_CA_H

#include "consul/security/acl_token.h"
#include "consul/snapshot/credentials.h"

struct mesh_ca {
	bool is_enabled;
	bool is_replaced;   /* the snapshot lacks the root certificate that is active now */
	char *trust_domain; /* before the restore; NULL if it is not known */

	/* After the restore. */
	struct strv stale_servers; /* those that still use the former CA */
	struct err failure;        /* why the leader issues no certificate */

	struct err unchecked; /* why the CA could not be compared or tested */
};

/* Compares the cluster's mesh CA with the snapshot's. Fails only when it is interrupted. */
int mesh_ca_read(const struct acl_caller *caller, const struct snapshot_credentials *saved, struct mesh_ca *ret_mesh,
		 struct err *err) __attribute__((warn_unused_result));

/*
 * After the restore, requests a certificate for a service that does not exist from each server. The result is stored in mesh.
 * Fails only when it is interrupted, or if the Lease is lost.
 */
int mesh_ca_check(const struct acl_caller *caller, const struct cluster_state *state, struct mesh_ca *mesh,
		  const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

void mesh_ca_release(struct mesh_ca *mesh);

#endif
