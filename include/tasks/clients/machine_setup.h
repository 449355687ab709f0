/*
 * tasks/clients/machine_setup.h - adds a client agent outside Kubernetes to the cluster, or removes it. The functions
 * block.
 */
#ifndef TASKS_CLIENTS_MACHINE_SETUP_H
#define TASKS_CLIENTS_MACHINE_SETUP_H

#include "tasks/clients/machine_directory.h"
#include "tasks/clients/session.h"

struct machine_setup {
	/* The caller sets the members of this group. The struct owns `authority` and `directory`. */
	struct client_session *session; /* Must be open. */
	const char *name;
	struct key_pair authority; /* The user's own CA, if it has a certificate. */
	struct machine_directory directory;

	struct cluster_state chart; /* Includes the client agents. Read only for HashiCorp's chart. */
	struct machine_files files;
	struct client_grant grant;
	bool has_new_token;
	bool has_updated_token;
};

void machine_setup_release(struct machine_setup *setup);

/* Writes the machine's files, creates its token, and records it. Fails with ERR_REFUSED if the name is in use. */
int machine_setup_add(struct machine_setup *setup, struct err *err) __attribute__((warn_unused_result));

/* A removal first revokes the machine's tokens, and then removes it from the cluster's list of machines. */
int machine_setup_revoke(struct machine_setup *setup, size_t *ret_count, struct err *err)
	__attribute__((warn_unused_result));
int machine_setup_forget(struct machine_setup *setup, bool *ret_was_recorded, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the machine's entry in the leader's member list, or NULL. Sends no requests. */
const struct member *machine_setup_member(const struct machine_setup *setup);

#endif
