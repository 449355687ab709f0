#include "tasks/backup/restore/plan.h"

#include <inttypes.h>

#include "consul/model/access.h"
#include "consul/model/journal/stored.h"
#include "consul/plan/undo_surplus.h"

/* The ACL bootstrap leaves this many tokens, and as many policies. `deploy` adds one each for the agent and probe. */
enum { BOOTSTRAP_ACLS = 2, DEPLOY_ACLS = 4 };

/* Raft identifies a snapshot by these three numbers. */
static char *identify(const struct snapshot_info *snapshot)
{
	return xasprintf("%" PRIu64 "-%" PRIu64 "-%" PRId64, snapshot->term, snapshot->index, snapshot->saved_at);
}

int restore_check_read(const struct cluster_state *state, bool needs_schedule, struct err *err)
{
	if (gaps_have_failure(&state->gaps, GAP_KEY_LEASE))
		return err_set(err, ERR_REFUSED, "cannot read the journal in lease/%s-kubectl-consul: %s",
		               state->set.name, gaps_error(&state->gaps, GAP_KEY_LEASE)->message);
	if (needs_schedule && gaps_have_failure(&state->gaps, GAP_KEY_CRON_JOBS))
		return err_set(err, ERR_REFUSED, "cannot list the CronJobs of the snapshot schedule: %s",
		               gaps_error(&state->gaps, GAP_KEY_CRON_JOBS)->message);
	return 0;
}

static bool is_at_most(const struct live_counts *present, enum snapshot_kind kind, uint64_t limit)
{
	return present->known[kind] && present->counts[kind] <= limit;
}

/* Without a journal, the choice of the ACLs can still find the loss, from the tokens in the Secrets. */
static bool has_lost_all_data(const struct cluster_state *state, const struct acl_choice *acls)
{
	return acls->follows_loss || (state->lineage.loss.evidence && !state->lineage.loss.is_partial);
}

/* Each server registers itself as a service. ACLs that the restore keeps need no copy. */
bool restore_may_be_new(const struct cluster_state *state, const struct live_counts *present, enum acl_way acls)
{
	const uint64_t initial = access_is_secured(&state->set) ? DEPLOY_ACLS : BOOTSTRAP_ACLS;

	if (!is_at_most(present, SNAPSHOT_KEYS, 0) || !is_at_most(present, SNAPSHOT_QUERIES, 0) ||
	    !is_at_most(present, SNAPSHOT_SERVICES, state->server_count))
		return false;
	if (acls != ACLS_RESTORED)
		return true;
	return is_at_most(present, SNAPSHOT_ROLES, 0) && is_at_most(present, SNAPSHOT_TOKENS, initial) &&
	       is_at_most(present, SNAPSHOT_POLICIES, initial);
}

/* The services of gossip members are not data to save, because their agents register them again after a restore. */
static bool has_only_services_of_agents(const struct cluster_state *state, const struct live_counts *present)
{
	const struct server *leader = cluster_state_claimed_leader(state);

	if (is_at_most(present, SNAPSHOT_SERVICES, state->server_count))
		return true;
	return leader && is_at_most(present, SNAPSHOT_NODES, leader->view.member_count);
}

/* After a loss, the clients return and the tokens are recreated before a user restores the data. */
static bool is_empty_after_loss(const struct cluster_state *state, const struct live_counts *present,
                                const struct snapshot_info *snapshot)
{
	return is_at_most(present, SNAPSHOT_KEYS, 0) && is_at_most(present, SNAPSHOT_QUERIES, 0) &&
	       has_only_services_of_agents(state, present) &&
	       is_at_most(present, SNAPSHOT_TOKENS, snapshot->counts[SNAPSHOT_TOKENS]);
}

