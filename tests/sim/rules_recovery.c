/* See rules.h: what a recovery may do, what it must not lose, and when to refuse it is wrong. */
#include "rules.h"

/* A new claim must be so much younger than a voter's: clocks differ, and count in seconds. */
#define FRESH_MS SECONDS(60)

/* The one of these with the newest log; NULL: none has one. */
static const struct seen_server *best_of(const struct seen *seen, const bool *servers)
{
	const struct seen_server *best = NULL;

	for (int i = 0; i < ORDINALS; i++)
		if (servers[i] && seen->servers[i].has_data &&
		    (!best || raft_is_longer(&seen->servers[i].log, &best->log)))
			best = &seen->servers[i];
	return best;
}

/* For a server that answered. */
static bool is_led(const struct seen *seen)
{
	for (int i = 0; i < ORDINALS; i++)
		if (seen->servers[i].asked && !seen->servers[i].half && seen->servers[i].leader_ip)
			return seen->led;
	return false;
}

/*
 * The peers of a peers.json are in no log entry: a server that lacks only them does not get them from the leader. To
 * give it the leader's peers changes nothing for the others.
 */
static bool is_catching_up(const struct seen *seen, const bool *servers, const struct raft_config *peers)
{
	for (int i = 0; i < ORDINALS; i++) {
		if (servers[i] && (!seen->servers[i].asked || seen->servers[i].is_leader ||
		                   rules_same_peers(&seen->servers[i].config, peers)))
			return false;
		if (seen->servers[i].asked && seen->servers[i].is_leader &&
		    !rules_same_peers(&seen->servers[i].config, peers))
			return false;
	}
	return true;
}

static void check_leaderless(struct rules *rules, const bool *servers, const struct raft_config *peers)
{
	if ((rules->wish.forced ? is_led(&rules->seen) : rules->seen.led) &&
	    !is_catching_up(&rules->seen, servers, peers))
		rules_violation(rules, "recovery", "peers.json is put in while there is a leader");
}

/* Every peer is one of these, as it is now, and every one of these is a peer. */
static void check_named(struct rules *rules, const bool *servers, const struct raft_config *peers)
{
	const struct seen *seen = &rules->seen;
	bool named[ORDINALS] = { false };

	for (int i = 0; i < peers->count; i++) {
		int ordinal = 0;

		while (ordinal < ORDINALS && seen->ids[ordinal] != peers->peers[i].id)
			ordinal++;
		if (ordinal == ORDINALS || !seen->servers[ordinal].has_data) {
			rules_violation(rules, "recovery", "peer %d is nobody who has data", peers->peers[i].id);
			continue;
		}
		named[ordinal] = true;
		if (peers->peers[i].ip != seen->servers[ordinal].pod_ip)
			rules_violation(rules, "recovery", "server %d has address %d, not %d", ordinal,
			                seen->servers[ordinal].pod_ip, peers->peers[i].ip);
	}
	for (int i = 0; i < ORDINALS; i++)
		if (servers[i] ? !named[i] : named[i] && !seen->led)
			rules_violation(rules, "recovery", "server %d %s", i,
			                servers[i] ? "is crashed, and is no peer" : "is a peer, and is not crashed");
	if (raft_voters(peers) == 0)
		rules_violation(rules, "recovery", "none of the peers votes");
}

static bool has_data(const struct server_truth *server)
{
	return server->claim.exists && server->claim.data.log.last > 0 && server->trouble != TROUBLE_CORRUPT;
}

/* The voter could elect the candidate: by its log, if it runs or may return. */
static bool could_vote(const struct model *model, int voter, int candidate)
{
	const struct server_truth *server = &model->servers[voter];
	const struct raft_data *data = &model->servers[candidate].claim.data;
	const struct raft_peer *peer = raft_find(&data->config, server->claim.data.id);

	return peer && peer->voter && has_data(server) && !model->rules->written_off[server->claim.data.id] &&
	       !raft_is_longer(&server->claim.data.log, &data->log);
}

/* By all who have their data; running: by those that run. */
static bool could_lead(const struct model *model, int ordinal, bool running)
{
	const struct raft_data *data = &model->servers[ordinal].claim.data;
	int votes = 0;

	if (data->cluster || is_foreign(model, ordinal) || !could_vote(model, ordinal, ordinal))
		return false;
	for (int i = 0; i < ORDINALS; i++)
		votes += could_vote(model, i, ordinal) && (!running || model->servers[i].agent.up);
	return votes > raft_voters(&data->config) / 2;
}

/* The note names the server; without a pod, and with another name or an invisible claim, it cannot. */
static bool is_told(const struct rules *rules, int ordinal)
{
	bool nameless = !rules_seen_wanted(rules, ordinal, rules->seen.replicas) &&
	                (rules->model->traits.own_names || !rules->seen.claims_listed);

	return rules->wish.told[ordinal] || (nameless && rules->wish.told_some);
}

