/*
 * consul/observe/logs_and_certs.h - the signals that Kubernetes has: the servers' recent logs, and their certificates in Secrets and
 * ConfigMaps. The requests run beside the questions to the servers, and so cost no round trip.
 *
 * RBAC, all optional: get on pods/log, and on the Secrets and ConfigMaps with the certificates.
 */
#ifndef CONSUL_OBSERVE_LOGS_AND_CERTS_H
#define CONSUL_OBSERVE_LOGS_AND_CERTS_H

#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

struct beside;

/* Never blocks. snapshot has its pods; set is the JSON of its StatefulSet, borrowed until beside_free. */
struct beside *beside_start(struct kube_client *client, const struct snapshot *snapshot, const cJSON *set,
                            int64_t deadline_ms);

/*
 * After the servers were asked: fills their logs and the snapshot's trust. Files that only the servers' answers name are read
 * now. Blocks for 3 s at most; fails only when interrupted. beside may be NULL.
 */
int beside_finish(struct beside *beside, struct snapshot *snapshot, struct err *err) __attribute__((warn_unused_result));

void beside_free(struct beside *beside); /* cancels what is under way; NULL is fine */

#endif
