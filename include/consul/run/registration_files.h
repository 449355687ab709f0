/*
 * consul/run/registration_files.h - carries the services and checks of a server's agent over to its next volume.
 *
 * The agent has a file with one line of JSON for each, below services/ and checks/ of its data directory, and reads them again
 * at a reload (Consul's agent/agent.go: loadServices, loadChecks). Unlike the API, the files have the whole definition of
 * a check, and the token with which the application has registered.
 *
 * Between the two volumes the copy is in the cluster's handle, and for a run that is interrupted also in the Secret
 * POD-kubectl-consul-registrations. All functions but registration_files_mark block.
 * RBAC: pods/exec; optional: get, create, patch and delete on that Secret. ACLs: agent:write.
 */
#ifndef CONSUL_RUN_REGISTRATION_FILES_H
#define CONSUL_RUN_REGISTRATION_FILES_H

#include "consul/observe/cluster.h"

/* Takes over the copies that earlier runs have left, and marks the state. Fails only when interrupted. */
int registration_files_find(struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

/* Sets copy_waits for the servers that have another volume than their copy is of. */
void registration_files_mark(const struct consul_cluster *cluster, struct cluster_state *state);

/* Sets the server's can_copy, or copy_err. Fails only when interrupted. */
int registration_files_try(const struct consul_cluster *cluster, struct server *server, struct err *err)
	__attribute__((warn_unused_result));

/* Makes or renews the copy. ret_unstored is set if it is not in the Secret: then only this run has it. */
int registration_files_save(struct consul_cluster *cluster, const struct cluster_state *state, const struct server *server,
			    struct err *ret_unstored, struct err *err) __attribute__((warn_unused_result));

/* Writes the files that the agent does not have, makes it reload, and deletes the copy. */
int registration_files_restore(struct consul_cluster *cluster, const struct cluster_state *state, const struct server *server,
			       struct err *err) __attribute__((warn_unused_result));

#endif
