#include "consul/model/journal/lineage.h"

#include "consul/model/settings/data_volume.h"
#include "loss.h"

/* The PVCs of a new StatefulSet can be created in any order within this time. */
#define CREATION_ORDER_S ((int64_t)2)

static void clear_volumes(struct lineage *lineage)
{
	ARRAY_FOR_EACH (volume, lineage->volumes, lineage->volume_count) {
		free(volume->uid);
		free(volume->node_id);
	}
	free(TAKE(lineage->volumes));
	lineage->volume_count = 0;
}

static void add_volume(struct lineage *lineage, const char *uid, const char *node_id, enum volume_origin origin)
{
	if (uid && lineage->volume_count < LINEAGE_ITEMS_MAX)
		*ARRAY_PUSH(lineage->volumes, lineage->volume_count) =
		    (struct lineage_volume){ xstrdup(uid), xstrdup_null(node_id), origin };
}

void lineage_release(struct lineage *lineage)
{
	strv_release(&lineage->voters);
	free(lineage->version);
	clear_volumes(lineage);
	data_loss_release(&lineage->loss);
	*lineage = (struct lineage){ 0 };
}

void lineage_copy(struct lineage *to, const struct lineage *from)
{
	lineage_release(to);
	*to = (struct lineage){ .at = from->at,
		                .index = from->index,
		                .term = from->term,
		                .size = from->size,
		                .generation = from->generation,
		                .version = xstrdup_null(from->version),
		                .loss = from->loss };
	to->loss.evidence = xstrdup_null(from->loss.evidence);
	to->loss.voters = (struct strv)STRV_INIT;
	strv_add_all(&to->loss.voters, &from->loss.voters);
	strv_add_all(&to->voters, &from->voters);
	ARRAY_FOR_EACH (volume, from->volumes, from->volume_count)
		add_volume(to, volume->uid, volume->node_id, volume->origin);
}

/* ------------------------------------------------------------------------------------------- volumes */

static const struct lineage_volume *find_volume(const struct lineage *lineage, const struct kube_claim *claim)
{
	ARRAY_FOR_EACH (volume, lineage->volumes, lineage->volume_count)
		if (claim && str_equal(volume->uid, claim->uid))
			return volume;
	return NULL;
}

/* Returns what is known about the server's PVC. A different node ID shows that the volume has since been erased. */
static const struct lineage_volume *volume_of(const struct lineage *lineage, const struct cluster_state *state,
                                              const struct server *server)
{
	const struct lineage_volume *volume =
	    lineage->volume_count > 0 ? find_volume(lineage, data_volume_claim(state, server)) : NULL;
	const char *id = volume ? server_node_id(server) : NULL;

	return id && volume->node_id && !str_equal(id, volume->node_id) ? NULL : volume;
}

static bool is_foreign(const struct lineage_volume *volume)
{
	return volume && volume->origin == ORIGIN_FOREIGN;
}

/*
 * Returns the creation time of the oldest PVC that holds the cluster's data, or 0 if it is unknown. A StatefulSet that
 * is scaled to 0 is assumed to have had at least three servers.
 */
static int64_t oldest_data_at(const struct cluster_state *state)
{
	int64_t oldest = 0;

	if (state->server_count > 0)
		return claim_times_of(state, INT64_MAX).first;
	ARRAY_FOR_EACH (claim, state->claims, state->claim_count)
		if (cluster_state_would_want(state, cluster_state_claim_ordinal(state, claim->name), 3) &&
		    (oldest == 0 || claim->created_at < oldest))
			oldest = claim->created_at;
	return oldest;
}

static enum volume_origin origin_by_age(const struct cluster_state *state, const struct kube_claim *claim)
{
	const char *pod = cluster_state_claim_pod(state, claim->name);