static bool may_have_data(const struct cluster_state *state, const struct live_counts *present,
                          const struct snapshot_info *snapshot, const struct acl_choice *acls)
{
	if (has_lost_all_data(state, acls) && is_empty_after_loss(state, present, snapshot))
		return false;
	return !restore_may_be_new(state, present, acls->way) || !is_at_most(present, SNAPSHOT_CONFIG, 0) ||
	       !is_at_most(present, SNAPSHOT_INTENTIONS, 0);
}

static bool has_more_data(const struct cluster_state *state, const struct live_counts *present,
                          const struct snapshot_info *snapshot, bool is_repeated)
{
	/* The interrupted run may have raised the index itself. */
	const struct stored_snapshot cluster = live_counts_as_stored(present, is_repeated ? -1 : state->lineage.index);
	const struct live_counts saved = live_counts_of_snapshot(snapshot);
	const struct stored_snapshot file = live_counts_as_stored(&saved, (int64_t)snapshot->index);

	return stored_has_more_data(&cluster, &file);
}

static enum undo_way choose_undo(const struct cluster_state *state, const struct restore_target *target,
                                 const struct restore_request *request, const struct acl_choice *acls)
{
	const enum undo_way way = undo_decide(&request->undo, &target->storage,
	                                      may_have_data(state, &target->counts, request->snapshot, acls));

	/* The loss has removed the token too. The data is counted once the token has been recreated. */
	if (way == UNDO_IMPOSSIBLE && target->lacks_token && has_lost_all_data(state, acls))
		return UNDO_NEEDLESS;
	return way;
}

/* A user who asks for other ACLs than the confirmed upload had wants a new upload. */
static bool wants_other_acls(const struct journal_restore *earlier, const struct acl_facts *facts)
{
	return facts->request != TRISTATE_UNSET && restore_acls_are_saved(facts) &&
	       (facts->request == TRISTATE_YES) != earlier->restores_acls;
}

struct restore_plan restore_plan(const struct cluster_state *state, const struct restore_target *target,
                                 const struct restore_request *request)
{
	const struct journal_run *last = journal_last_restore(&state->runs);
	const struct journal_run *unfinished = journal_unfinished_restore(&state->runs, &state->lineage);
	_cleanup_free_ char *snapshot = identify(request->snapshot);
	const bool is_repeated = unfinished && str_equal(unfinished->restore.snapshot, snapshot);
	struct restore_plan plan = { .unfinished = unfinished ? &unfinished->restore : NULL,
		                     .source = request->stored_name,
		                     .last_run = last ? last->id : NULL };

	if (is_repeated && plan.unfinished->is_uploaded && !wants_other_acls(plan.unfinished, &target->acls)) {
		plan.only_finishes = true;
		plan.undo = UNDO_NEEDLESS;
		plan.acls.way = plan.unfinished->restores_acls ? ACLS_RESTORED : ACLS_KEPT;
		return plan;
	}
	plan.acls = restore_acls_choose(state, &target->acls);
	plan.peerings = restore_peers_choose(state, request->snapshot, target->lacks_token);
	plan.undo = choose_undo(state, target, request, &plan.acls);
	/* Without a loss, more data is normal: the user wants to go back. */
	if (request->is_latest && state->lineage.loss.evidence &&
	    has_more_data(state, &target->counts, request->snapshot, is_repeated))
		plan.refusal = "would replace data that the cluster has and the snapshot does not";
	return plan;
}

bool restore_may_revive_token(const struct restore_plan *plan, const struct cluster_state *state)
{
	return plan->acls.way == ACLS_RESTORED || has_lost_all_data(state, &plan->acls);
}

static void add_clients(const struct inventory *inventory, struct promises *ret)
{
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		_cleanup_free_ char *name = xasprintf("%s in namespace %s", workload->name, workload->namespace_name);

		promises_add(ret, RISK_INTERRUPTS, name, "%s can lose its sessions and certificates", name);
	}
	ARRAY_FOR_EACH (gap, inventory->gaps.items, inventory->gaps.count)
		promises_add(ret, RISK_UNCHECKED, gap->subject, "not checked: %s (%s)", gap->subject, gap->err.message);
}

