/*
 * input.h - what startcheck.c has read, and the pure checks of it: quota.c and nodes.c.
 */
#ifndef CONSUL_STARTCHECK_INPUT_H
#define CONSUL_STARTCHECK_INPUT_H

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"

/* All is borrowed. Lists are their items; NULL: not read. */
struct foresight {
	const cJSON *set;
	const cJSON *template; /* of the next pods */
	bool is_planned;       /* no pod has that template yet */
	const cJSON *admitted; /* a pod of it, with what the namespace adds; NULL: not known */
	const cJSON *pods;     /* of the set */
	const cJSON *quotas;
	const cJSON *nodes;
	const cJSON *volumes; /* the PersistentVolumes of the claims that could be read */
};

/* Both add to snapshot->obstacles. */
void foresee_quotas(const struct foresight *sight, struct snapshot *snapshot);
void foresee_nodes(const struct foresight *sight, struct snapshot *snapshot);

/* The item with this metadata.name; NULL: there is none. */
const cJSON *foresight_find(const cJSON *items, const char *name);

#endif
