#include "tasks/backup/storage/choice.h"

#include "util/clock.h"

#define OWN ((struct choice_filter){ 0 })

static bool matches(const struct places *places, struct choice_filter filter, const struct stored_snapshot *item)
{
	if (filter.name)
		return str_equal(item->name, filter.name);
	if (filter.saved_at != 0 && item->saved_at != filter.saved_at && item->named_at != filter.saved_at)
		return false;
	if (filter.series)
		return str_equal(item->series, *filter.series == '<' ? "" : filter.series);
	return filter.saved_at != 0 || places_is_own(places, item);
}

const struct stored_snapshot *choice_newest(const struct places *places, struct choice_filter filter)
{
	const struct stored_snapshot *newest = NULL;

	ARRAY_FOR_EACH (item, places->list.items, places->list.count)
		if (matches(places, filter, item))
			newest = item;
	if (newest || (!filter.name && filter.saved_at == 0))
		return newest;
	ARRAY_FOR_EACH (copy, places->list.copies, places->list.copy_count)
		if (matches(places, filter, copy))
			newest = copy;
	return newest;
}

bool choice_is_ambiguous(const struct places *places, struct choice_filter filter)
{
	const struct stored_snapshot *previous = NULL;

	ARRAY_FOR_EACH (item, places->list.items, places->list.count) {
		if (!item->is_remote || !matches(places, filter, item))
			continue;
		if (previous &&
		    !(str_equal(item->series, previous->series) && str_equal(item->cluster, previous->cluster)))
			return true;
		previous = item;
	}
	return false;
}

const struct stored_snapshot *choice_last_held(const struct places *places, struct choice_filter filter)
{
	const struct stored_snapshot *held = NULL, *previous = NULL;

	ARRAY_FOR_EACH (item, places->list.items, places->list.count) {
		if (!item->held_because || !matches(places, filter, item))
			continue;
		if (!previous || (item->saved_at != previous->saved_at && !stored_is_within_loss(previous, item)))
			held = item;
		previous = item;
	}
	return held;
}

const struct stored_snapshot *choice_later_copy(const struct places *places, const struct stored_snapshot *item)
{
	const struct stored_snapshot *newest = NULL;

	ARRAY_FOR_EACH (copy, places->list.copies, places->list.copy_count)
		if (places_is_own(places, copy) && stored_shares_server(&copy->servers, &item->servers) &&
		    copy->numbers[STORED_INDEX] > item->numbers[STORED_INDEX])
			newest = copy;
	return newest;
}

char *choice_label(const struct places *places, const struct stored_snapshot *item)
{
	const struct choice_filter same_time = { .saved_at = item->saved_at };

	ARRAY_FOR_EACH (other, places->list.items, places->list.count)
		if (matches(places, same_time, other) && !str_equal(other->name, item->name))
			return xstrdup(item->name);
	ARRAY_FOR_EACH (copy, places->list.copies, places->list.copy_count)
		if (item->is_copy && matches(places, same_time, copy) && !str_equal(copy->name, item->name))
			return xstrdup(item->name);
	return clock_format_rfc3339(item->saved_at);
}

/* A rebuilt cluster gets a new series. A series that ended before this schedule began may be the lost cluster's. */
static bool may_be_predecessor(const struct places *places, const struct stored_snapshot *item)
{
	const struct stored_snapshot *last = choice_newest(places, (struct choice_filter){ .series = item->series });

	return last && last->saved_at <= places->scheduled_at &&
	       str_equal(item->cluster, cluster_name(places->cluster));
}

/* Returns the ID of the cluster in which one of these servers has been saved, or NULL. */
static const char *cluster_of(const struct places *places, const struct strv *servers)
{
	for (size_t i = places->list.count; i-- > 0;) {
		const struct stored_snapshot *item = &places->list.items[i];

		if (item->cluster_id && places_is_own(places, item) && stored_shares_server(&item->servers, servers))
			return item->cluster_id;
	}
	return NULL;
}

static const struct stored_snapshot *newest_of(const struct places *places, const char *cluster_id)
{
	const struct stored_snapshot *newest = NULL;

	ARRAY_FOR_EACH (item, places->list.items, places->list.count)
		if (cluster_id && places_is_own(places, item) && str_equal(item->cluster_id, cluster_id))
			newest = item;
	return newest;
}