/* As long as a quorum of the voters has its data, they need no help. */
static void check_quorum_gone(struct rules *rules, const bool *servers)
{
	const struct model *model = rules->model;

	for (int i = 0; i < ORDINALS; i++) {
		bool told = true;
		int votes = 0;

		if (!could_lead(model, i, false))
			continue;
		/* Without a token the server does not report which peers vote. It keeps all its data. */
		if (servers[i] && rules->seen.servers[i].half && raft_voters(&model->servers[i].claim.data.config) == 1)
			continue;
		for (int k = 0; k < ORDINALS; k++) {
			votes += could_vote(model, k, i) && !is_told(rules, k);
			told &= !could_vote(model, k, i) || servers[k] || is_told(rules, k);
		}
		if (rules->wish.forced && (told || votes <= raft_voters(&model->servers[i].claim.data.config) / 2))
			continue;
		rules_violation(rules, "recovery", "enough voters still have their data for server %d to be elected%s",
		                i, rules->wish.forced ? ", and nobody was told of those left out" : "");
		return;
	}
}

/* Data that only this server has would be lost. */
static void check_left_out(struct rules *rules, const bool *servers, const struct seen_server *best)
{
	const struct seen *seen = &rules->seen;

	for (int i = 0; i < ORDINALS; i++) {
		const struct seen_server *server = &seen->servers[i];

		if (servers[i] || !server->has_data || server->other_cluster || rules->written_off[seen->ids[i]] ||
		    (!best->other_cluster && !raft_is_longer(&server->log, &best->log)))
			continue;
		if (!rules->wish.forced || !is_told(rules, i))
			rules_violation(
			    rules, "recovery",
			    "server %d is discarded, with entry %llu of term %llu; the best of the others "
			    "has %llu of term %llu",
			    i, (unsigned long long)server->log.last, (unsigned long long)raft_last_term(&server->log),
			    (unsigned long long)best->log.last, (unsigned long long)raft_last_term(&best->log));
	}
}

/* The user has confirmed a plan, and no other. */
static void check_confirmed(struct rules *rules, const bool *servers)
{
	for (int i = 0; i < ORDINALS; i++)
		if (servers[i] != rules->wish.confirmed[i])
			rules_violation(rules, "recovery", "server %d gets %s peers.json, unlike in the confirmed plan",
			                i, servers[i] ? "a" : "no");
}

/*
 * Whose log must be kept. Where a server has refused the token, --force promises only that of an elected voter, and
 * says so. A voter is elected only if its log is as new as those of a majority. With one unknown log the best voter
 * must win.
 */
static const struct seen_server *promised(const struct rules *rules, const bool *servers,
                                          const struct raft_config *peers, const struct seen_server *best)
{
	const struct seen *seen = &rules->seen;
	const struct seen_server *least = NULL;
	bool voters[ORDINALS];
	int blind = 0;

	for (int i = 0; i < ORDINALS; i++) {
		const struct raft_peer *peer = raft_find(peers, seen->ids[i]);

		voters[i] = servers[i] && peer && peer->voter;
		blind += servers[i] && seen->servers[i].half && is_told(rules, i);
	}
	for (int left = blind > 1 ? (raft_voters(peers) + 1) / 2 : 1; left > 0 && best_of(seen, voters); left--) {
		least = best_of(seen, voters);
		voters[least - seen->servers] = false;
	}
	return rules->wish.forced && blind > 0 && least ? least : best;
}

void rules_recover(struct rules *rules, const bool *servers, const struct raft_config *peers)
{
	const struct seen_server *best = best_of(&rules->seen, servers);

	rules->orders++;
	if (!rules->wish.recover)
		rules_violation(rules, "9 wishes", "peers.json is put in, and nobody asked for a recovery");
	if (rules->blind || !rules->seen.any)
		rules_violation(rules, "recovery", "without a look");
	rules_check_data(rules, ORDER_CRASH, servers, false);
	check_leaderless(rules, servers, peers);
	check_named(rules, servers, peers);
	if (!rules->seen.led || !is_catching_up(&rules->seen, servers, peers))
		check_quorum_gone(rules, servers);
	/* To get the leader's peers discards nothing. */
	if (!best || (rules->seen.led && is_catching_up(&rules->seen, servers, peers)))
		return;
	check_confirmed(rules, servers);
	check_left_out(rules, servers, best);
	rules->kept = raft_common(&promised(rules, servers, peers, best)->log, &rules->model->acknowledged);
}

void rules_recover_id(struct rules *rules, int ordinal, int id)
{
	const struct claim *claim = &rules->model->servers[ordinal].claim;

	if (id != claim->data.id && id != claim->former_id && id != rules->seen.ids[ordinal])
		rules_violation(rules, "recovery", "server %d gets the id %d, which it never had", ordinal, id);
	rules->seen.ids[ordinal] = id;
}

