/* tasks/rotate/token_ops_kube.h - implements the operations of tasks/rotate/tokens.h on a real cluster. */
#ifndef TASKS_ROTATE_TOKEN_OPS_KUBE_H
#define TASKS_ROTATE_TOKEN_OPS_KUBE_H

#include "tasks/rotate/tokens.h"

/* The caller sets the members of the first group, which are borrowed, and initializes the others to zero. */
struct token_rotation_kube {
	struct consul_cluster *cluster;
	struct progress progress;
	int64_t deadline_ms;

	const struct cluster_state *state; /* The last observation. */
	cJSON *record;                     /* The ConfigMap NAME-clients as it was last read, or NULL. */
};

void token_rotation_kube_release(struct token_rotation_kube *kube);

/* The result borrows `kube`. */
struct token_rotation_ops token_rotation_ops_kube(struct token_rotation_kube *kube);

#endif
