#include "tasks/recover/accept_loss.h"

#include "consul/model/unfinished.h"

bool loss_needs_acceptance(const struct cluster_state *state)
{
	return state->lineage.loss.evidence || unfinished_has(&state->unfinished, UNFINISHED_RESTORE);
}

int loss_plan_acceptance(struct consul_cluster *cluster, const struct progress *progress, struct cluster_state *state,
                         struct promises *ret, struct err *err)
{
	const struct data_loss *loss = &state->lineage.loss;

	cluster_state_release(state);
	if (cluster_observe(cluster, OBSERVE_FOR_LOSS | OBSERVE_ANY_WORKLOAD, CLUSTER_OBSERVE_MS, state, err) < 0)
		return -1;
	progress_found(progress, state);
	if (!loss->evidence && state->lineage.at != state->taken_at) {
		err_set(err, ERR_UNAVAILABLE,
		        "cannot check for lost data, because the state of the leader or of the PVCs is unknown");
		return printed_hint_command(err, cluster_target(cluster), "to see why", "health");
	}
	promises_add(ret, PROMISE_TARGET, state->set.uid, "statefulset.apps/%s is the one that was shown",
	             state->set.name);
	ret->is_idle = !loss_needs_acceptance(state);
	return 0;
}
