/*
 * consul/run/registration_files.h - copies the services and checks of a server's agent to the server's next volume.
 *
 * The agent stores each service and check as a file with one line of JSON, under services/ and checks/ in its data
 * directory. It reads these files again on a reload (see loadServices and loadChecks in Consul's agent/agent.go).
 * Unlike the API, the files contain the complete definition of a check, and the token that the application used to
 * register.
 *
 * Until the new volume exists, the copy is kept in the cluster handle. It is also stored in the Secret
 * POD-kubectl-consul-registrations, in case the run is interrupted. All functions except registration_files_mark block.
 *
 * Required RBAC permission: pods/exec. Optional: get, create, patch and delete on that Secret. Required ACL permission:
 * agent:write.
 */
#ifndef CONSUL_RUN_REGISTRATION_FILES_H
#define CONSUL_RUN_REGISTRATION_FILES_H

#include "consul/observe/cluster.h"

/* Loads the copies that earlier runs left in Secrets, and calls registration_files_mark. Fails only if interrupted. */
int registration_files_find(struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Sets copy_waits for each server whose saved registrations still have to be restored. That is the case if the server's
 * volume has been deleted or replaced since the registrations were saved.
 */
void registration_files_mark(const struct consul_cluster *cluster, struct cluster_state *state);

/*
 * Tests whether the server's registration files can be read, and stores the result in can_copy and copy_err of
 * server->registrations. Fails only if interrupted.
 */
int registration_files_try(const struct consul_cluster *cluster, struct server *server, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Creates or updates the backup copy of the services and checks that are registered on the server. An existing copy is
 * left unchanged if it still has to be restored, or if the server's files cannot be read. If the new copy cannot be
 * stored in the Secret, it is kept only in memory, and *ret_unstored is set to the reason.
 */
int registration_files_save(struct consul_cluster *cluster, const struct cluster_state *state, const struct server *server,
			    struct err *ret_unstored, struct err *err) __attribute__((warn_unused_result));

/*
 * Restores the server's registrations from the saved copy. Writes the files that are missing from the agent's data
 * directory, makes the agent reload, and then deletes the copy.
 */
int registration_files_restore(struct consul_cluster *cluster, const struct cluster_state *state, const struct server *server,
			       struct err *err) __attribute__((warn_unused_result));

#endif