	/* The StatefulSets of one cluster can have any age, so a stopped one is not compared with the others. */
	if (pod && state->other_count > 0 && cluster_state_set_of_name(state, pod)->replicas == 0)
		return ORIGIN_OWN;
	return claim->created_at + CREATION_ORDER_S < oldest_data_at(state) ? ORIGIN_UNKNOWN : ORIGIN_OWN;
}

enum volume_origin lineage_origin(const struct cluster_state *state, const struct kube_claim *claim)
{
	const struct lineage_volume *volume = find_volume(&state->lineage, claim);

	/* A lineage that is older than all data cannot vouch for a PVC. */
	if (!volume || (volume->origin == ORIGIN_OWN && state->lineage.at < oldest_data_at(state)))
		return origin_by_age(state, claim);
	return volume->origin;
}

bool lineage_may_be_peer(const struct cluster_state *state, const struct kube_claim *claim,
                         const struct agent_view *view)
{
	const struct lineage_volume *volume = find_volume(&state->lineage, claim);

	if (is_foreign(volume))
		return false;
	ARRAY_FOR_EACH (peer, view->peers, view->peer_count)
		if (!volume || !volume->node_id || !peer->id || str_equal(peer->id, volume->node_id))
			return true;
	return false;
}

bool lineage_has_suspects(const struct lineage *lineage)
{
	ARRAY_FOR_EACH (volume, lineage->volumes, lineage->volume_count)
		if (volume->origin != ORIGIN_OWN)
			return true;
	return false;
}

bool lineage_is_foreign(const struct cluster_state *state, const struct server *server)
{
	return is_foreign(volume_of(&state->lineage, state, server));
}

bool lineage_was_voter(const struct cluster_state *state, const struct server *server)
{
	const struct lineage_volume *volume = volume_of(&state->lineage, state, server);

	return volume && volume->origin == ORIGIN_OWN && volume->node_id && server_node_id(server);
}

/*
 * Returns whether the server shows that it belongs to another cluster. Unfamiliar peers alone do not show that, because
 * a former voter and a new server that replays the log also list peers that have since been replaced.
 */
static bool is_stranger(const struct server *server, const struct server *leader, const struct lineage_volume *known)
{
	const struct agent_view *view = &server->view;

	if (!view->self_known || view->peer_count == 0 || agent_view_shares_peer(view, &leader->view))
		return false;
	return view->self.role == RAFT_LEADER || (known && known->origin != ORIGIN_OWN && !view->self.leader_address);
}

static bool predates_loss(const struct lineage *lineage, const struct kube_claim *claim)
{
	return lineage->loss.is_proven && claim->created_at < lineage->loss.before;
}

/* Rebuilds the list of volumes from the PVCs that exist now. */
static void follow_volumes(struct lineage *lineage, const struct cluster_state *state, const struct server *leader)
{
	struct lineage next = { 0 };

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct kube_claim *claim = data_volume_claim(state, server);
		const struct lineage_volume *known = volume_of(lineage, state, server);
		const struct peer *peer = server_peer_in(&leader->view, server);
		const char *id = server_node_id(server);

		if (!claim || !id)
			continue;
		if (is_foreign(known) || is_stranger(server, leader, known) ||
		    (lineage->loss.is_proven && server_is_among(server, &lineage->loss.voters)))
			add_volume(&next, claim->uid, id, ORIGIN_FOREIGN);
		else if (peer && peer->voter)
			add_volume(&next, claim->uid, id, ORIGIN_OWN);
	}
	ARRAY_FOR_EACH (claim, state->claims, state->claim_count) {
		const struct lineage_volume *known = find_volume(lineage, claim);

		if (find_volume(&next, claim))
			continue;
		if (known)
			add_volume(&next, claim->uid, known->node_id, known->origin);
		else if (claim->volume && oldest_data_at(state) > 0 &&
		         !cluster_state_wants_name(state, cluster_state_claim_pod(state, claim->name)))
			add_volume(&next, claim->uid, NULL,
			           predates_loss(lineage, claim) ? ORIGIN_FOREIGN : origin_by_age(state, claim));
	}
	clear_volumes(lineage);
	lineage->volumes = next.volumes;
	lineage->volume_count = next.volume_count;
}

