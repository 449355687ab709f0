/*
 * tasks/backup/restore/catalog_repair.h - makes the catalog's nodes agree with the live gossip members, after a restore
 * or a recovery.
 *
 * An agent that has lost its data has a new node ID. Consul refuses to register it while the catalog has a healthy node
 * with the same name ("Node name consul-0 is reserved by node ...", observed with 1.14.11). Normally, the leader has
 * marked the old node as failed by then. That node stays healthy if it comes from a snapshot, or if the agent was
 * replaced while the cluster had no leader.
 *
 * A session needs its node with a passing check "serfHealth", which the leader adds only once a minute, so the repair
 * adds it at once (Consul's agent/consul/leader.go).
 *
 * This requires the RBAC permissions listed in consul/agent/http.h, and node:write.
 */
#ifndef TASKS_BACKUP_RESTORE_CATALOG_REPAIR_H
#define TASKS_BACKUP_RESTORE_CATALOG_REPAIR_H

#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "consul/run/progress.h"
#include "consul/security/acl_token.h"
#include "util/err.h"
#include "util/str.h"

/*
 * Removes the conflicting nodes, and registers the members that caller->server lists as alive. That server points into
 * `state`. A failed registration is only a warning, because the leader repeats it.
 */
int catalog_repair(const struct acl_caller *caller, const struct cluster_state *state, const struct progress *progress,
		   struct err *err) __attribute__((warn_unused_result));

/* ---------------------------------------------------------------------------------------------- pure */

/*
 * Adds to ret_names the catalog nodes that conflict with a live gossip member, which means that they have the member's
 * name but a different node ID. `nodes` is a response from /v1/catalog/nodes.
 *
 * Also adds a node that is no member, if an agent's pod has its name and another address. The agents of a reinstalled
 * release can join only after the restore. The leader removes a node that is no member within a minute, but not if
 * an agent with that name has joined by then.
 */
int catalog_repair_find_taken(const char *nodes, size_t length, const struct agent_view *view,
			      const struct inventory *inventory, struct strv *ret_names, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns a new array with one request for /v1/catalog/register for each live member that has no passing check
 * "serfHealth" in `checks`, which is a response from /v1/health/state/passing.
 */
cJSON *catalog_repair_registrations(const cJSON *checks, const struct agent_view *view, int64_t rpc_port)
	__attribute__((warn_unused_result));

#endif
