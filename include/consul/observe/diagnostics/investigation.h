/*
 * consul/observe/diagnostics/investigation.h - fills diagnostics.investigation for a state that shows a problem, and
 * quotes the logs of the containers that keep a server from becoming ready. Commands use this module through
 * cluster_investigate.
 *
 * The functions block until their deadline at the latest, and fail only when interrupted.
 *
 * Optional RBAC: list on events and controllerrevisions; get on pods/log; get on the pods' ConfigMaps and Secrets, of
 * which only the metadata is read. The connection tests need the permissions listed in kube/stream/exec.h.
 */
#ifndef CONSUL_OBSERVE_INVESTIGATION_H
#define CONSUL_OBSERVE_INVESTIGATION_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "consul/observe/store.h"

int investigate(struct store *store, const struct access *access, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Runs connection tests in the containers if responding servers cannot reach each other or have no leader. Each of the
 * first nine servers connects to the ports of the others, and resolves the names in its retry_join. Requires a shell,
 * and either bash or nc. This is one part of investigate().
 */
int connection_tests_run(struct kube_client *client, const struct access *access, struct cluster_state *state,
			 int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Tests the connection from the leader to the gossip port of up to 16 of the machines in names, and stores the results
 * in the inventory. The machines are not tested if exec is unavailable, or if the container has neither bash nor nc.
 * Fails only when interrupted.
 */
int connection_tests_run_machines(struct kube_client *client, const struct access *access, const struct strv *names,
				  struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Opens TCP connections from a server's container. `wanted` gives `to`, `host` and `port` of each test, and the hosts
 * must be IP addresses. Sets `tests` or `tests_err` in ret_results. Fails only when interrupted.
 */
int connection_tests_run_from(struct kube_client *client, const struct server *from, const struct connection_test *wanted,
			      size_t count, int64_t deadline_ms, struct investigation *ret_results, struct err *err)
	__attribute__((warn_unused_result));

#endif
