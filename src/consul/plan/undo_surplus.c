#include "consul/plan/undo_surplus.h"

#include "util/buf.h"
#include "util/clock.h"
#include "util/mem.h"

#define HOUR_S ((int64_t)60 * 60)

/* Limits the size of the record in the journal. */
enum { SURPLUS_MAX = 8 };

/* ---------------------------------------------------------------------------------------------- changes */

static bool has_restored_into(const struct journal_run *run, const struct lineage *lineage)
{
	return stored_shares_server(&run->voters, &lineage->voters) && run->restore.index <= lineage->index;
}

/* A restore that may have stopped before its upload counts only if its copy has the earlier records. */
uint64_t undo_unchanged_index(const struct cluster_state *state)
{
	const struct journal_run *last = NULL;

	ARRAY_FOR_EACH (run, state->runs.items, state->runs.count)
		if (run->restore.index > 0 && (run->restore.is_finished || run->restore.copy))
			last = run;
	if (!last || state->lineage.loss.evidence || !has_restored_into(last, &state->lineage))
		return 0;
	return (uint64_t)last->restore.index;
}

/* If the changes were not counted, every key may be one. */
static int64_t changes_of(const struct stored_snapshot *copy)
{
	if (copy->changes >= 0)
		return copy->changes;
	return copy->numbers[STORED_KEYS] > 0 ? copy->numbers[STORED_KEYS] : 1;
}

/* ---------------------------------------------------------------------------------------------- ranking */

struct candidate {
	const struct stored_snapshot *copy;
	int64_t changes;
	bool comes_last;
};

struct candidates {
	struct candidate *items;
	size_t count;
};

static void candidates_release(struct candidates *candidates)
{
	free(candidates->items);
}

static bool is_in(const struct undo_location *location, const struct stored_snapshot *copy)
{
	return copy->is_remote == location->is_remote &&
	       (!location->series || str_equal(copy->series, location->series));
}

/* Returns false for the last copy from a Consul version that was replaced. */
static bool counts_toward_limit(const struct undo_location *location, const struct stored_snapshot *copy)
{
	const struct stored_snapshot *end = location->list->copies + location->list->copy_count;

	if (!is_in(location, copy))
		return false;
	for (const struct stored_snapshot *later = copy + 1; copy->version && later < end; later++)
		if (is_in(location, later) && str_equal(later->version, copy->version))
			return true;
	return !copy->version;
}

static void mark_newest_with_changes(struct candidates *candidates)
{
	struct candidate *newest = NULL;

	ARRAY_FOR_EACH (candidate, candidates->items, candidates->count)
		if (candidate->changes > 0)
			newest = candidate;
	if (newest)
		newest->comes_last = true;
}

/*
 * In a sequence, each copy follows the previous one within gap_s. Applications can write between any two runs. Among
 * equals, the first copy has the data from before the sequence.
 */
static void mark_best_of_last_sequence(struct candidates *candidates, int64_t gap_s)
{
	const struct candidate *previous = NULL;
	struct candidate *best = NULL;

	ARRAY_FOR_EACH (candidate, candidates->items, candidates->count) {
		const bool is_first = !previous || candidate->copy->saved_at - previous->copy->saved_at > gap_s;

		if (is_first || candidate->changes > best->changes)
			best = candidate;
		previous = candidate;
	}
	if (best)
		best->comes_last = true;
}

static int compare_loss(const void *a, const void *b)
{
	const struct candidate *left = a, *right = b;
	const int64_t left_keys = left->copy->numbers[STORED_KEYS], right_keys = right->copy->numbers[STORED_KEYS];

	if ((left->changes > 0) != (right->changes > 0))
		return left->changes > 0 ? 1 : -1;
	/* The snapshot that a copy repeats may be gone. */
	if (left->changes == 0 && left_keys != right_keys)
		return left_keys > right_keys ? 1 : -1;
	if (left->comes_last != right->comes_last)
		return left->comes_last ? 1 : -1;
	return left->copy > right->copy ? 1 : -1;
}

/* Returns the copies that count toward the limit, in the order in which they are given up. */
static struct candidates rank(const struct undo_location *location)
{
	struct candidates candidates = { 0 };

	ARRAY_FOR_EACH (copy, location->list->copies, location->list->copy_count)
		if (counts_toward_limit(location, copy))
			*ARRAY_PUSH(candidates.items, candidates.count) =
			    (struct candidate){ .copy = copy, .changes = changes_of(copy) };
	mark_newest_with_changes(&candidates);
	mark_best_of_last_sequence(&candidates, HOUR_S);
	/* A script that retries for longer has removed the copies that connected its first one with the others. */
	mark_best_of_last_sequence(&candidates, 24 * HOUR_S);
	if (candidates.count > 1)
		qsort(candidates.items, candidates.count, sizeof(*candidates.items), compare_loss);
	return candidates;
}

/* --------------------------------------------------------------------------------------------- removals */

char *undo_select_surplus(const struct undo_location *location)
{
	_cleanup_(candidates_release) struct candidates candidates = rank(location);
	struct buf listing = BUF_TEXT;

	for (size_t i = 0; i < SURPLUS_MAX && i + UNDO_COPIES_MAX <= candidates.count; i++) {
		const struct stored_snapshot *copy = candidates.items[i].copy;

		buf_addf(&listing, "%llu %s\n", (unsigned long long)copy->bytes, copy->name);
	}
	return buf_detach(&listing);
}

/* The journal has the copy of an earlier attempt as an operand, which is its time or its name. */
static bool undoes(const struct journal_restore *unfinished, const char *name, const char *time)
{
	if (!unfinished)
		return false;
	return str_equal(unfinished->copy, name) || str_equal(unfinished->earlier_undo, name) ||
	       str_equal(unfinished->earlier_undo, time);
}

void undo_promise_removals(const struct stored_list *surplus, const char *source,
                           const struct journal_restore *unfinished, struct promises *ret)
{
	ARRAY_FOR_EACH (copy, surplus->copies, surplus->copy_count) {
		_cleanup_free_ char *time = clock_format_rfc3339(copy->saved_at), *contents = stored_describe(copy);

		if (!str_equal(copy->name, source) && !undoes(unfinished, copy->name, time))
			promises_add(ret, RISK_DELETES, copy->name,
			             "the old undo copy %s (%s) is removed if there are more than %d copies", time,
			             contents, UNDO_COPIES_MAX);
	}
}

void undo_list_removals(const struct undo_location *location, const struct promises *approved, struct strv *ret_names)
{
	_cleanup_(candidates_release) struct candidates candidates = rank(location);
	size_t left = candidates.count;

	ARRAY_FOR_EACH (candidate, candidates.items, candidates.count) {
		if (left <= UNDO_COPIES_MAX || !promises_have(approved, RISK_DELETES, candidate->copy->name))
			continue;
		strv_add(ret_names, candidate->copy->name);
		left--;
	}
}
