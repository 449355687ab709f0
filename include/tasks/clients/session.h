/*
 * tasks/clients/session.h - the connection to the leader through which a `client` command sets up one client. It works
 * on any Consul cluster, and does not modify that cluster's own Kubernetes objects.
 */
#ifndef TASKS_CLIENTS_SESSION_H
#define TASKS_CLIENTS_SESSION_H

#include "tasks/clients/access.h"
#include "tasks/clients/secret_texts.h"

/* The struct must not be moved in memory after client_session_open. */
struct client_session {
	/* The caller sets the members of this group, and initializes the others to zero. */
	struct consul_cluster *cluster;
	struct progress progress;
	char *user;                 /* Who runs the command. Owned. */
	const char *namespace_name; /* The client's namespace, or NULL for the servers' namespace. */
	bool is_dry_run;
	bool may_lack_servers; /* After `uninstall`, opening succeeds, sets no_servers, and leaves self NULL. */

	struct err no_servers;
	struct cluster_state state;
	const struct self *self;  /* The leader's settings. */
	struct acl_caller caller; /* Sends ACL requests to the leader. */
	/* The Secret for the client. Before writing it, the caller sets its kind, name, token key and grant. */
	struct client_secret secret;
	char *secret_name; /* Owns the string in secret.name. */
	struct client_endpoint endpoint;
	struct grants grants; /* The options that the client has. */
	char *token;          /* The token in the written Secret, or a machine's token. Never log it. */
};

/* Finds the leader, and blocks. Fails with ERR_UNAVAILABLE if no leader responds. Release the session even then. */
int client_session_open(struct client_session *session, struct err *err) __attribute__((warn_unused_result));
void client_session_release(struct client_session *session);

/*
 * Calls client_access_give for session->secret, and sets session->grants and session->token. `given` and `texts` may be
 * NULL. So may ret_changed, which tells whether an existing Secret has changed.
 */
int client_session_give(struct client_session *session, const struct approval_user *user, const struct grants *given,
			const cJSON *texts, bool *ret_changed, struct err *err) __attribute__((warn_unused_result));

/*
 * Returns the name that HashiCorp's Helm chart gives to the object with this suffix, as a new string. For example, the
 * StatefulSet "consul-server" and the suffix "-dns" result in "consul-dns".
 */
char *client_chart_name(const struct client_session *session, const char *suffix) __attribute__((warn_unused_result));

#endif
