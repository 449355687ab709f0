/*
 * consul/backup/restore_clients.h - reports and repairs the effects of a restore on running clients: their tokens,
 * logins and mesh certificates.
 *
 * Functions with a `caller` parameter send requests and block. Output lines that start with RESTART_COMMAND_INDENT must
 * not be wrapped.
 */
#ifndef CONSUL_BACKUP_RESTORE_CLIENTS_H
#define CONSUL_BACKUP_RESTORE_CLIENTS_H

#include "consul/model/inventory/restarts.h"
#include "consul/security/auth_methods.h"
#include "consul/security/client_tokens.h"
#include "consul/snapshot/mesh_ca.h"
#include "consul/backup/restore_access.h"

struct restore_clients {
	/* The caller sets the following members. The pointers are borrowed. */
	const struct cluster_state *state; /* The state before the restore, observed with OBSERVE_HOLDERS. */
	const struct snapshot_credentials *saved;
	struct saved_tokens *saved_tokens;
	bool reads_acls;   /* Whether ACLs are enabled and the caller's token works. */
	bool keeps_logins; /* Whether another step recreates all tokens and auth methods (consul/security/owner_acls.h). */
	bool needs_acl_job; /* Whether the tokens that the chart's ACL job creates may be missing. */

	struct restore_access access;
	struct client_tokens tokens;
	struct auth_methods methods;
	struct mesh_ca mesh;
	struct login_tokens logins; /* The login tokens that exist after the restore, and the lost ones. */
	bool are_logins_known;
	struct strv unchecked;
};

/* Reads the clients' credentials. Call it before the restore. Fails only when interrupted. */
int restore_clients_read(const struct acl_caller *caller, struct restore_clients *clients, struct err *err)
	__attribute__((warn_unused_result));

/* Adds the lines that describe the effects on clients, for the plan. */
void restore_clients_describe(const struct restore_clients *clients, struct strv *lines);

/*
 * Repairs the clients' credentials. Call it after the restore. Fails when interrupted, if the Lease is lost, or if a
 * revoked token may still be valid.
 */
int restore_clients_repair(const struct acl_caller *caller, struct restore_clients *clients,
			   const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

/*
 * Adds lines that describe what still does not work after the repair, with the commands that fix it in the required
 * order.
 */
void restore_clients_conclude(const struct restore_clients *clients, struct strv *lines);

void restore_clients_release(struct restore_clients *clients);

#endif
