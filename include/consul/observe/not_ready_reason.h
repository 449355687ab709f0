/*
 * consul/observe/not_ready_reason.h - reads Kubernetes' events for consul/model/errors/not_ready_reason.h. Both functions fail
 * only when interrupted. RBAC: list on events.
 */
#ifndef CONSUL_OBSERVE_NOT_READY_REASON_H
#define CONSUL_OBSERVE_NOT_READY_REASON_H

#include <stdint.h>

#include "consul/model/errors/not_ready_reason.h"
#include "kube/rest/client.h"

/* The warnings of the namespace, owned by the caller; NULL if they cannot be read. */
int not_ready_read_events(struct kube_client *client, const struct cluster_state *state, int64_t deadline_ms,
			  cJSON **ret_events, struct err *err) __attribute__((warn_unused_result));

/* Reads them for one server, if not_ready->needs_events, and adds what they say. */
int not_ready_explain_by_events(struct kube_client *client, const struct cluster_state *state, const struct server *server,
				int64_t deadline_ms, struct not_ready *not_ready, struct err *err)
	__attribute__((warn_unused_result));

#endif