static bool follows_restore(const struct places *places, const struct stored_snapshot *item,
                            const struct journal_run *run)
{
	return run->restore.is_finished && item->numbers[STORED_INDEX] > run->restore.index && item->cluster_id &&
	       str_equal(item->cluster_id, cluster_of(places, &run->voters));
}

static bool has_restored_data(const struct places *places, const struct stored_snapshot *item,
                              const struct journal_runs *runs)
{
	ARRAY_FOR_EACH (run, runs->items, runs->count)
		if (follows_restore(places, item, run))
			return true;
	return false;
}

/* Returns true if the current servers have been restored since `item` was saved. */
static bool precedes_restore(const struct places *places, const struct stored_snapshot *item,
                             const struct lineage *lineage, const struct journal_runs *runs)
{
	ARRAY_FOR_EACH (run, runs->items, runs->count)
		if (run->restore.is_finished && stored_shares_server(&run->voters, &lineage->voters) &&
		    !follows_restore(places, item, run))
			return true;
	return false;
}

/* Returns the time until which the user had released the held snapshots when `later` was saved, or 0. */
static int64_t released_until(const struct places *places, const struct stored_snapshot *later)
{
	if (later->saved_at < schedule_release_time(places->template, RELEASED_AT))
		return 0;
	return schedule_release_time(places->template, RELEASED_UNTIL);
}

/* Returns whether `later` is compared with the earlier snapshot `item`. By a release, the user has accepted a loss. */
static bool is_comparable(const struct places *places, const struct stored_snapshot *later,
                          const struct stored_snapshot *item)
{
	if (!item->held_because && item->named_at <= released_until(places, later))
		return false;
	return places_is_own(places, item) || may_be_predecessor(places, item);
}

/* Returns whether both snapshots have a cluster ID, and the IDs differ. */
static bool are_of_different_clusters(const struct stored_snapshot *a, const struct stored_snapshot *b)
{
	return a->cluster_id && b->cluster_id && !str_equal(a->cluster_id, b->cluster_id);
}

/* Returns whether data was lost between two snapshots. With needs_restore, a change of servers is also a loss. */
static bool shows_loss(const struct stored_snapshot *later, const struct stored_snapshot *earlier, bool needs_restore)
{
	const int64_t index = later->numbers[STORED_INDEX];

	if (stored_has_less_data(later, earlier))
		return true;
	if (index >= 0 && index < earlier->numbers[STORED_INDEX])
		return true;
	return needs_restore && are_of_different_clusters(later, earlier);
}

/*
 * Returns the last snapshot compared with which `later` shows a loss, or NULL. Holds are not enough, because they can
 * be disabled, and because releasing them after a restore leaves the empty cluster's snapshot as the newest one.
 * With `runs`, a change of servers without a restore is also a loss, however much was written to the new servers.
 */
static const struct stored_snapshot *find_larger(const struct places *places, const struct stored_snapshot *later,
                                                 const struct journal_runs *runs)
{
	const struct stored_snapshot *found = later;
	bool needs_restore = runs && !has_restored_data(places, found, runs);

	/* After repeated losses, the first match can be of another empty cluster, so the search continues from it. */
	for (size_t i = (size_t)(later - places->list.items); i-- > 0;) {
		const struct stored_snapshot *item = &places->list.items[i];

		if (shows_loss(found, item, needs_restore) && is_comparable(places, later, item)) {
			found = item;
			needs_restore = runs && !has_restored_data(places, found, runs);
		}
		if (stored_has_less_data(later, found))
			break;
	}
	return found == later ? NULL : found;
}

static struct choice compare_with_earlier(const struct places *places, const struct stored_snapshot *item,
                                          const struct journal_runs *runs)
{
	const struct stored_snapshot *larger = find_larger(places, item, runs), *held = choice_last_held(places, OWN);

	if (held && held->saved_at >= item->saved_at)
		held = NULL;
	if (larger && !places_is_own(places, larger))
		return (struct choice){ item, larger,
			                .doubt =
			                    "may be missing data that an earlier schedule saved in the same remote" };
	/* A job may have run while the data was being deleted. */
	if (larger && held && str_equal(larger->cluster_id, item->cluster_id) && stored_is_within_loss(held, larger))
		larger = held;
	if (!larger && held && held->numbers[STORED_KEYS] > item->numbers[STORED_KEYS])
		larger = held;
	if (larger)
		return (struct choice){ item, larger, .doubt = "may be missing data that an earlier snapshot has" };
	return (struct choice){ .item = item, .earlier = held };
}

