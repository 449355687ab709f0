/*
 * cmd/common/connect.h - from the user's options to the cluster (consul/observe/cluster.h) that a command works on.
 *
 * Clusters belong to the run: they live until the command has returned, and then give their Leases back.
 */
#ifndef CMD_COMMON_CONNECT_H
#define CMD_COMMON_CONNECT_H

#include "cmd/cmd.h"
#include "consul/observe/cluster.h"
#include "util/err.h"
#include "util/term.h"

/*
 * The cluster for -n and --name. The first call reads the kubeconfig and the user's ACL token, and sends no request.
 * Without --name the first observation finds the servers.
 */
int connect_open(const struct cmd_context *context, struct consul_cluster **ret_cluster, struct err *err)
	__attribute__((warn_unused_result));

/* After connect_open: the cluster for exactly this StatefulSet of the namespace, the same one each time. */
struct consul_cluster *connect_set(const struct cmd_context *context, const char *set_name);

/*
 * Names the workload on context->messages, if it was found without --name and is not the default one; and the Secret of a
 * chart, if its token is used. Once in a run.
 */
void connect_notify_found(const struct cmd_context *context, const struct cluster_state *state);

/*
 * cluster_lock for this user; other users see label, "scale 5", as the reason. live shows who holds the Lease meanwhile;
 * NULL: a separate block on context->messages.
 */
int connect_lock(const struct cmd_context *context, struct consul_cluster *cluster, const char *label,
		 struct term_live *live, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* For the caller of a command: context->connection. Freeing prints the API server's warnings on context->messages. */
struct connection *connect_new(void);
void connect_free(const struct cmd_context *context, struct connection *connection);

/* For a printed command: adds " --NAME VALUE", quoted for a shell, unless value is NULL. */
void connect_add_option(struct buf *out, const char *name, const char *value);

#endif
