/*
 * consul/observe/investigation.h - fills diagnostics.investigation of a state in which something is wrong, and quotes
 * the containers that hold a server up. Commands get it through cluster_investigate.
 *
 * Both functions block until deadline_ms at the latest, and fail only when interrupted.
 *
 * RBAC, optional: list on events, controllerrevisions and networkpolicies; get on pods/log, and on the pods' ConfigMaps and
 * Secrets, of which only the metadata is read; as kube/stream/exec.h for the connections.
 */
#ifndef CONSUL_OBSERVE_INVESTIGATION_H
#define CONSUL_OBSERVE_INVESTIGATION_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

int investigate(struct kube_client *client, const struct access *access, struct cluster_state *state, int64_t deadline_ms,
		struct err *err) __attribute__((warn_unused_result));

/*
 * Its part in the containers, if servers that answer do not reach each other: each connects to the others' ports, and resolves
 * the names of its retry_join. Needs a shell, and bash or nc.
 */
int connection_tests_run(struct kube_client *client, const struct access *access, struct cluster_state *state,
			 int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Lets the leader connect to the gossip port of each named machine, and stores the results in the inventory. Without exec, or
 * without those programs, the machines stay untested. Fails only when interrupted.
 */
int connection_tests_run_machines(struct kube_client *client, const struct access *access, const struct strv *names,
				  struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