void rules_recovered(struct rules *rules, int ordinal)
{
	struct model *model = rules->model;

	/* A file that was left behind while the others continue: the server gets the leader's data. */
	if (model->servers[ordinal].claim.data.cluster || raft_leader(model) >= 0)
		return;
	raft_cut(&model->acknowledged, rules->kept);
	for (int i = 0; i < ORDINALS; i++)
		if (has_data(&model->servers[i]))
			rules->written_off[model->servers[i].claim.data.id] =
			    !raft_find(&model->servers[ordinal].claim.data.config, model->servers[i].claim.data.id);
}

void rules_tidy(struct rules *rules, int ordinal)
{
	rules->orders++;
	if (!rules->wish.recover)
		rules_violation(rules, "9 wishes", "peers.json of server %d is removed, and nobody asked", ordinal);
	if (!is_led(&rules->seen))
		rules_violation(rules, "recovery", "peers.json of server %d is removed without a leader", ordinal);
}

/* A server said that it is the leader; it may have stepped down since. */
static bool saw_leader(const struct seen *seen)
{
	for (int i = 0; i < ORDINALS; i++)
		if (seen->servers[i].asked && seen->servers[i].is_leader)
			return true;
	return false;
}

void rules_recovery_done(struct rules *rules)
{
	const struct model *model = rules->model;

	/* While faults go on, it may have been so a moment ago. */
	if (model->now <= model->quiet_at + SHAKEN_MS)
		return;
	if (raft_leader(model) < 0 && !saw_leader(&rules->seen))
		rules_violation(rules, "recovery", "it says it is done, and there is no leader");
	for (int i = 0; i < ORDINALS; i++)
		if (model->servers[i].agent.up && model->servers[i].claim.peers_waiting)
			rules_violation(rules, "recovery", "it says it is done, and a peers.json waits for server %d",
			                i);
}

/* --------------------------------------------------------------------------------- wrong to refuse */

/* The last contact of a running server with data to a leader. */
static int64_t heard_at(const struct model *model)
{
	int64_t at = -HOURS(1000);

	for (int i = 0; i < ORDINALS; i++) {
		const struct agent *agent = &model->servers[i].agent;
		int64_t heard = agent->heard_at > agent->started_at ? agent->heard_at : agent->started_at;

		if (agent->up && has_data(&model->servers[i]) && heard > at)
			at = heard;
	}
	return at;
}

static const char *against_server(const struct model *model, int ordinal)
{
	const struct server_truth *server = &model->servers[ordinal];

	if (!server->claim.exists)
		return NULL;
	if (server->trouble != TROUBLE_NONE)
		return "a server with data does not start";
	if (server->agent.up)
		return has_data(server) && !raft_find(&server->claim.data.config, server->claim.data.id)
		           ? "a server has data and is no peer"
		           : NULL;
	if (has_data(server) || server->claim.created_at <= heard_at(model) + FRESH_MS)
		return "a server may come back with its data";
	if (server->pod.phase == PHASE_NONE || server->pod.created_at >= server->claim.created_at + FRESH_MS / 2)
		return "nobody can tell what an earlier pod has written to a claim";
	return NULL;
}

/* Two of those that run with data do not know the same voters: the leader could not tell all its last change. */
static bool has_dissent(const struct model *model)
{
	const struct raft_config *first = NULL;

	for (int i = 0; i < ORDINALS; i++) {
		const struct server_truth *server = &model->servers[i];
		const struct raft_config *config = &server->claim.data.config;

		if (!server->agent.up || !has_data(server))
			continue;
		if (first && !rules_same_peers(first, config))
			return true;
		first = config;
	}
	return false;
}

/* By the peers of a server that runs. */
static bool has_single_voter(const struct model *model)
{
	for (int i = 0; i < ORDINALS; i++)
		if (model->servers[i].agent.up && raft_voters(&model->servers[i].claim.data.config) == 1)
			return true;
	return false;
}

/* Several servers run with data, and one of them does not tell how new it is. */
static bool has_unknown_log(const struct model *model)
{
	int running = 0, refusing = 0;

	for (int i = 0; i < ORDINALS; i++) {
		bool counts = model->servers[i].agent.up && has_data(&model->servers[i]);

		running += counts;
		refusing += counts && refuses_token(model, i);
	}
	return running > 1 && refusing > 0;
}

static bool share_an_address(const struct raft_config *a, const struct raft_config *b)
{
	for (int i = 0; i < a->count; i++)
		for (int k = 0; k < b->count; k++)
			if (a->peers[i].ip == b->peers[k].ip)
				return true;
	return false;
}