void restore_plan_promises(const struct restore_plan *plan, const struct cluster_state *state,
                           const struct restore_target *target, struct promises *ret)
{
	promises_add(ret, PROMISE_TARGET, state->set.uid, "the StatefulSet has not been replaced");
	if (target->lacks_token)
		promises_add(ret, RISK_REPLACES, "management token", "the management token is recreated");
	if (plan->only_finishes) {
		promises_add(ret, PROMISE_KEEPS, "data", "no data is replaced");
		return;
	}
	if (state->lineage.loss.evidence)
		promises_add(ret, PROMISE_TARGET, "loss", "the cluster has lost its data");
	if (plan->undo != UNDO_WAIVED)
		promises_add(ret, PROMISE_SAVES_COPY, NULL, "any current data is saved first");
	if (plan->undo == UNDO_STORAGE)
		undo_promise_removals(&target->storage.surplus, plan->source, plan->unfinished, ret);
	promises_add(ret, RISK_REPLACES, "data", "all data is replaced");
	if (plan->acls.way == ACLS_RESTORED)
		promises_add(ret, RISK_REPLACES, "ACLs", "the snapshot's ACLs are restored");
	else
		promises_add(ret, PROMISE_KEEPS, "ACLs", "the ACLs stay as they are");
	if (plan->last_run)
		promises_add(ret, RISK_REPLACES, plan->last_run, "the result of another restore is replaced");
	add_clients(&state->inventory, ret);
	restore_peers_promises(plan->peerings, &state->inventory.datacenters, ret);
}

void restore_plan_access_risks(const struct acl_changes *changes, struct promises *ret)
{
	ARRAY_FOR_EACH (change, changes->items, changes->count) {
		if (change->kind == ACL_CHANGE_ADDS_MANAGEMENT || change->kind == ACL_CHANGE_ADDS_TOKEN)
			promises_add(ret, RISK_WEAKENS, change->id, "token %s becomes valid", change->text);
		else if (change->kind == ACL_CHANGE_RELINKS_TOKEN && !change->is_indirect)
			promises_add(ret, RISK_WEAKENS, change->id, "token %s", change->text);
		else if (change->kind == ACL_CHANGE_REMOVES_TOKEN)
			promises_add(ret, RISK_DELETES, change->id, "token %s stops working", change->text);
	}
}

/* If Consul did not confirm the earlier upload, only its copy is certain to have the data from before it. */
static const char *earlier_undo_of(const struct journal_restore *unfinished)
{
	if (!unfinished || unfinished->is_uploaded)
		return NULL;
	if (unfinished->earlier_undo)
		return unfinished->earlier_undo;
	/* `undo` can be the copy's time, which this run's copy or a backup may share by now. */
	return unfinished->copy ? unfinished->copy : unfinished->undo;
}

void restore_plan_record(const struct restore_plan *plan, const struct cluster_state *state,
                         const struct restore_request *request, const char *copy, const char *undo,
                         struct journal_restore *ret)
{
	const int64_t saved_index = (int64_t)request->snapshot->index;

	replace_string(&ret->snapshot, identify(request->snapshot));
	replace_string(&ret->copy, xstrdup_null(copy));
	replace_string(&ret->source, xstrdup_null(request->operand));
	replace_string(&ret->undo, xstrdup_null(undo));
	replace_string(&ret->earlier_undo, xstrdup_null(earlier_undo_of(plan->unfinished)));
	ret->index = state->lineage.index > saved_index ? state->lineage.index : saved_index;
	ret->restores_acls = plan->acls.way == ACLS_RESTORED;
	ret->earlier_restores_acls =
	    ret->earlier_undo && (plan->unfinished->restores_acls || plan->unfinished->earlier_restores_acls);
	ret->is_uploaded = ret->is_finished = false;
}
