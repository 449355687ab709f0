/* Servers that would elect a second leader before the user can delete their claims. */
#include "consul/model/data_volume.h"
#include "consul/run/progress.h"
#include "planner.h"
#include "util/format.h"
#include "util/mem.h"

/* Kubernetes is replacing its pod, and the next pod will have the same data. */
static bool is_being_replaced(const struct recovery_planner *planner, const struct server *server)
{
	const struct cluster_state *state = planner->state;
	struct data_volume home;

	if (!server || !cluster_state_wants(state, server))
		return false;
	/* With OrderedReady the recovery lets missing pods start, one at a time: only a single voter elects itself. */
	if (!server->has_pod)
		return planner->recovery->quorum.voters == 1 && state->claims_known &&
		       state->set.claim_templates.count > 0;
	home = data_volume_of(state, server);
	return server->pod.deleting && !server->pod.node_lost && data_volume_outlives_pod(&home);
}

bool recovery_refuse_second_leader(struct recovery_planner *planner)
{
	struct recovery *recovery = planner->recovery;
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *names = NULL, *command = NULL;

	for (size_t i = 0; i < recovery->count; i++) {
		const struct recovery_server *row = &recovery->servers[i];

		if (row->role == ROLE_RETURNS && row->voter && is_being_replaced(planner, row->server))
			strv_add(&pods, row->name);
	}
	if ((int64_t)pods.count < recovery->quorum.quorum)
		return false;
	names = list_names(&pods);
	command = printed_command(cluster_state_target(planner->state), "health --watch");
	replace_string(&recovery->hint, xasprintf("see what the restart waits for: %s\n"
	                                          "to recover without a server's data, delete its claim first",
	                                          command));
	return recovery_refuse(planner, true, ERR_REFUSED,
	                       "Kubernetes is restarting a quorum (%s): a recovery would lead to two leaders", names);
}
