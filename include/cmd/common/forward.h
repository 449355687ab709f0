/*
 * cmd/common/forward.h - a port at 127.0.0.1 that leads to the HTTP API of a server, and to another server when that one goes.
 *
 * RBAC: as kube/stream/local_port.h; optional: get on pods, to leave a server before it has stopped.
 */
#ifndef CMD_COMMON_FORWARD_H
#define CMD_COMMON_FORWARD_H

#include "cmd/common/connect.h"
#include "consul/agent/http.h"
#include "kube/stream/local_port.h"

/* It must not move once it is open. */
struct forward {
	const struct cmd_context *context;
	const char *pod; /* the only server to use; NULL: any */

	/* forward_choose */
	struct consul_cluster *cluster;
	struct agent_endpoint endpoint;
	char *server;

	/* forward_open */
	struct kube_local_port *port;
	bool has_failed; /* a connection has: the server may have gone */
};

/*
 * Chooses a server as choose_server_for_user does, and the endpoint at which it answers call, which is sent without a token.
 * Plain HTTP comes first, where the agent has it inside the pod: no local program knows the cluster's authority, and the
 * connection to the API server encrypts the way.
 */
int forward_choose(struct forward *forward, struct agent_call *call, struct cluster_state *ret_state,
		   const struct server **ret_server, struct err *err) __attribute__((warn_unused_result));

/* local_port 0: any free port. Fails as kube_local_port_open. */
int forward_open(struct forward *forward, uint16_t local_port, struct err *err) __attribute__((warn_unused_result));

/* "http://127.0.0.1:41234"; a new string. */
char *forward_address(const struct forward *forward) __attribute__((warn_unused_result));

/*
 * Serves the port until the loop or a login is interrupted, which err then says. It may be called again. Changes of the server
 * go to context->messages.
 */
void forward_serve(struct forward *forward, struct err *err);

void forward_release(struct forward *forward);

#endif
