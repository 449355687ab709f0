/* consul/observe/inventory/chart_secrets.h - reads the Secrets of servers from HashiCorp's chart. */
#ifndef CONSUL_OBSERVE_CHART_SECRETS_H
#define CONSUL_OBSERVE_CHART_SECRETS_H

#include "consul/model/owners/chart_secrets.h"
#include "kube/rest/client.h"

/*
 * Fills ret_secrets, which must be zeroed. `state` should include the Helm release (OBSERVE_RELEASE). A Secret that is
 * missing or forbidden is recorded as unavailable, and is not an error. Blocks until deadline_ms at the latest.
 */
int chart_secrets_read(struct kube_client *client, const struct cluster_state *state, int64_t deadline_ms,
		       struct chart_secrets *ret_secrets, struct err *err) __attribute__((warn_unused_result));

#endif