/* -------------------------------------------------------------------------------------------- voters */

static bool has_majority(const struct cluster_state *state, const struct server *leader)
{
	return (int64_t)leader->view.peer_count * 2 > cluster_state_size(state);
}

static bool shares_voter(const struct lineage *lineage, const struct server *leader)
{
	return view_has_peer_among(&leader->view, &lineage->voters);
}

/*
 * Returns the leader whose log is the cluster's data, or NULL. A leader without any known voter counts only if it leads
 * most of the servers and no known voter is running, because it may be a server that has started a separate cluster.
 */
static const struct server *find_leader(const struct lineage *lineage, const struct cluster_state *state)
{
	const struct server *leader = NULL;
	bool has_known_voter = false;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		has_known_voter |= server_node_id(server) && strv_contains(&lineage->voters, server_node_id(server));
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct self *self = &server->view.self;

		if (!server->view.self_known || self->role != RAFT_LEADER || self->commit_index == 0 ||
		    (leader && leader->view.self.term > self->term))
			continue;
		if (shares_voter(lineage, server) || (!has_known_voter && has_majority(state, server)))
			leader = server;
	}
	return leader;
}

/*
 * Returns whether the leader's log continues the recorded one. A common voter normally shows that. However, a node ID
 * also survives if only the Raft directory is erased, if the PVCs are older copies, or if a removed server returns.
 */
static bool continues(const struct lineage *lineage, const struct cluster_state *state, const struct server *leader)
{
	const struct self *self = &leader->view.self;
	const bool has_fallen = self->last_log_index < (uint64_t)lineage->index;
	/* A later election in the same log has a higher term. A recovery can lower the term, but not to FIRST_TERM. */
	const bool repeats_term = self->term == FIRST_TERM && lineage->term >= FIRST_TERM && leader->container &&
	                          leader->container->started_at >= lineage->at;
	const char *id = server_node_id(leader);

	if (repeats_term && (has_fallen || (id && !strv_contains(&lineage->voters, id))))
		return false;
	return shares_voter(lineage, leader) && !(has_fallen && claim_times_of(state, INT64_MAX).first >= lineage->at);
}

/* A new server may have received the data just before all voters were lost. A recovery then continues with it. */
static void add_successors(struct lineage *lineage, const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct kube_claim *claim = data_volume_claim(state, server);
		const char *id = server_node_id(server);

		if (id && claim && claim->created_at >= lineage->at && shares_voter(lineage, server) &&
		    lineage->voters.count < LINEAGE_ITEMS_MAX)
			strv_add_once(&lineage->voters, id);
	}
}

static void record_voters(struct lineage *lineage, const struct cluster_state *state, const struct server *leader)
{
	_cleanup_strv_ struct strv foreign = STRV_INIT;

	ARRAY_FOR_EACH (volume, lineage->volumes, lineage->volume_count)
		if (is_foreign(volume) && volume->node_id)
			strv_add(&foreign, volume->node_id);
	strv_release(&lineage->voters);
	ARRAY_FOR_EACH (peer, leader->view.peers, leader->view.peer_count)
		if (peer->voter && peer->id && !strv_contains(&foreign, peer->id) &&
		    lineage->voters.count < LINEAGE_ITEMS_MAX)
			strv_add(&lineage->voters, peer->id);
	lineage->at = state->taken_at;
	lineage->index = (int64_t)leader->view.self.commit_index;
	lineage->term = (int64_t)leader->view.self.term;
	lineage->size = cluster_state_size(state);
	lineage->generation = state->set.generation;
	replace_string(&lineage->version, xstrdup_null(leader->view.self.version));
}

/* -------------------------------------------------------------------------------------------- losses */

