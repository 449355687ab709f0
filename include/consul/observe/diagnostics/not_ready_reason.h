/*
 * consul/observe/diagnostics/not_ready_reason.h - reads the Kubernetes events for
 * consul/model/errors/not_ready_reason.h. Both functions fail only when interrupted. RBAC: list on events.
 */
#ifndef CONSUL_OBSERVE_NOT_READY_REASON_H
#define CONSUL_OBSERVE_NOT_READY_REASON_H

#include <stdint.h>

#include "consul/model/errors/not_ready_reason.h"
#include "kube/rest/client.h"

/*
 * Reads the warning events of the namespace. The caller owns *ret_events, which is NULL if the events cannot be read.
 */
int not_ready_read_events(struct kube_client *client, const struct cluster_state *state, int64_t deadline_ms,
			  cJSON **ret_events, struct err *err) __attribute__((warn_unused_result));

/* If not_ready->needs_events is set, reads the warning events and adds the server's event to not_ready. */
int not_ready_explain_by_events(struct kube_client *client, const struct cluster_state *state, const struct server *server,
				int64_t deadline_ms, struct not_ready *not_ready, struct err *err)
	__attribute__((warn_unused_result));

#endif
