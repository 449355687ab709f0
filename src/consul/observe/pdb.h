/*
 * consul/observe/pdb.h - finds the PodDisruptionBudgets that select the servers' pods. This module sends no requests.
 *
 * Kubernetes never evicts a pod that more than one budget selects (the eviction API returns 500). Source:
 * pkg/registry/core/pod/storage/eviction.go in Kubernetes. An empty selector selects every pod of the namespace in
 * policy/v1, but no pod in policy/v1beta1.
 */
#ifndef CONSUL_OBSERVE_PDB_H
#define CONSUL_OBSERVE_PDB_H

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"

/* Holds the lists as the API server returned them. */
#define PDB_SUBJECT "PodDisruptionBudgets" /* The subject of the gap. */

struct pdb_input {
	const cJSON *budgets;
	bool old_policy;       /* Whether the budgets use policy/v1beta1. */
	const cJSON *pods;     /* The pods of the namespace, or only of the StatefulSet. */
	/* The labels of the pod template. The budgets are matched against them if no server has a pod. */
	const cJSON *template_labels;
};

/* Fills state->budget, or records a gap if a budget is invalid. The state's servers must already be known. */
void pdb_find(const struct pdb_input *input, struct cluster_state *state);

#endif
