/*
 * kube/stream/local_port.h - forwards a local port to a port of a pod, like `kubectl port-forward`.
 *
 * It listens only at 127.0.0.1, and works while the client's loop runs. Each connection has its own WebSocket
 * (pods/portforward). A failed connection is closed and reported to on_failure; the port stays open.
 *
 * RBAC: get (and create) on pods/portforward.
 */
#ifndef KUBE_STREAM_LOCAL_PORT_H
#define KUBE_STREAM_LOCAL_PORT_H

#include <stdint.h>

#include "kube/rest/client.h"
#include "util/err.h"

struct kube_local_port;

/* Borrowed until kube_local_port_open returns, except context. */
struct kube_local_port_options {
	const char *namespace_name;
	const char *pod;
	uint16_t port;       /* of the pod */
	uint16_t local_port; /* 0: any free port */
	/*
	 * Called from loop_run when a connection has failed. It may call kube_local_port_aim, but not
	 * kube_local_port_free.
	 */
	void (*on_failure)(void *context, const struct err *err);
	void *context;
};

/* ERR_CONFIG: the local port cannot be used; usually another program uses it. */
int kube_local_port_open(struct kube_client *client, const struct kube_local_port_options *options,
			 struct kube_local_port **ret_forward, struct err *err) __attribute__((warn_unused_result));

/* The port at 127.0.0.1. */
uint16_t kube_local_port_number(const struct kube_local_port *forward);

/* Sends new connections to this pod. */
void kube_local_port_aim(struct kube_local_port *forward, const char *pod);

/* Closes the port and all connections. forward may be NULL. */
void kube_local_port_free(struct kube_local_port *forward);

#endif
