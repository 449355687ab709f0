/* cmd/common/choose_server.h - selects a responding server, for commands that can use any server. */
#ifndef CMD_COMMON_CHOOSE_SERVER_H
#define CMD_COMMON_CHOOSE_SERVER_H

#include "cmd/common/connect.h"
#include "consul/model/cluster_state.h"
#include "util/err.h"

/*
 * Observes the cluster that -n and --name select (see connect_open), and chooses the server named `pod`. If `pod` is
 * NULL, chooses the leader, or otherwise the first server that responds. A server whose pod is terminating is the last
 * choice.
 *
 * *ret_server is borrowed from *ret_state. The caller initializes the state with CLUSTER_STATE_INIT, and releases it
 * even after a failure. Fails with ERR_NOT_FOUND if there is no such pod, and with ERR_UNAVAILABLE if no server
 * responds. A server chosen with `pod` does not have to respond, but the function fails with ERR_UNAVAILABLE if its
 * container is not running. Blocks for at most --timeout, or 15 seconds by default.
 */
int choose_server(const struct cmd_context *context, const char *pod, struct cluster_state *ret_state,
		  const struct server **ret_server, struct err *err) __attribute__((warn_unused_result));

/*
 * Works like choose_server, but as a last resort also accepts a server whose ACLs deny the plugin's queries. Use it for
 * commands in which the user sends the requests, because the user may have a token that the plugin does not have.
 */
int choose_server_for_user(const struct cmd_context *context, const char *pod, struct cluster_state *ret_state,
			   const struct server **ret_server, struct err *err) __attribute__((warn_unused_result));

/*
 * Works like choose_server_for_user without a pod, and also reads the data that `wants` (enum observe_wants) selects.
 */
int choose_server_observing(const struct cmd_context *context, unsigned wants, struct cluster_state *ret_state,
			    const struct server **ret_server, struct err *err) __attribute__((warn_unused_result));

/* Adds a hint that lists the existing servers. Always returns -1. */
int choose_hint_servers(const struct cluster_state *state, struct err *err);

/* Sets ERR_NOT_FOUND because no server is named `pod`, and calls choose_hint_servers. */
int choose_fail_unknown(const struct cluster_state *state, const char *pod, struct err *err);

#endif
