#include "consul/backup/restore_plan.h"

#include <inttypes.h>

/* Raft identifies a snapshot by these three numbers. */
static char *identify(const struct snapshot_info *snapshot)
{
	return xasprintf("%" PRIu64 "-%" PRIu64 "-%" PRId64, snapshot->term, snapshot->index, snapshot->saved_at);
}

static const struct journal_run *last_restore(const struct journal_runs *runs)
{
	const struct journal_run *last = NULL;

	ARRAY_FOR_EACH (run, runs->items, runs->count)
		if (run->restore.snapshot || run->restore.is_finished)
			last = run;
	return last;
}

static bool is_at_most(const struct live_counts *present, enum snapshot_kind kind, uint64_t limit)
{
	return present->known[kind] && present->counts[kind] <= limit;
}

/*
 * Even a new cluster has tokens, and each server registers itself as a service. Consul cannot count every kind of data,
 * so these counts are trusted only if a loss is reported as well.
 */
static bool is_empty(const struct cluster_state *state, const struct live_counts *present,
                     const struct snapshot_info *snapshot)
{
	return state->lineage.loss.evidence && !state->lineage.loss.is_partial &&
	       is_at_most(present, SNAPSHOT_KEYS, 0) && is_at_most(present, SNAPSHOT_QUERIES, 0) &&
	       is_at_most(present, SNAPSHOT_SERVICES, state->server_count) &&
	       is_at_most(present, SNAPSHOT_TOKENS, snapshot->counts[SNAPSHOT_TOKENS]);
}

static struct stored_snapshot measure(const struct live_counts *counts, int64_t index)
{
	static const enum snapshot_kind kinds[] = {
		[STORED_KEYS] = SNAPSHOT_KEYS, [STORED_SERVICES] = SNAPSHOT_SERVICES, [STORED_TOKENS] = SNAPSHOT_TOKENS
	};
	struct stored_snapshot measured = { .numbers = { [STORED_INDEX] = index } };

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		measured.numbers[i] = counts->known[kinds[i]] ? (int64_t)counts->counts[kinds[i]] : -1;
	return measured;
}

static struct stored_snapshot measure_snapshot(const struct snapshot_info *snapshot)
{
	struct live_counts counts;

	for (enum snapshot_kind kind = 0; kind < SNAPSHOT_KINDS; kind++) {
		counts.known[kind] = snapshot->counted;
		counts.counts[kind] = snapshot->counts[kind];
	}
	return measure(&counts, (int64_t)snapshot->index);
}

static bool has_more_data(const struct cluster_state *state, const struct live_counts *present,
                          const struct snapshot_info *snapshot, bool is_resumed)
{
	/* The interrupted run may have raised the index itself. */
	const struct stored_snapshot cluster = measure(present, is_resumed ? -1 : state->lineage.index);
	const struct stored_snapshot file = measure_snapshot(snapshot);

	return stored_has_more_data(&cluster, &file);
}

static enum restore_undo choose_undo(const struct cluster_state *state, const struct live_counts *present,
                                     const struct restore_request *request)
{
	if (request->has_own_copy)
		return UNDO_FILE;
	if (is_empty(state, present, request->snapshot))
		return UNDO_NEEDLESS;
	return state->schedule.exists || state->schedule.was_removed ? UNDO_COPY : UNDO_NO_SCHEDULE;
}

struct restore_plan restore_plan(const struct cluster_state *state, const struct live_counts *present,
                                 const struct restore_request *request)
{
	const struct journal_run *last = last_restore(&state->runs);
	_cleanup_free_ char *snapshot = identify(request->snapshot);
	struct restore_plan plan = { .undo = choose_undo(state, present, request), .last_run = last ? last->id : NULL };

	if (last && !last->restore.is_finished && str_equal(last->restore.snapshot, snapshot)) {
		plan.is_resumed = true;
		plan.first_copy = last->restore.copy;
	}
	/* Without a loss, more data is normal: the user wants to go back. */
	if (request->is_latest && (state->lineage.loss.evidence || request->followed_loss) &&
	    has_more_data(state, present, request->snapshot, plan.is_resumed))
		plan.refusal = "would replace data that the cluster has and the snapshot does not";
	return plan;
}

void restore_plan_record(const struct restore_plan *plan, const struct cluster_state *state,
                         const struct snapshot_info *snapshot, const char *copy, struct journal_restore *ret)
{
	replace_string(&ret->snapshot, identify(snapshot));
	replace_string(&ret->copy, xstrdup_null(plan->is_resumed ? plan->first_copy : copy));
	ret->index = state->lineage.index > (int64_t)snapshot->index ? state->lineage.index : (int64_t)snapshot->index;
	ret->is_finished = false;
}

char *restore_plan_copy_name(const struct places *places, const struct cluster_state *state,
                             const struct snapshot_info *copy)
{
	const struct stored_snapshot measured = measure_snapshot(copy);

	return stored_copy_name(cluster_name(places->cluster), places->settings.series,
	                        copy->saved_at > 0 ? copy->saved_at : state->taken_at, measured.numbers,
	                        &state->lineage.voters);
}

void restore_plan_surplus(const struct restore_plan *plan, const struct places *places, bool is_remote,
                          const char *copy, const char *source, struct strv *ret_names)
{
	const struct stored_list *list = &places->list;
	size_t count = 0;

	if (is_remote && places->settings.spares_remote)
		return;
	ARRAY_FOR_EACH (item, list->copies, list->copy_count)
		count += item->is_remote == is_remote && places_is_own(places, item);
	ARRAY_FOR_EACH (item, list->copies, list->copy_count) {
		const bool is_needed = str_equal(item->name, copy) || str_equal(item->name, plan->first_copy) ||
		                       str_equal(item->name, source);

		if (count <= RESTORE_COPIES_MAX || is_needed || item->is_remote != is_remote ||
		    !places_is_own(places, item))
			continue;
		strv_add(ret_names, item->name);
		count--;
	}
}
