#include "loss.h"

#include <inttypes.h>

#include "consul/model/access.h"
#include "consul/model/claim_age.h"
#include "consul/model/errors/permission_error.h"
#include "consul/model/journal/stored.h"
#include "consul/model/settings/data_volume.h"
#include "consul/model/tls/encryption.h"
#include "util/clock.h"

/*
 * A cluster that forms this long after its volumes were created has probably had an earlier life on them. The longer
 * time applies if the StatefulSet was changed, because the user may have repaired a first installation that never ran.
 */
#define LATE_START_S         ((int64_t)3 * 60)
#define LATE_START_CHANGED_S ((int64_t)3600)

void data_loss_release(struct data_loss *loss)
{
	free(loss->evidence);
	strv_release(&loss->voters);
	*loss = (struct data_loss){ 0 };
}

static bool is_among(const char *id, const struct strv *ids)
{
	ARRAY_FOR_EACH (start, ids->items, ids->count)
		if (id && **start && str_starts_with(id, *start))
			return true;
	return false;
}

bool server_is_among(const struct server *server, const struct strv *ids)
{
	return is_among(server_node_id(server), ids);
}

bool view_has_peer_among(const struct agent_view *view, const struct strv *ids)
{
	ARRAY_FOR_EACH (peer, view->peers, view->peer_count)
		if (is_among(peer->id, ids))
			return true;
	return false;
}

static int64_t volume_created_at(const struct cluster_state *state, const struct server *server)
{
	const struct kube_claim *claim = data_volume_claim(state, server);

	if (claim)
		return claim->created_at;
	return server->has_pod && data_volume_of(state, server).kind == DATA_VOLUME_POD ? server->pod.created_at : 0;
}

struct claim_times claim_times_of(const struct cluster_state *state, int64_t count)
{
	struct claim_times times = { 0 };

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const int64_t created_at = volume_created_at(state, server);

		if (times.count == count || !cluster_state_wants(state, server))
			continue;
		if (created_at <= 0)
			return (struct claim_times){ 0 };
		if (times.count++ == 0 || created_at < times.first)
			times.first = created_at;
		if (created_at > times.last)
			times.last = created_at;
	}
	return times;
}

/* Returns whether every server reports that it does not know the management token from the cluster's Secret. */
static bool has_lost_token(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct err *err = permission_error_first(&server->view);

		if (!err || !access_is_unknown_token(err->message))
			return false;
	}
	return state->server_count > 0 && state->token.source == TOKEN_FOUND;
}

static bool has_hidden_leader(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->view.status.leader_address)
			return true;
	return false;
}

static bool are_all_empty(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!agent_view_is_empty(&server->view))
			return false;
	return state->server_count > 0;
}

bool loss_can_judge_without_leader(const struct cluster_state *state)
{
	return !cluster_state_claimed_leader(state) &&
	       (has_hidden_leader(state) || has_lost_token(state) || are_all_empty(state));
}

/*
 * Returns whether additional servers could have held the data while the others were replaced. Scaling up and down
 * again takes two generations. That is the usual way to replace fewer than three servers.
 */
static bool may_have_moved(const struct lineage *lineage, const struct cluster_state *state)
{
	const int64_t size = cluster_state_size(state);
	const int64_t generation = lineage->at > 0 ? lineage->generation : 1;

	return size < lineage->size || (size < 3 && state->set.generation >= generation + 2);
}

/* Returns whether a server that was added after the last observation has kept its PVC when the others lost theirs. */
static bool has_survivor(const struct lineage *lineage, const struct cluster_state *state, int64_t lost_at)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct kube_claim *claim = data_volume_claim(state, server);

		if (!claim || claim->created_at + CREATED_TOGETHER_S > lost_at)
			continue;
		/* An older PVC may have been unused at that time, unless the pod is also older than the loss. */
		if (claim->created_at >= lineage->at || (server->has_pod && server->pod.created_at < lost_at))
			return true;
	}
	return false;
}

char *loss_describe_index(int64_t former_index, const struct self *leader)
{
	return xasprintf("the Raft index fell from %" PRId64 " to %" PRIu64, former_index, leader->last_log_index);
}

/* In one Raft log, the index never falls, and every new leader has a higher term. */
static char *find_raft_proof(const struct lineage *lineage, const struct self *leader)
{
	if (leader->last_log_index < (uint64_t)lineage->index)
		return loss_describe_index(lineage->index, leader);
	if (leader->term > 0 && leader->term <= (uint64_t)lineage->term)
		return xasprintf("the leader has started a new Raft log (term %" PRIu64 ", previously %" PRId64 ")",
		                 leader->term, lineage->term);
	return NULL;
}

