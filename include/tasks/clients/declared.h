/*
 * tasks/clients/declared.h - brings a real cluster to the clients that a values file declares. The functions block.
 *
 * consul/plan/declared_access.h decides about the tokens. This module adds the clients' Secrets and the client agents, with
 * the texts and the manifest that `client` uses. It never reports a token.
 */
#ifndef TASKS_CLIENTS_DECLARED_H
#define TASKS_CLIENTS_DECLARED_H

#include "consul/manifest/manifest.h"
#include "consul/plan/declared_access.h"
#include "consul/run/progress.h"
#include "kube/apply/apply.h"

/* All pointers are borrowed. */
struct declared_request {
	struct consul_cluster *cluster;
	const struct declaration *wanted; /* NULL keeps the stored declaration. */
	bool has_blank_file;
	const struct key_pair *authority; /* The user's own CA with its key, or NULL. */
	const char *user;
	const struct progress *progress;
	int64_t deadline_ms;
	int64_t per_client_ms; /* Extends the deadline for each client of the file and of the stored declaration. */
	int64_t agents_deadline_ms; /* For the start of new agents. */
	bool only_compares; /* A missing permission for a dry run is no error. */

	/* The following members describe the servers after the earlier stages of a deploy. */
	bool has_servers; /* They exist already. */
	bool has_acls;
	const struct manifest_settings *settings; /* With `set`, or NULL if the servers stay as they are. */
	const cJSON *set;
};

/* A plan, and what it was made from. */
struct declared;

void declared_free(struct declared *declared);
DEFINE_POINTER_CLEANUP(struct declared *, declared_free)

/* Reads only the stored declaration. The caller releases *ret even after a failure. */
int declared_read_stored(const struct consul_cluster *cluster, int64_t deadline_ms, struct declaration *ret, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Reads the cluster, and makes the plan. Leaves *ret NULL if neither the file nor the record has a declaration. If Consul
 * cannot be read, the plan has only the changes of the declaration, and declared_unread says why.
 *
 * Fails with ERR_REFUSED or ERR_NOT_FOUND if a client could not get its Secret or its token.
 */
int declared_plan(const struct declared_request *request, struct declared **ret, struct err *err)
	__attribute__((warn_unused_result));

/* These results are borrowed. The error is empty if the plan is complete, or if there are no servers yet. */
const struct access_plan *declared_access(const struct declared *declared);
const struct err *declared_unread(const struct declared *declared);
struct apply_list *declared_agent_objects(struct declared *declared); /* With the results of a dry run. */

/*
 * Carries out a complete plan, and waits until changed agents work. The caller holds the Lease. Adds the lines that say
 * what the user must do next to ret_steps.
 */
int declared_apply(struct declared *declared, struct strv *ret_steps, struct err *err) __attribute__((warn_unused_result));

#endif
