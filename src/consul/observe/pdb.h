/*
 * consul/observe/pdb.h - which PodDisruptionBudgets select the servers' pods. Pure.
 *
 * Kubernetes evicts no pod that more than one budget selects (the eviction API answers 500). Source: kubernetes
 * pkg/registry/core/pod/storage/eviction.go; policy/v1: an empty selector selects every pod of the namespace, in
 * policy/v1beta1 none.
 */
#ifndef CONSUL_OBSERVE_PDB_H
#define CONSUL_OBSERVE_PDB_H

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"

/* What was read: Lists as the API server sent them. */
struct pdb_input {
	const cJSON *budgets;
	bool old_policy;       /* they have policy/v1beta1 */
	const cJSON *pods;     /* of the namespace, or only of the StatefulSet */
	const cJSON *template_labels; /* used if no server has a pod */
};

/* Fills state->budget, after its servers. state->budget.err says why it cannot. */
void pdb_find(const struct pdb_input *input, struct cluster_state *state);

#endif
