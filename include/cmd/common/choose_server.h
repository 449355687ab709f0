/*
 * cmd/common/choose_server.h - one server that answers, for commands that can do with any.
 */
#ifndef CMD_COMMON_CHOOSE_SERVER_H
#define CMD_COMMON_CHOOSE_SERVER_H

#include "cmd/common/connect.h"
#include "consul/model/cluster_state.h"
#include "util/err.h"

/*
 * Observes the cluster of connect_open, and gives the server named pod (NULL: the leader, else the first that answers;
 * one whose pod is being deleted comes last),
 * borrowed from ret_state (CLUSTER_STATE_INIT), which the caller releases in either case. ERR_NOT_FOUND: there is no such
 * pod; ERR_UNAVAILABLE: no server answers, and why. Blocks, at the latest for --timeout, else 15 s.
 */
int choose_server(const struct cmd_context *context, const char *pod, struct cluster_state *ret_state,
		  const struct server **ret_server, struct err *err) __attribute__((warn_unused_result));

/*
 * The same where the user talks to the server, perhaps with a token that we do not know: a server that refuses our
 * questions, because of its ACLs, will do if no other answers.
 */
int choose_server_for_user(const struct cmd_context *context, const char *pod, struct cluster_state *ret_state,
			   const struct server **ret_server, struct err *err) __attribute__((warn_unused_result));

/* Like choose_server_for_user without a pod, but the state also has what wants (enum observe_wants) selects. */
int choose_server_observing(const struct cmd_context *context, unsigned wants, struct cluster_state *ret_state,
			    const struct server **ret_server, struct err *err) __attribute__((warn_unused_result));

/* ERR_NOT_FOUND: no server is named pod; the hint names those there are. Returns -1. */
int choose_fail_unknown(const struct cluster_state *state, const char *pod, struct err *err);

#endif
