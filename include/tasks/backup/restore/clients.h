/*
 * tasks/backup/restore/clients.h - checks and reports the effects of a restore on running clients: their tokens,
 * logins, CAs and mesh certificates.
 *
 * Functions with a `caller` parameter send requests and block. Output lines that start with RESTART_COMMAND_INDENT must
 * not be wrapped.
 */
#ifndef TASKS_BACKUP_RESTORE_CLIENTS_H
#define TASKS_BACKUP_RESTORE_CLIENTS_H

#include "tasks/backup/restore/ca.h"
#include "consul/model/inventory/restarts.h"
#include "consul/security/auth_methods.h"
#include "tasks/backup/restore/mesh_ca.h"

/* The struct must be zero-initialized. */
struct restore_clients {
	/*
	 * Borrowed, and observed with OBSERVE_HOLDERS. The caller sets the state from before the restore, and
	 * restore_clients_check replaces it with a later one.
	 */
	const struct cluster_state *state;
	const struct cluster_state *earlier_state; /* For restore_clients_conclude, the state from before the restore. */
	bool needs_acl_job; /* Whether the tokens that the chart's ACL job creates may be missing. */
	struct mesh_ca mesh;
	struct restore_ca ca;
	struct auth_methods methods;
	int64_t uploaded_at; /* By the API server's clock, a time shortly after the upload. */
};

/* Adds the lines that describe the effects on clients, for the plan. The caller has filled `mesh` and `ca`. */
void restore_clients_describe(const struct restore_clients *clients, const struct snapshot_credentials *saved,
			      struct strv *lines);

/*
 * Checks the tokens and logins of the clients in `state`, which was observed after the upload. A pod can log in while the
 * snapshot is uploaded, and then loses its token. Fails only when interrupted.
 */
int restore_clients_check(const struct acl_caller *caller, struct cluster_state *state, struct restore_clients *clients,
			  struct err *err) __attribute__((warn_unused_result));

/* Adds lines that describe what does not work after the restore, with the commands that fix it in the required order. */
void restore_clients_conclude(const struct restore_clients *clients, struct strv *lines);

void restore_clients_release(struct restore_clients *clients);

#endif
