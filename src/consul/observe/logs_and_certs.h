/*
 * consul/observe/logs_and_certs.h - the diagnostics that Kubernetes has: the servers' recent logs, and their certificates
 * in Secrets and ConfigMaps. The requests run beside the questions to the servers, and so cost no round trip.
 *
 * RBAC, all optional: get on pods/log, and on the Secrets and ConfigMaps with the certificates.
 */
#ifndef CONSUL_OBSERVE_LOGS_AND_CERTS_H
#define CONSUL_OBSERVE_LOGS_AND_CERTS_H

#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

struct logs_and_certs;

/* Never blocks. state has its pods; set is the JSON of its StatefulSet, borrowed until logs_and_certs_free. */
struct logs_and_certs *logs_and_certs_start(struct kube_client *client, const struct cluster_state *state, const cJSON *set,
					    int64_t deadline_ms);

/*
 * After the servers were asked: fills their logs and the state's certs. Files that only the servers' answers name are read
 * now. Blocks for 3 s at most; fails only when interrupted. reading may be NULL.
 */
int logs_and_certs_finish(struct logs_and_certs *reading, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

void logs_and_certs_free(struct logs_and_certs *reading); /* cancels what is under way; NULL is fine */

#endif
