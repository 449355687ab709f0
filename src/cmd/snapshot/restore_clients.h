/*
 * cmd/snapshot/restore_clients.h - what a restore means for the running clients: their tokens, logins and mesh certificates.
 *
 * The functions that take a caller block. Lines that begin with RESTART_COMMAND_INDENT must not be wrapped.
 */
#ifndef CMD_SNAPSHOT_RESTORE_CLIENTS_H
#define CMD_SNAPSHOT_RESTORE_CLIENTS_H

#include "consul/model/inventory/restarts.h"
#include "consul/security/auth_methods.h"
#include "consul/security/client_tokens.h"
#include "consul/snapshot/mesh_ca.h"

struct restore_clients {
	/* Borrowed, and set by the caller. */
	const struct cluster_state *state; /* before the restore, with OBSERVE_HOLDERS */
	const struct snapshot_credentials *saved;
	bool reads_acls;   /* ACLs are enabled, and the caller's token works */
	bool keeps_logins; /* another step recreates all tokens and auth methods (consul/security/owner_acls.h) */

	struct client_tokens tokens;
	struct auth_methods methods;
	struct mesh_ca mesh;
	struct login_tokens logins; /* those that exist after the restore, and the lost ones */
	bool are_logins_known;
	struct strv unchecked;
};

/* Before the restore. Fails only when it is interrupted. */
int restore_clients_read(const struct acl_caller *caller, struct restore_clients *clients, struct err *err)
	__attribute__((warn_unused_result));

/* Adds the lines for the plan. */
void restore_clients_describe(const struct restore_clients *clients, struct strv *lines);

/* After the restore. Fails only when it is interrupted, or if the Lease is lost. */
int restore_clients_repair(const struct acl_caller *caller, struct restore_clients *clients,
			   const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

/* After the repair, adds the lines that say what does not work, and the commands that fix it, in the required order. */
void restore_clients_conclude(const struct restore_clients *clients, struct strv *lines);

void restore_clients_release(struct restore_clients *clients);

#endif
