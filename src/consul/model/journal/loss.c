#include "loss.h"

#include <inttypes.h>

#include "consul/model/access.h"
#include "consul/model/claim_age.h"
#include "consul/model/errors/permission_error.h"
#include "consul/model/settings/data_volume.h"
#include "util/clock.h"

struct claim_times claim_times_of(const struct cluster_state *state, int64_t count)
{
	struct claim_times times = { 0 };

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct kube_claim *claim = data_volume_claim(state, server);

		if (times.count == count || !cluster_state_wants(state, server))
			continue;
		if (!claim || claim->created_at <= 0)
			return (struct claim_times){ 0 };
		if (times.count++ == 0 || claim->created_at < times.first)
			times.first = claim->created_at;
		if (claim->created_at > times.last)
			times.last = claim->created_at;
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
	return state->token.source == TOKEN_FOUND;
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

/* In one Raft log, the index never falls, and every new leader has a higher term. */
static char *find_raft_proof(const struct lineage *lineage, const struct self *leader)
{
	if (leader->last_log_index < (uint64_t)lineage->index)
		return xasprintf("the Raft index fell from %" PRId64 " to %" PRIu64, lineage->index,
		                 leader->last_log_index);
	if (leader->term > 0 && leader->term <= (uint64_t)lineage->term)
		return xasprintf("all voters are new, and they started a new Raft log (term %" PRIu64
		                 ", previously %" PRId64 ")",
		                 leader->term, lineage->term);
	return NULL;
}

/* Without a journal, only a backup or the StatefulSet's age shows that data existed before the servers' PVCs. */
static struct data_loss judge_by_age(const struct cluster_state *state, int64_t created_at)
{
	const int64_t saved_at = state->schedule.saved_at;
	const bool has_backup = saved_at > 0 && saved_at <= created_at;
	struct data_loss loss = { .after = has_backup ? saved_at : state->set.created_at,
		                  .before = created_at,
		                  .has_new_claims = true };

	if (has_backup || (loss.after > 0 && claim_age_is_newer(created_at, loss.after)))
		loss.evidence = xasprintf("every server's PVC was created at that time, and is newer than the %s",
		                          has_backup ? "last scheduled snapshot" : "StatefulSet");
	return loss;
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

struct data_loss loss_judge(const struct lineage *lineage, const struct cluster_state *state,
                            const struct server *leader)
{
	const struct claim_times claims = claim_times_of(state, lineage->size > 0 ? lineage->size : INT64_MAX);
	const bool are_new = claims.count > 0 && claims.first >= lineage->at;
	const bool began_together = are_new && claims.last - claims.first < CREATED_TOGETHER_S &&
	                            !may_have_moved(lineage, state) && !has_survivor(lineage, state, claims.first);
	struct data_loss loss = { .after = lineage->at,
		                  .before = are_new ? claims.first : state->taken_at,
		                  .has_new_claims = are_new };

	if (lineage->at == 0)
		return began_together ? judge_by_age(state, claims.first) : loss;
	if (leader) {
		loss.evidence = find_raft_proof(lineage, &leader->view.self);
		if (!loss.evidence && began_together)
			loss.evidence = xstrdup("all voters are new, and every server's PVC was created at that time");
		loss.is_proven = loss.evidence != NULL;
	} else if (are_new && has_lost_token(state)) {
		loss.evidence = xstrdup("every server has a new PVC, and Consul no longer knows the management token");
		loss.is_proven = began_together;
	} else if (began_together) {
		loss.evidence = xstrdup("every server's PVC was created at that time; ACLs prevented further checks");
	}
	if (loss.evidence && may_be_reinstalled(lineage, state, claims)) {
		replace_string(&loss.evidence, xasprintf("the StatefulSet was created again, and %s", loss.evidence));
		loss.is_proven = false;
	}
	return loss;
}

char *data_loss_describe(const struct data_loss *loss)
{
	_cleanup_free_ char *after = clock_format_rfc3339(loss->after), *before = clock_format_rfc3339(loss->before);
	const char *verb = loss->is_proven ? "lost" : "may have lost";

	if (loss->has_new_claims)
		return xasprintf("the servers %s their data, and got new volumes at %s", verb, before);
	return xasprintf("the servers %s their data between %s and %s", verb, after, before);
}
