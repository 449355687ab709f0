/*
 * cmd/common/connect.h - creates the cluster handle (consul/observe/cluster.h) for a command from the user's options.
 *
 * The handles belong to context->connection. They are freed after the command returns, which also releases their
 * Leases.
 */
#ifndef CMD_COMMON_CONNECT_H
#define CMD_COMMON_CONNECT_H

#include "cmd/cmd.h"
#include "consul/observe/cluster.h"
#include "consul/run/server_choice.h"
#include "util/err.h"
#include "util/term.h"

/*
 * Returns the handle for the cluster that -n and --name select. The first call reads the kubeconfig and the user's ACL
 * token, but sends no requests. Without --name, the first observation discovers the servers.
 */
int connect_open(const struct cmd_context *context, struct consul_cluster **ret_cluster, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns the handle for the StatefulSet `set_name` in the same namespace. Repeated calls return the same handle. Call
 * connect_open first.
 */
struct consul_cluster *connect_set(const struct cmd_context *context, const char *set_name);

/* Selects a second cluster. All pointers are borrowed. */
struct connect_other {
	const char *context;        /* If NULL, this is set to own_context. */
	const char *namespace_name; /* NULL means the namespace of the first cluster. */

	/* These members are the result. */
	struct consul_cluster *cluster;
	const char *own_context; /* The context of the first cluster, or NULL. */
	bool shares_api_server;  /* Both contexts have the same URL. */
};

/*
 * Opens the handle for a second cluster, which shares the event loop. The user's ACL token is never sent to that cluster.
 * Another context also gets none of kubectl's options for servers and credentials. Call connect_open first, and call this
 * function only once.
 */
int connect_open_other(const struct cmd_context *context, struct connect_other *other, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Tells the user on context->messages what the plugin has discovered. If --name was omitted, prints the name of the
 * workload that runs the servers, except when they all belong to the default StatefulSet. If the ACL token comes from a
 * Helm chart's Secret, prints the name of that Secret. Only the first call in a run prints anything.
 */
void connect_notify_found(const struct cmd_context *context, const struct cluster_state *state);

/* Calls connect_open, and then server_choose. */
int connect_server(const struct cmd_context *context, struct server_choice choice, struct cluster_state *ret_state,
		   const struct server **ret_server, struct err *err) __attribute__((warn_unused_result));

/*
 * Acquires the Lease with cluster_lock on behalf of the current user. Other users see `label`, such as "scale 5", as
 * the reason. While this function waits, `live` shows who holds the Lease. If `live` is NULL, a separate progress
 * display on context->messages is used.
 */
int connect_lock(const struct cmd_context *context, struct consul_cluster *cluster, const char *label,
		 struct term_live *live, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Returns a new string such as "alice@workstation". */
char *connect_user(const struct cmd_context *context) __attribute__((warn_unused_result));

/* Calls cluster_open_journal on behalf of the current user. */
void connect_open_journal(const struct cmd_context *context, struct consul_cluster *cluster);

/* Prints the API server's warnings on context->messages, except for the warnings that were already printed. */
void connect_print_warnings(const struct cmd_context *context, struct connection *connection);

/* Names a recent failed request in the hint of the command's error, which often shows only the consequence. */
void connect_name_failure(const struct connection *connection, struct err *err);

/*
 * The code that runs a command uses these functions to create and free context->connection. connect_free calls
 * connect_print_warnings, and passes the result of the command to cluster_close_journal.
 */
struct connection *connect_new(void);
void connect_free(const struct cmd_context *context, struct connection *connection, enum err_kind failure);

/* Appends " --NAME VALUE" to a printed command, with the value quoted for a shell. Does nothing if `value` is NULL. */
void connect_add_option(struct buf *out, const char *name, const char *value);

#endif
