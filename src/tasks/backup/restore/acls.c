#include "tasks/backup/restore/acls.h"

#include "consul/model/journal/stored.h"

bool restore_acls_are_saved(const struct acl_facts *facts)
{
	const bool has_anonymous = acl_set_find(facts->saved, ACL_KIND_TOKEN, ACL_ANONYMOUS_TOKEN) != NULL;

	return facts->snapshot->counts[SNAPSHOT_TOKENS] > (has_anonymous ? 1 : 0);
}

static bool is_of_current_servers(const struct cluster_state *state, const struct strv *servers)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	_cleanup_strv_ struct strv peers = STRV_INIT;

	/* The lineage still has the lost voters if the leader cannot be read. */
	if (!state->lineage.loss.is_provisional)
		strv_add_all(&peers, &state->lineage.voters);
	for (size_t i = 0; leader && i < leader->view.peer_count; i++)
		if (leader->view.peers[i].id)
			strv_add(&peers, leader->view.peers[i].id);
	return stored_shares_server(servers, &peers);
}

/* The journal remembers the voters of earlier runs, and the voters that had any lost data. */
static bool is_of_known_servers(const struct cluster_state *state, const struct strv *servers)
{
	const struct lineage *lineage = &state->lineage;

	ARRAY_FOR_EACH (run, state->runs.items, state->runs.count)
		if (stored_shares_server(servers, &run->voters))
			return true;
	return stored_shares_server(servers, &lineage->voters) || stored_shares_server(servers, &lineage->loss.voters);
}

static bool has_held_token(const struct acl_facts *facts)
{
	ARRAY_FOR_EACH (secret, facts->held->items, facts->held->count)
		if (acl_set_find_secret(facts->saved, *secret))
			return true;
	return false;
}

/*
 * Returns whether the cluster's ACLs have the same origin as the snapshot's. Users can replace all other tokens, but
 * Consul creates the anonymous token only once for each Raft log. Seconds are too coarse to identify that token,
 * because a pipeline can deploy several clusters at once.
 */
static bool shares_acls(const struct acl_facts *facts)
{
	const struct acl_item *saved = acl_set_find(facts->saved, ACL_KIND_TOKEN, ACL_ANONYMOUS_TOKEN);
	const struct acl_item *current = acl_set_find(facts->current, ACL_KIND_TOKEN, ACL_ANONYMOUS_TOKEN);

	if (saved && current && saved->created_ms > 0 && saved->created_ms == current->created_ms)
		return true;
	return acl_set_shares_token(facts->current, facts->saved);
}

/*
 * A loss stays recorded after another tool has restored the ACLs, and a suspected loss may be none. The tokens must
 * therefore confirm it, unless they come from the unfinished restore of that loss.
 */
static bool has_recorded_loss(const struct cluster_state *state, bool shares_token)
{
	const struct data_loss *loss = &state->lineage.loss;
	const struct journal_run *unfinished = journal_unfinished_restore(&state->runs, &state->lineage);

	if (!loss->evidence || loss->is_partial)
		return false;
	return !shares_token || (loss->is_proven && unfinished && unfinished->restore.restores_acls);
}

/*
 * Returns whether a token in this installation's Secrets exists in the snapshot, but not in the cluster. The Secrets
 * outlive the volumes, so they record a loss even without a journal.
 */
static bool holds_lost_token(const struct acl_facts *facts)
{
	if (acl_set_find_secret(facts->saved, facts->lost_token))
		return true;
	if (facts->current->secret_count == 0)
		return false;
	ARRAY_FOR_EACH (secret, facts->held->items, facts->held->count)
		if (acl_set_find_secret(facts->saved, *secret) && !acl_set_find_secret(facts->current, *secret))
			return true;
	return false;
}

/* Enterprise tokens belong to namespaces and partitions, which the restore replaces with the rest of the data. */
static bool is_enterprise(const struct cluster_state *state, const struct acl_facts *facts)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	const char *version = leader ? leader->view.self.version : NULL;

	return facts->snapshot->has_enterprise_records || (version && strstr(version, "+ent"));
}

struct acl_choice restore_acls_choose(const struct cluster_state *state, const struct acl_facts *facts)
{
	const bool shares_token = shares_acls(facts);
	_cleanup_strv_ struct strv servers = STRV_INIT;
	struct acl_choice choice = { .way = ACLS_UNDECIDED };
	bool is_current, is_known, is_lost, may_be_own;

	if (!restore_acls_are_saved(facts))
		return (struct acl_choice){ .way = facts->are_enabled ? ACLS_KEPT : ACLS_ABSENT };
	snapshot_list_servers(facts->snapshot, &servers);
	is_current = is_of_current_servers(state, &servers);
	is_known = is_current || is_of_known_servers(state, &servers);
	/* Another installation can store its backups in the same place, so the place alone never restores ACLs. */
	may_be_own = facts->is_own_backup && state->lineage.loss.voters.count == 0;
	if (may_be_own && (shares_token || has_held_token(facts)))
		is_known = true;
	is_lost = is_known && has_recorded_loss(state, shares_token);
	if (!is_current && !shares_token && holds_lost_token(facts))
		is_lost = true;
	choice.is_of_other_installation = !is_known && !is_lost && !may_be_own;

	if (facts->request != TRISTATE_UNSET)
		choice.way = facts->request == TRISTATE_YES ? ACLS_RESTORED : ACLS_KEPT;
	else if (is_lost)
		choice = (struct acl_choice){ .way = ACLS_RESTORED, .follows_loss = true };
	else if (is_enterprise(state, facts))
		choice.reason = "has the ACLs of Consul Enterprise";
	else if (is_current || (is_known && shares_token))
		choice.way = ACLS_KEPT;
	else
		choice.reason = "is of other servers";
	return choice;
}
