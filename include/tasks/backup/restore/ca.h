/*
 * tasks/backup/restore/ca.h - gives the servers' current CA to the Secrets of `client app` and `client prometheus`
 * after a restore.
 *
 * A snapshot does not contain that CA. However, `helm uninstall` deletes the CA of HashiCorp's chart, so the servers of
 * a reinstalled release have a new CA, while the applications' Secrets still have the previous one.
 */
#ifndef TASKS_BACKUP_RESTORE_CA_H
#define TASKS_BACKUP_RESTORE_CA_H

#include "consul/security/acl_token.h"

/* A Secret whose CA does not verify the servers' certificate. */
struct outdated_secret {
	char *namespace_name;
	char *name;
	char *command; /* Writes the current CA to the Secret. */
	bool is_done;  /* The Secret was updated, or no longer exists. */
};

/* Zero-initialize this struct. It borrows nothing, so it remains valid if the state is observed again. */
struct restore_ca {
	struct outdated_secret *secrets;
	size_t count;
	struct err failure; /* The first reason why restore_ca_write could not update a Secret. */
	char *unchecked;    /* If the servers' certificate is unknown: the command that checks the Secrets. */
};

/*
 * Finds the outdated Secrets in a state that was observed with OBSERVE_HOLDERS, by comparing them with the certificate
 * that `server` has presented. It sends no request, and works even if Consul rejects the ACL token.
 */
void restore_ca_find(const struct cluster_state *state, const struct server *server, struct restore_ca *ca);

/* Adds the lines for the plan. */
void restore_ca_describe(const struct restore_ca *ca, struct strv *lines);

/*
 * Reads the servers' CA, lists the Secrets once, and patches each outdated Secret. caller->server must have been
 * observed with a working token. The function is safe to repeat, and sends nothing if no Secret is left. It fails only
 * when interrupted or if the Lease is lost; restore_ca_conclude reports the other failures.
 */
int restore_ca_write(const struct acl_caller *caller, const struct cluster_state *state, struct restore_ca *ca,
		     const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

/* Returns whether the workload reads its CA from an outdated Secret, and so must restart after the update. */
bool restore_ca_needs_restart(const struct restore_ca *ca, const struct inventory_workload *workload);

/*
 * Adds the steps for the Secrets that were not checked or not updated. They must precede the restarts. Commands start
 * with RESTART_COMMAND_INDENT.
 */
void restore_ca_conclude(const struct restore_ca *ca, struct strv *steps);

void restore_ca_release(struct restore_ca *ca);

#endif
