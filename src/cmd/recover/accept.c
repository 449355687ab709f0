#include "accept.h"

int recover_accept_loss(struct change_run *run, bool yes, struct err *err)
{
	const unsigned wants = OBSERVE_FOR_LOSS | OBSERVE_ANY_WORKLOAD;
	struct consul_cluster *cluster = run->cluster;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_free_ char *text = NULL, *command = NULL;

	change_begin_clock(run);
	if (cluster_observe(cluster, wants, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	connect_notify_found(run->context, &state);
	if (yes) {
		cluster_state_release(&state);
		if (change_take_lease(run, err) < 0 ||
		    cluster_observe(cluster, wants, CLUSTER_OBSERVE_MS, &state, err) < 0)
			return -1;
	}
	if (!state.lineage.loss.evidence && state.lineage.at != state.taken_at) {
		err_set(err, ERR_UNAVAILABLE,
		        "cannot check for lost data, because the state of the leader or of the PVCs is unknown");
		return printed_hint_command(err, cluster_target(cluster), "to see why", "health");
	}
	if (!state.lineage.loss.evidence) {
		cmd_print(run->context, "found no data loss to accept");
		return 0;
	}
	text = data_loss_describe(&state.lineage.loss);
	cmd_print(run->context, "%s: %s", text, state.lineage.loss.evidence);
	if (yes) {
		if (cluster_accept_data(cluster, err) < 0)
			return -1;
		cmd_print(run->context, "data loss accepted: the servers continue with their current data");
		return 0;
	}
	command = printed_command(cluster_target(cluster), "recover --accept-data-loss --yes");
	cmd_print(run->context, "dry run: nothing was changed; to continue with the current data, run:");
	cmd_print(run->context, "  %s", command);
	return 0;
}
