/*
 * kube/stream/local_port.h - forwards a local port to a pod's port, like `kubectl port-forward`.
 *
 * The forwarder listens only on 127.0.0.1, and works while the client's event loop runs. Each connection uses its own
 * WebSocket (pods/portforward). A failed connection is closed and reported to on_failure, but the local port stays
 * open.
 *
 * The user needs the RBAC permission get on pods/portforward, and since Kubernetes 1.35 also create.
 */
#ifndef KUBE_STREAM_LOCAL_PORT_H
#define KUBE_STREAM_LOCAL_PORT_H

#include <stdint.h>

#include "kube/rest/client.h"
#include "util/err.h"

struct kube_local_port;

/*
 * The strings in this struct are borrowed only until kube_local_port_open returns. `context` must remain valid
 * afterwards.
 */
struct kube_local_port_options {
	const char *namespace_name;
	const char *pod;
	uint16_t port;       /* The port in the pod. */
	uint16_t local_port; /* 0 selects any free port. */
	/*
	 * loop_run calls this function when a connection fails. The function may call kube_local_port_aim, but not
	 * kube_local_port_free.
	 */
	void (*on_failure)(void *context, const struct err *err);
	void *context;
};

/*
 * Starts listening. Fails with ERR_CONFIG if the local port is unavailable, usually because another program is using
 * it.
 */
int kube_local_port_open(struct kube_client *client, const struct kube_local_port_options *options,
			 struct kube_local_port **ret_forward, struct err *err) __attribute__((warn_unused_result));

/* Returns the local port number. */
uint16_t kube_local_port_number(const struct kube_local_port *forward);

/* Forwards future connections to the given pod. */
void kube_local_port_aim(struct kube_local_port *forward, const char *pod);

/* Closes the port and all connections. forward may be NULL. */
void kube_local_port_free(struct kube_local_port *forward);

#endif