/*
 * Returns the newest snapshot that the current data cannot descend from, or NULL. Within one Raft log, the index never
 * falls. `present` is the ID of the current servers' cluster.
 */
static const struct stored_snapshot *last_before_loss(const struct places *places, const struct lineage *lineage,
                                                      const char *present)
{
	const char *lost = cluster_of(places, &lineage->loss.voters);
	int64_t later_index = lineage->index;

	if (lost && !str_equal(lost, present))
		return newest_of(places, lost);
	for (size_t i = places->list.count; i-- > 0;) {
		const struct stored_snapshot *item = &places->list.items[i];

		if (!places_is_own(places, item) || (!item->cluster_id && item->saved_at > lineage->loss.before))
			continue;
		if (!item->cluster_id || !str_equal(item->cluster_id, present) ||
		    item->numbers[STORED_INDEX] > later_index)
			return item;
		later_index = item->numbers[STORED_INDEX];
	}
	return NULL;
}

/* Returns the newest of the later snapshots that have more data than `item`, or NULL. */
static const struct stored_snapshot *find_skipped(const struct places *places, const struct stored_snapshot *item)
{
	for (const struct stored_snapshot *later = &places->list.items[places->list.count - 1]; later > item; later--)
		if (places_is_own(places, later) && stored_has_more_data(later, item))
			return later;
	return NULL;
}

/*
 * Returns whether `item` was saved by an unrelated cluster. `present` is the ID of the current servers' cluster, or
 * NULL. After a loss, a snapshot with another ID is assumed to be from the lost servers. That assumption is wrong if
 * the lost servers are known, and none of the schedule's snapshots was saved by them.
 */
static bool is_of_strangers(const struct places *places, const struct stored_snapshot *item,
                            const struct data_loss *loss, const char *present)
{
	if (!present || !item->cluster_id || str_equal(item->cluster_id, present))
		return false;
	if (!loss->evidence)
		return true;
	return loss->voters.count > 0 && !cluster_of(places, &loss->voters);
}

static bool may_miss_remote(const struct places *places)
{
	ARRAY_FOR_EACH (item, places->list.items, places->list.count)
		if (item->is_remote)
			return false;
	return places->is_partial && !places->settings.spares_remote;
}

static const char *find_doubt(const struct places *places, const struct data_loss *loss, const struct choice *choice)
{
	if (choice->larger)
		return "has less data than a newer snapshot";
	if (choice->own)
		return "is of other servers, although these servers have their own snapshots";
	if (choice->doubt)
		return choice->doubt;
	if (loss->evidence && !choice->item->cluster_id && !loss->has_new_claims &&
	    choice->item->saved_at > loss->after)
		return "may have been saved after the loss";
	return may_miss_remote(places) ? "could not be compared with the snapshots in the remote storage" : NULL;
}

struct choice choice_latest(const struct places *places, const struct lineage *lineage, const struct journal_runs *runs)
{
	const struct data_loss *loss = &lineage->loss;
	/* Until a leader was read, the lineage still lists the servers from before the loss. */
	const char *present = loss->is_provisional ? NULL : cluster_of(places, &lineage->voters);
	const struct stored_snapshot *newest = choice_newest(places, OWN);
	const struct stored_snapshot *before = loss->evidence ? last_before_loss(places, lineage, present) : newest;
	struct choice choice;

	if (!newest)
		return (struct choice){ 0 };
	if (!before && loss->is_partial)
		return (struct choice){ newest, .doubt = "is not known to be newer than the cluster's data" };
	if (!before || (before != newest && !loss->is_proven))
		return (struct choice){ newest, before ? before : find_larger(places, newest, runs),
			                .doubt = "may have been saved after the loss" };
	/* Servers also change without a loss, so the change counts only if a loss or a restore followed. */
	if (!loss->evidence && !precedes_restore(places, before, lineage, runs))
		runs = NULL;
	choice = compare_with_earlier(places, before, runs);
	choice.larger = find_skipped(places, before);
	if (is_of_strangers(places, before, loss, present))
		choice.own = newest_of(places, present);
	choice.doubt = find_doubt(places, loss, &choice);
	return choice;
}
