/*
 * consul/run/catalog_remove.h - removes catalog entries (consul/model/catalog/catalog.h) that a recent read found to be
 * dead.
 *
 * A service instance is deleted from the catalog with compare-and-set. If its agent is alive, the instance is instead
 * deregistered at that agent, which would otherwise register it again. The agent API has no compare-and-set, so the
 * plugin first checks that the instance still has the same address and pod. A virtual node is read again just before
 * its deletion, and is deleted only if it is empty. A failed agent is pruned from the member list.
 *
 * Required RBAC permissions: those in consul/agent/http.h, and get on the pods of client agents. Required ACL
 * permissions: write on the services and nodes, operator:write for agents, and acl:write for tokens.
 */
#ifndef CONSUL_RUN_CATALOG_REMOVE_H
#define CONSUL_RUN_CATALOG_REMOVE_H

#include "consul/observe/cluster.h"

/*
 * Removes as many entries from the start of `entries` as can be sent in one batch, and sets their outcomes. *ret_taken
 * is the size of the batch. The reason for the first OUTCOME_FAILED is stored in `refusal`. Entries that were not
 * processed keep their outcome. This function blocks. It fails if the Lease was lost, if the leader cannot be reached,
 * or if Consul rejects a transaction as a whole.
 */
int catalog_remove_some(const struct consul_cluster *cluster, const struct cluster_state *state, struct catalog_entry **entries,
			size_t count, size_t *ret_taken, struct err *refusal, struct err *err) __attribute__((warn_unused_result));

#endif
