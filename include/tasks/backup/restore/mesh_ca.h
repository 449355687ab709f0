/*
 * tasks/backup/restore/mesh_ca.h - checks whether the service mesh works after a restore has replaced the mesh CA.
 *
 * Every agent caches the CA's roots and trust domain, and watches them with a blocking query. If the snapshot's CA has
 * a lower Raft index, a restore does not make that query return. Until the query times out after about ten minutes, the
 * agent requests certificates for the previous trust domain, and the leader rejects the requests. Restarting the agent
 * clears its cache.
 *
 * Writing the CA's configuration would also make all those queries return. The plugin must not do that, because Consul
 * deletes the private key of its built-in CA if the write fails.
 *
 * The functions send requests and block. This behavior was observed with Consul 1.14.11. See Consul's
 * agent/consul/leader_connect_ca.go and state/connect_ca.go.
 */
#ifndef TASKS_BACKUP_RESTORE_MESH_CA_H
#define TASKS_BACKUP_RESTORE_MESH_CA_H

#include "consul/security/acl_token.h"
#include "tasks/backup/snapshot/credentials.h"

struct mesh_ca {
	bool is_enabled;
	bool is_replaced;   /* Whether the currently active root certificate is missing from the snapshot. */
	char *trust_domain; /* The trust domain before the restore, or NULL if it is unknown. */

	/* mesh_ca_check sets the following two members after the restore. */
	struct strv stale_servers; /* The servers that still use the previous CA. */
	struct err failure;        /* The reason why the leader issues no certificates. */

	struct gaps gaps; /* Has an entry if the CA could not be compared or tested. */
};

/* Compares the cluster's mesh CA with the snapshot's. Fails only when it is interrupted. */
int mesh_ca_read(const struct acl_caller *caller, const struct snapshot_credentials *saved, struct mesh_ca *ret_mesh,
		 struct err *err) __attribute__((warn_unused_result));

/*
 * Asks each server to issue a certificate for a service that does not exist, and stores the result in `mesh`. Call it
 * after the restore. Fails only when interrupted, or if the Lease is lost.
 */
int mesh_ca_check(const struct acl_caller *caller, const struct cluster_state *state, struct mesh_ca *mesh,
		  const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

void mesh_ca_release(struct mesh_ca *mesh);

#endif
