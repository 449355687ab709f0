/*
 * tasks/clients/access.h - gives a client its token, and revokes it. The functions block.
 *
 * They carry out the plans of consul/model/tokens/plan.h on a real cluster. If the user may not access the record, they
 * only warn, because the Roles of earlier releases have no access to ConfigMaps.
 */
#ifndef TASKS_CLIENTS_ACCESS_H
#define TASKS_CLIENTS_ACCESS_H

#include "tasks/clients/list.h"
#include "consul/model/tokens/plan.h"
#include "consul/run/approval.h"

/* Writes a token and whatever holds it. `token` is NULL without ACLs. new_accessor is set if the token must be created. */
typedef int client_writer(void *context, const char *token, const char *new_accessor, struct err *err);

struct client_grant {
	/* The caller sets these members. All pointers are borrowed, and may be NULL. */
	const struct grants *given; /* The options of `client app` or `client token`. */
	const cJSON *texts;         /* As for client_secret_write. */
	client_writer *write;       /* Replaces the writing of the token and of the Secret. */
	void *context;
	const struct approval_user *user; /* Approves the loss of a permission. Required with `given`. */

	/* The results. The caller releases `grants` and `token`, even after a failure. */
	struct grants grants; /* The options that the client has afterward. */
	char *token;          /* NULL without ACLs and after a dry run. */
	bool has_changed;     /* The contents of an existing Secret have changed. */
};

/* Creates or updates the client, and records its token and options. Fails as approval_obtain does. */
int client_access_give(const struct client_secret *client, struct client_grant *grant, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Revokes the tokens of the client in client->namespace_name, and counts them. Fails with ERR_REFUSED afterward if a
 * token remains that may also be the client's.
 */
int client_access_revoke_tokens(const struct client_secret *client, size_t *ret_count, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Revokes the client's tokens, and deletes its Secret. If any_namespace is true, the client may be in any namespace,
 * and the function fails with ERR_REFUSED if there are several. Scripts repeat the removal of a client that has a
 * Secret, so its absence is only a warning.
 */
int client_access_revoke(const struct client_secret *client, bool any_namespace, struct err *err)
	__attribute__((warn_unused_result));

/* These functions run their counterparts in consul/run/token_changes.h. cluster->kind is NULL. */
int client_access_prepare_restore(const struct client_secret *cluster, const struct token_snapshot *snapshot,
				  struct err *err) __attribute__((warn_unused_result));
int client_access_repair(const struct client_secret *cluster, bool gives_back, struct err *err)
	__attribute__((warn_unused_result));

#endif
