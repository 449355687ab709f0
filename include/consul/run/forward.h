/*
 * consul/run/forward.h - forwards a port on 127.0.0.1 to a server's HTTP API, and switches to another server if that
 * server stops.
 *
 * The required RBAC permissions are listed in kube/stream/local_port.h. With the optional permission to get pods, the
 * port switches away from a terminating server before the server stops.
 */
#ifndef CONSUL_RUN_FORWARD_H
#define CONSUL_RUN_FORWARD_H

#include "consul/agent/http.h"
#include "consul/run/progress.h"
#include "kube/stream/local_port.h"

/* This struct holds the state of one forwarded port. It must not be moved or copied after forward_open. */
struct forward {
	/* The caller sets these fields. */
	struct consul_cluster *cluster;
	struct progress progress;
	const char *pod; /* The only server to use, or NULL to use any server. */

	/* forward_choose sets these fields. */
	struct agent_endpoint endpoint;
	char *server;

	/* forward_open sets `port`. `has_failed` changes while connections are forwarded. */
	struct kube_local_port *port;
	bool has_failed; /* A connection failed, so the server may have stopped. */
};

/*
 * Selects a server with SERVER_FOR_USER, and finds the endpoint at which the server responds to `call`. The
 * call is sent without a token. Plain HTTP is preferred if the agent offers it inside the pod, because local programs
 * do not trust the cluster's CA, and the connection to the API server is already encrypted.
 */
int forward_choose(struct forward *forward, struct agent_call *call, struct cluster_state *ret_state,
		   const struct server **ret_server, struct err *err) __attribute__((warn_unused_result));

/* Opens the local port, or any free port if `local_port` is 0. Fails with the errors of kube_local_port_open. */
int forward_open(struct forward *forward, uint16_t local_port, struct err *err) __attribute__((warn_unused_result));

/* Returns the local address as a new string, for example "http://127.0.0.1:41234". */
char *forward_address(const struct forward *forward) __attribute__((warn_unused_result));

/*
 * Forwards connections until the event loop, or a login to the API server, is interrupted. Then returns with the reason
 * in `err`. The function can be called again afterward. Each switch to another server is reported to `progress`.
 */
void forward_serve(struct forward *forward, struct err *err);

void forward_release(struct forward *forward);

#endif