/*
 * The user may have deleted the installation with its PVCs on purpose, and left only the Lease behind. The new PVCs are
 * then as old as the StatefulSet. A change of the PVC template also creates a new StatefulSet, but keeps the PVCs.
 */
static bool may_be_reinstalled(const struct lineage *lineage, const struct cluster_state *state,
                               struct claim_times claims)
{
	const int64_t created_at = state->set.created_at;

	if (claims.count > 0 &&
	    (claim_age_is_newer(claims.first, created_at) || claim_age_is_newer(created_at, claims.first)))
		return false;
	return created_at >= lineage->at;
}

/* What the creation times of the servers' volumes show. */
enum volume_ages {
	VOLUMES_OLD,      /* At least one volume predates the lineage, or its age is unknown. */
	VOLUMES_NEW,      /* The servers may have been replaced one after another. */
	VOLUMES_HASTY,    /* There was time for one promotion to voter, but three servers need two. */
	VOLUMES_TOGETHER, /* No server could have passed its data on. */
};

static enum volume_ages compare_ages(const struct lineage *lineage, const struct cluster_state *state,
                                     struct claim_times claims)
{
	const int64_t span_s = claims.last - claims.first;

	if (claims.count == 0 || claims.first < lineage->at)
		return VOLUMES_OLD;
	if (may_have_moved(lineage, state) || has_survivor(lineage, state, claims.first))
		return VOLUMES_NEW;
	if (span_s < CREATED_TOGETHER_S)
		return VOLUMES_TOGETHER;
	return claims.count >= 3 && span_s < 2 * CREATED_TOGETHER_S ? VOLUMES_HASTY : VOLUMES_NEW;
}

static void judge_leader(const struct lineage *lineage, const struct cluster_state *state, const struct server *leader,
                         enum volume_ages ages, struct data_loss *loss)
{
	const bool is_alone = lineage->size == 1 && lineage->voters.count == 1 && cluster_state_size(state) == 1 &&
	                      !may_have_moved(lineage, state);

	loss->evidence = find_raft_proof(lineage, &leader->view.self);
	if (!loss->evidence && is_alone)
		loss->evidence = xstrdup("the only server has a new node ID");
	loss->is_proven = loss->evidence || ages == VOLUMES_TOGETHER;
	if (!loss->evidence && ages >= VOLUMES_HASTY)
		loss->evidence = xstrdup("all voters are new, and their volumes were created within seconds");
}

/* Without a leader, Consul knows no token even if it has the data. */
static void judge_without_leader(const struct lineage *lineage, const struct cluster_state *state,
                                 enum volume_ages ages, struct data_loss *loss)
{
	if (are_all_empty(state)) {
		/* After a scale-down, the PVCs of the other voters may still have the data. */
		loss->is_proven = lineage->voters.count > 0 && cluster_state_size(state) >= lineage->size;
		loss->evidence = loss->is_proven ? xstrdup("no server has a Raft log") : NULL;
	} else if (ages >= VOLUMES_NEW && has_hidden_leader(state) && has_lost_token(state)) {
		loss->evidence =
		    xstrdup("every server has a new volume, and Consul no longer knows the management token");
		loss->is_proven = ages == VOLUMES_TOGETHER;
	} else if (ages >= VOLUMES_HASTY) {
		loss->evidence = xstrdup("the volumes were created within seconds, and ACLs prevented further checks");
	}
}

/* The last backup names its servers and its Raft index, so it can stand in for a journal. */
static struct data_loss judge_by_backup(const struct cluster_state *state, const struct server *leader,
                                        enum volume_ages ages, int64_t created_at)
{
	_cleanup_(stored_list_release) struct stored_list list = { 0 };
	struct data_loss loss = { .after = state->schedule.saved_at, .before = created_at, .has_new_claims = true };
	bool is_suspect = ages >= VOLUMES_HASTY;