/* Stops vouching for the known PVCs, because the current data may not descend from theirs. */
static void disown_volumes(struct lineage *lineage, bool is_proven)
{
	ARRAY_FOR_EACH (volume, lineage->volumes, lineage->volume_count)
		if (!is_foreign(volume))
			volume->origin = is_proven ? ORIGIN_FOREIGN : ORIGIN_UNKNOWN;
}

static void forget_origins(struct lineage *lineage)
{
	ARRAY_FOR_EACH (volume, lineage->volumes, lineage->volume_count)
		volume->origin = ORIGIN_UNKNOWN;
}

/* Takes ownership of the loss. An earlier loss takes precedence, because its time leads to the right snapshot. */
static void note_loss(struct lineage *lineage, struct data_loss loss)
{
	if (!loss.evidence || (lineage->loss.evidence && (lineage->loss.is_proven || !loss.is_proven))) {
		data_loss_release(&loss);
		return;
	}
	data_loss_release(&lineage->loss);
	lineage->loss = loss;
}

/* The servers from before the loss lead again. If their volumes are older copies, the newest data remains lost. */
static void follow_return(struct lineage *lineage, const struct server *leader)
{
	struct data_loss *loss = &lineage->loss;

	forget_origins(lineage);
	if (leader->view.self.last_log_index >= (uint64_t)loss->index) {
		data_loss_release(loss);
		return;
	}
	replace_string(&loss->evidence, loss_describe_index(loss->index, &leader->view.self));
	strv_release(&loss->voters);
	loss->is_proven = loss->is_partial = true;
	loss->has_new_claims = false;
}

static void follow_break(struct lineage *lineage, const struct cluster_state *state, const struct server *leader)
{
	struct data_loss loss;

	if (view_has_peer_among(&leader->view, &lineage->loss.voters)) {
		follow_return(lineage, leader);
		return;
	}
	/* The user has rebuilt the cluster from a PVC that has the former data. */
	if (is_foreign(volume_of(lineage, state, leader))) {
		data_loss_release(&lineage->loss);
		forget_origins(lineage);
		return;
	}
	loss = loss_judge(lineage, state, leader);
	disown_volumes(lineage, loss.is_proven || loss.is_reinstalled);
	/* The servers have kept their node IDs, so an erased volume cannot be told from an old one. */
	if (is_foreign(volume_of(lineage, state, leader)))
		forget_origins(lineage);
	note_loss(lineage, loss);
}

bool lineage_follow(struct lineage *lineage, const struct cluster_state *state)
{
	const struct server *leader = find_leader(lineage, state);
	const bool is_continued = leader && continues(lineage, state, leader);

	if (!cluster_state_claimed_leader(state))
		add_successors(lineage, state);
	/* The PVCs are evidence for a break, so wait for a list that has failed only this time. */
	if (leader ? !is_continued && err_is_transient(gaps_error(&state->gaps, GAP_KEY_CLAIMS))
	           : !loss_can_judge_without_leader(state))
		return false;
	if (lineage->loss.is_provisional)
		data_loss_release(&lineage->loss);
	if (leader) {
		if (!is_continued)
			follow_break(lineage, state, leader);
		if (state->claims_known)
			follow_volumes(lineage, state, leader);
		record_voters(lineage, state, leader);
	} else {
		struct data_loss loss = loss_judge(lineage, state, NULL);

		loss.is_provisional = true;
		note_loss(lineage, loss);
	}
	if (!lineage->loss.is_proven && state->taken_at - lineage->loss.before > SUSPICION_S)
		data_loss_release(&lineage->loss);
	return leader != NULL;
}

void lineage_accept(struct lineage *lineage)
{
	/* The lineage still describes the lost data, and would report the same loss again. */
	if (lineage->loss.is_provisional) {
		disown_volumes(lineage, lineage->loss.is_proven);
		strv_release(&lineage->voters);
		lineage->at = lineage->loss.before + 1;
		lineage->index = lineage->term = 0;
	}
	data_loss_release(&lineage->loss);
}
