/*
 * input.h - what startcheck.c has read, and the pure checks of it: quota.c and nodes.c.
 */
#ifndef CONSUL_STARTCHECK_INPUT_H
#define CONSUL_STARTCHECK_INPUT_H

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"

/* All is borrowed. Lists are their items; NULL: not read. */
struct start_input {
	const cJSON *set;
	const cJSON *template; /* of the next pods */
	bool is_planned;       /* no pod has that template yet */
	const cJSON *admitted; /* a pod of it, with what the namespace adds; NULL: not known */
	const cJSON *pods;     /* of the set */
	const cJSON *quotas;
	const cJSON *nodes;
	const cJSON *volumes; /* the PersistentVolumes of the claims that could be read */
};

/* Both add to state->blockers. */
void startcheck_quotas(const struct start_input *facts, struct cluster_state *state);
void startcheck_nodes(const struct start_input *facts, struct cluster_state *state);

/* The item with this metadata.name; NULL: there is none. */
const cJSON *start_input_find(const cJSON *items, const char *name);

#endif
