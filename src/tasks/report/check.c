#include "tasks/report/check.h"

#include "consul/observe/store.h"
#include "consul/observe/template/applied_once.h"
#include "consul/observe/start/gossip_key.h"
#include "tasks/advice/advice.h"
#include "tasks/report/examine.h"

static bool logs_wrong_gossip_key(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		ARRAY_FOR_EACH (group, server->diagnostics.log.groups, server->diagnostics.log.group_count)
			if (strstr(group->words, "keys could decrypt") &&
			    server->diagnostics.log.of[LOG_ERROR_GOSSIP].count > 0)
				return true;
	return false;
}

static int compare_gossip_key(const struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
{
	_cleanup_err_ struct err reason = ERR_INIT;

	if (startcheck_gossip_key(cluster, state, &reason, err) < 0)
		return -1;
	if (state->blockers.is_key_unchecked)
		err_set(&reason, ERR_FAILED, "Consul did not list its keyring");
	inventory_add_gap(&state->inventory, "the gossip key in the Secret", &reason);
	return 0;
}

int health_check(struct consul_cluster *cluster, struct health_depth depth, int64_t timeout_ms,
                 struct cluster_state *ret_state, struct assessment *ret_assessment, struct err *err)
{
	const unsigned wants = OBSERVE_FOR_HEALTH | (depth.is_deep ? OBSERVE_DEEP | OBSERVE_HOLDERS : 0);

	if (cluster_observe(cluster, wants, timeout_ms, ret_state, err) < 0)
		return -1;
	if (depth.is_repeated) {
		/* No investigation follows, so the Secrets need not stay in memory until the next check. */
		store_free(TAKE(cluster->store));
		advice_assess(ret_state, ret_assessment);
		return 0;
	}
	if ((depth.compares_settings || logs_wrong_gossip_key(ret_state)) &&
	    compare_gossip_key(cluster, ret_state, err) < 0)
		return -1;
	if (depth.compares_settings && applied_once_read(cluster, ret_state, err) < 0)
		return -1;
	return examine(cluster, ret_state, ret_assessment, err);
}

bool health_clients_are_ready(const struct inventory *inventory)
{
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		if (workload->component >= COMPONENT_MESH)
			continue;
		if (inventory_unready_pod(workload) || inventory_missing_pods(workload) > 0)
			return false;
		if (workload->ready == 0 && workload->desired > 0)
			return false;
	}
	return true;
}
