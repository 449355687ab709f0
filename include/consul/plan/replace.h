/* consul/plan/replace.h - selects the PVCs that `replace` deletes. Pure. */
#ifndef CONSUL_PLAN_REPLACE_H
#define CONSUL_PLAN_REPLACE_H

#include "consul/model/cluster_state.h"

struct replace_choice {
	struct strv names, uids; /* The PVCs to delete. */
	struct strv joining;     /* The servers to skip, because an earlier run has just given them a new volume. */
};

/*
 * Selects the PVCs of `pods`, or of all servers if `pods` is empty, that were created before before_s. Fails with
 * ERR_REFUSED if the StatefulSet would not recreate a server's volume. The caller releases *ret_choice even after a
 * failure.
 */
int replace_choose(const struct cluster_state *state, const struct strv *pods, int64_t before_s,
		   struct replace_choice *ret_choice, struct err *err) __attribute__((warn_unused_result));
void replace_choice_release(struct replace_choice *choice);

#endif