	if (state->schedule.file)
		stored_list_add(&list, state->schedule.file, false);
	if (list.count > 0 && list.items->servers.count > 0 && leader) {
		const bool has_fallen = (int64_t)leader->view.self.last_log_index < list.items->numbers[STORED_INDEX];
		const bool has_servers = view_has_peer_among(&leader->view, &list.items->servers);

		is_suspect = has_fallen || (!has_servers && (is_suspect || cluster_state_size(state) == 1));
		if (is_suspect && !has_servers) {
			strv_add_all(&loss.voters, &list.items->servers);
			loss.index = list.items->numbers[STORED_INDEX] > 0 ? list.items->numbers[STORED_INDEX] : 0;
		}
	}
	if (is_suspect)
		loss.evidence = xstrdup("every server's volume is newer than the last scheduled snapshot");
	return loss;
}

/* The first leader has run since the Raft log began, because any later leader has a higher term. */
static struct data_loss judge_by_term(const struct cluster_state *state, const struct server *leader,
                                      struct claim_times claims)
{
	const struct kube_container *container = leader->container;
	const bool may_be_repaired = state->set.generation > 1 || statefulset_is_ours(&state->set);
	const int64_t late_s = may_be_repaired ? LATE_START_CHANGED_S : LATE_START_S;
	struct data_loss loss = { .after = claims.last, .before = container->started_at };

	/* A pod that has only waited to start, for example for its image, has not used its volume before. */
	if (leader->pod.created_at - claims.last > late_s ||
	    (container->last_started_at > 0 && container->last_finished_at - container->last_started_at > late_s))
		loss.evidence =
		    xstrdup("the data is younger than its volumes: the current leader is the cluster's first");
	return loss;
}

static struct data_loss judge_without_journal(const struct cluster_state *state, const struct server *leader,
                                              enum volume_ages ages, struct claim_times claims)
{
	const bool is_first_leader = leader && leader->container && leader->view.self.term == FIRST_TERM;
	struct data_loss loss = { .after = state->set.created_at, .before = claims.first, .has_new_claims = true };

	if (claims.count == 0)
		return loss;
	if (state->schedule.saved_at > 0 && state->schedule.saved_at <= claims.first)
		return judge_by_backup(state, leader, ages, claims.first);
	/* Data that has moved to new volumes has had more than one leader. */
	if ((ages >= VOLUMES_HASTY || is_first_leader) && loss.after > 0 &&
	    claim_age_is_newer(claims.first, loss.after))
		loss.evidence = xstrdup("every server's volume is newer than the StatefulSet");
	return !loss.evidence && is_first_leader ? judge_by_term(state, leader, claims) : loss;
}

/* Records which servers had the data, so that their return is recognized. */
static void remember_servers(const struct lineage *lineage, const struct server *leader, struct data_loss *loss)
{
	loss->index = lineage->index;
	if (!leader || !view_has_peer_among(&leader->view, &lineage->voters))
		strv_add_all(&loss->voters, &lineage->voters);
	else
		loss->is_partial = leader->view.self.term > FIRST_TERM && loss->has_new_claims;
}

struct data_loss loss_judge(const struct lineage *lineage, const struct cluster_state *state,
                            const struct server *leader)
{
	/* One or two volumes are easily created together, so servers that were added since then also count. */
	const struct claim_times claims = claim_times_of(state, lineage->size >= 3 ? lineage->size : INT64_MAX);
	const enum volume_ages ages = compare_ages(lineage, state, claims);
	struct data_loss loss = { .after = lineage->at,
		                  .before = ages == VOLUMES_OLD ? state->taken_at : claims.first,
		                  .has_new_claims = ages != VOLUMES_OLD };

	if (lineage->at == 0)
		return judge_without_journal(state, leader, ages, claims);
	if (leader)
		judge_leader(lineage, state, leader, ages, &loss);
	else
		judge_without_leader(lineage, state, ages, &loss);
	if (loss.evidence)
		remember_servers(lineage, leader, &loss);
	if (loss.evidence && may_be_reinstalled(lineage, state, claims)) {
		replace_string(&loss.evidence, xasprintf("the StatefulSet was created again, and %s", loss.evidence));
		loss.is_reinstalled = loss.is_proven;
		loss.is_proven = false;
	}
	return loss;
}

char *data_loss_describe(const struct data_loss *loss)
{
	_cleanup_free_ char *after = clock_format_rfc3339(loss->after), *before = clock_format_rfc3339(loss->before);
	const char *verb = loss->is_proven ? "lost" : "may have lost",
	           *data = loss->is_partial ? "newest data" : "data";

	if (loss->has_new_claims)
		return xasprintf("the servers %s their %s, and got new volumes at %s", verb, data, before);
	return xasprintf("the servers %s their %s between %s and %s", verb, data, after, before);
}