/* Without a token a server tells only the addresses of its peers, and an old claim has old ones. */
static bool look_split_without_token(const struct model *model)
{
	for (int i = 0; i < ORDINALS; i++) {
		for (int k = 0; k < ORDINALS; k++) {
			const struct server_truth *a = &model->servers[i], *b = &model->servers[k];

			if (a->agent.up && has_data(a) && refuses_token(model, i) && b->agent.up && has_data(b) &&
			    !share_an_address(&a->claim.data.config, &b->claim.data.config))
				return true;
		}
	}
	return false;
}

bool rules_look_split(const struct model *model)
{
	for (int i = 0; i < ORDINALS; i++) {
		const struct raft_config *config = &model->servers[i].claim.data.config;

		for (int k = 0; k < i && model->servers[i].agent.up && has_data(&model->servers[i]); k++) {
			const struct raft_config *other = &model->servers[k].claim.data.config;
			int common = 0;

			for (int n = 0; n < config->count; n++)
				common += raft_find(other, config->peers[n].id) != NULL;
			if (common == 0 && model->servers[k].agent.up && has_data(&model->servers[k]))
				return true;
		}
	}
	return false;
}

const char *rules_against_recovery(const struct rules *rules, bool force)
{
	const struct model *model = rules->model;
	int left = 0;

	if (raft_leader(model) >= 0)
		return "there is a leader";
	if (rules_is_split(rules) || rules_look_split(model))
		return "there are two clusters";
	if (look_split_without_token(model))
		return "without a token they look like two clusters";
	if (model->traits.no_shell)
		return "nothing can be done by exec";
	if (model->traits.home == HOME_CONTAINER)
		return "the data goes with the container";
	if (!force && (model->traits.claims_hidden || !has_claims(model)))
		return "nobody can tell what is on the claims";
	if (!force && model->traits.own_names)
		return "nobody can tell whose the servers are that are gone";
	if (!force && has_unknown_log(model))
		return "without a token the logs cannot be compared";
	if (!force && has_dissent(model))
		return "those that are left have different peers";
	for (int i = 0; i < ORDINALS; i++) {
		const struct server_truth *server = &model->servers[i];
		const char *against = against_server(model, i);

		if (server->agent.up && has_data(server)) {
			if (could_lead(model, i, true))
				return "those that run may elect a leader";
			left += raft_find(&server->claim.data.config, server->claim.data.id) != NULL;
		}
		if (server->agent.up && has_data(server) && !wanted(model, i))
			return "Kubernetes is about to stop a server with data";
		if (server->pod.deleting && wanted(model, i) && could_lead(model, i, false))
			return "Kubernetes is restarting a server that can be elected";
		if (server->pod.phase == PHASE_NONE && server->claim.exists && wanted(model, i) &&
		    has_single_voter(model))
			return "Kubernetes will start a server that may be the only voter";
		if (!force && against)
			return against;
	}
	return left > 0 ? NULL : "nothing runs that has data";
}

/* The only server runs with its data under a new id, and it is certain that no other claim exists. */
static bool has_only_lost_its_id(const struct model *model)
{
	const struct server_truth *only = &model->servers[model->traits.start];
	int claims = 0;

	for (int i = 0; i < ORDINALS; i++)
		claims += model->servers[i].claim.exists;
	return claims == 1 && model->set.replicas == 1 && only->agent.up && only->claim.former_id &&
	       only->claim.data.config.count == 1 && has_claims(model) && !model->traits.claims_hidden;
}

bool rules_against_unforced(const struct rules *rules)
{
	const struct model *model = rules->model;

	if (has_only_lost_its_id(model))
		return false;
	for (int i = 0; i < ORDINALS; i++)
		if (could_lead(model, i, true))
			return false;
	return raft_leader(model) < 0 && rules_against_recovery(rules, false);
}

bool rules_need_hands(const struct model *model)
{
	const bool needs_recovery = raft_leader(model) < 0;

	for (int i = 0; i < ORDINALS; i++) {
		const struct server_truth *server = &model->servers[i];
		const bool is_sealed = server->agent.up && server->agent.sealed;

		if (model->traits.claims_hidden && (is_sealed || server->claim.deleting))
			return true;
		if (is_sealed && (model->traits.ordered || model->traits.home != HOME_CLAIM))
			return true;
		/* The server must start without data, but would start a cluster, or has too few others to copy from. */
		if ((server->claim.deleting || (server->trouble != TROUBLE_NONE && !has_claims(model))) &&
		    (model->set.replicas < 3 || model->set.expect == 1 || needs_recovery))
			return true;
		if (server->trouble == TROUBLE_CORRUPT && model->set.expect == 1 && model->set.replicas > 1)
			return true;
	}
	return needs_recovery && (model->traits.no_shell || model->traits.home == HOME_CONTAINER);
}
