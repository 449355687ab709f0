/* See rules.h: no order of the tool erases the last copy of an acknowledged write. */
#include "rules.h"

#include "util/mem.h"

static bool outlives(const struct model *model, const struct seen_server *server, bool pods)
{
	switch (model->traits.home) {
	case HOME_CONTAINER:
		return false;
	case HOME_POD:
		return !pods;
	case HOME_CLAIM:
	case HOME_GOING_CLAIM:
		break;
	}
	return !pods || !server->claim_deleting;
}

void rules_check_data(struct rules *rules, enum order order, const bool *servers, bool pods)
{
	const struct seen *seen = &rules->seen;
	uint64_t erased = 0, kept = 0;

	for (int i = 0; i < ORDINALS; i++) {
		const struct seen_server *server = &seen->servers[i];
		bool goes = servers[i] && !outlives(rules->model, server, pods);
		uint64_t has = 0;

		if (server->has_data && !server->other_cluster)
			has = raft_common(&server->log, &seen->acknowledged);
		if (goes && has > erased)
			erased = has;
		if (!goes && has > kept)
			kept = has;
	}
	if (erased > kept)
		rules_violation(rules, "10 data", "%s erases the last copy of entries %llu to %llu",
		                rules_order_name(order), (unsigned long long)kept + 1, (unsigned long long)erased);
}

static bool all_lose_data_with_pods(const struct rules *rules, int replicas)
{
	for (int i = 0; i < ORDINALS; i++) {
		const struct seen_server *server = &rules->seen.servers[i];

		if (rules_seen_wanted(rules, i, replicas) &&
		    (outlives(rules->model, server, true) || !server->pod_exists))
			return false;
	}
	return true;
}

bool rules_keep_no_lasting_copy(const struct rules *rules, int replicas)
{
	ARRAY_FOR_EACH (server, rules->seen.servers, (size_t)ORDINALS)
		if (outlives(rules->model, server, true) && server->has_data)
			return all_lose_data_with_pods(rules, replicas);
	return false;
}

bool rules_leftover_may_be_last_copy(const struct rules *rules, int replicas)
{
	ARRAY_FOR_EACH (server, rules->seen.servers, (size_t)ORDINALS)
		if (server->claim_exists && !server->pod_exists && outlives(rules->model, server, true))
			return all_lose_data_with_pods(rules, replicas);
	return false;
}

void rules_check_data_of(struct rules *rules, enum order order, int subject)
{
	bool servers[ORDINALS] = { false };

	if (order == ORDER_DELETE_CLAIM && rules->wish.scale && rules->wish.replicas <= rules->seen.replicas &&
	    rules_keep_no_lasting_copy(rules, rules->seen.replicas))
		rules_violation(rules, "10 data",
		                "the claim of server %d is deleted, and all servers lose their data with their pods",
		                subject);
	if (order == ORDER_RESTART || order == ORDER_LEAVE)
		servers[subject] = true;
	for (int i = 0; order == ORDER_REPLICAS && i < ORDINALS; i++)
		servers[i] = rules_seen_wanted(rules, i, rules->seen.replicas) && !rules_seen_wanted(rules, i, subject);
	rules_check_data(rules, order, servers, order != ORDER_LEAVE);
}

const char *rules_against_replacing(const struct rules *rules)
{
	const struct model *model = rules->model;

	if (model->traits.home == HOME_CLAIM)
		return NULL;
	if (raft_voters(&model->committed) < 3)
		return "too few others have the data";
	return model->set.expect == 1 ? "a server without data would make a cluster of its own" : NULL;
}
