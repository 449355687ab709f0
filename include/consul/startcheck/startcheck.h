/*
 * consul/startcheck/startcheck.h - finds what would keep the next pod of a server from running
 * (consul/model/start_blocker.h): a Secret, ConfigMap or ServiceAccount that is gone, the namespace's admission rules, its
 * ResourceQuotas, and the nodes.
 *
 * Changes nothing: the pod that it creates is a dry run. What cannot be read is noted as not checked, and is no blocker.
 * It does not see an image that cannot be pulled, and nodes that other pods have filled.
 *
 * RBAC, all optional: get on those objects and on persistentvolumes; create and list on pods; list on resourcequotas and nodes.
 */
#ifndef CONSUL_STARTCHECK_STARTCHECK_H
#define CONSUL_STARTCHECK_STARTCHECK_H

#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"
#include "util/str.h"

/* What a deploy is about to apply. Borrowed. */
struct startcheck_plan {
	const cJSON *template;      /* the pod template */
	const struct strv *objects; /* that it creates or completes: "secret/consul-tls" */
};

/*
 * Replaces state->blockers. plan: NULL for the template that the StatefulSet has. Blocks for three round trips, until
 * deadline_ms at most; fails if the API server does not answer, and the blockers are then those that were found.
 */
int startcheck(struct kube_client *client, const struct startcheck_plan *plan, int64_t deadline_ms,
	       struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

#endif
