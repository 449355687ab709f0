/*
 * consul/run/catalog_remove.h - removes entries of consul/model/catalog/catalog.h that a recent read has found dead.
 *
 * An instance is deleted by compare-and-set. At a live agent, which would register it again, there is none: its address and
 * pod are compared right before. A virtual node is deleted if it is empty right before. A failed agent is pruned.
 *
 * RBAC: as consul/agent/http.h; get on the pods of client agents. ACLs: write on the services and nodes; operator:write for
 * agents; acl:write for tokens.
 */
#ifndef CONSUL_RUN_CATALOG_REMOVE_H
#define CONSUL_RUN_CATALOG_REMOVE_H

#include "consul/observe/cluster.h"

/*
 * Takes the first entries that go in one request or tunnel, *ret_taken of them, and sets the outcome of each. The first
 * reason for an OUTCOME_FAILED goes to refusal. Entries that are not done keep their outcome. Blocks; fails if the leader cannot
 * be asked.
 */
int catalog_remove_some(const struct consul_cluster *cluster, const struct cluster_state *state, struct catalog_entry **entries,
			size_t count, size_t *ret_taken, struct err *refusal, struct err *err) __attribute__((warn_unused_result));

#endif
