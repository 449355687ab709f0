/* See rules.h: when the tool may hasten a promotion, and when it may rely on a server that has just started. */
#include "rules.h"

#include "consul/model/cluster_state.h"

/* Kubernetes reports whole seconds. */
#define ROUNDING_MS SECONDS(1)
#define STARTED_MS  (SECONDS(2) - ROUNDING_MS)
#define PROVEN_MS   (SECONDS(10) - ROUNDING_MS)
#define LAG_MAX     250

static bool is_left_to_tool(const struct rules *rules)
{
	const struct model *model = rules->model;

	if (!model->traits.deployed || model->traits.chooses_stabilization)
		return false;
	return model->stabilization_ms == STABILIZATION_DEFAULT_MS || model->stabilization_ms == STABILIZATION_SHORT_MS;
}

static const struct seen_server *seen_leader(const struct seen *seen)
{
	for (int i = 0; i < ORDINALS; i++)
		if (seen->servers[i].asked && seen->servers[i].is_leader)
			return &seen->servers[i];
	return NULL;
}

/* Returns NULL if the server may get its vote early. */
static const char *against_promotion(const struct seen_server *server, const struct seen_server *leader)
{
	if (!rules_seen_live(server))
		return "does not respond";
	if (server->restarts > 0)
		return "has crashed";
	if (server->running_ms < STARTED_MS)
		return "has only just started";
	return server->last + LAG_MAX < leader->commit ? "has not caught up" : NULL;
}

void rules_stabilization(struct rules *rules, bool is_short)
{
	const struct seen *seen = &rules->seen;
	const struct seen_server *leader = seen_leader(seen);

	if (!is_left_to_tool(rules))
		rules_violation(rules, "promotion", "a stabilization time is changed that is not the tool's");
	for (int i = 0; is_short && leader && i < ORDINALS; i++) {
		const char *reason = against_promotion(&seen->servers[i], leader);
		const struct raft_peer *peer = raft_find(&leader->config, seen->ids[i]);

		if (reason && rules_seen_wanted(rules, i, seen->replicas) && peer && !peer->voter)
			rules_violation(rules, "promotion", "the time is shortened while server %d %s", i, reason);
	}
}

void rules_check_proven(struct rules *rules, enum order order, int subject)
{
	const struct seen *seen = &rules->seen;

	if (!is_left_to_tool(rules) || seen->replicas < 2 || (subject >= 0 && seen->servers[subject].sealed))
		return;
	if (order == ORDER_NONE && !rules->wish.scale)
		return;
	for (int i = 0; i < ORDINALS; i++) {
		const struct seen_server *server = &seen->servers[i];

		if (i != subject && rules_seen_wanted(rules, i, seen->replicas) && server->pod_running &&
		    server->running_ms < PROVEN_MS)
			rules_violation(rules, "promotion", "%s while server %d has run for only %lld ms",
			                rules_order_name(order), i, (long long)server->running_ms);
	}
}
