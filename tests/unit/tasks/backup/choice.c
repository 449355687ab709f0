/* Which snapshot `latest` stands for. Snapshots are identified by their day in January 2026. */
#include "tasks/backup/storage/choice.h"

#include <criterion/criterion.h>

#include "consul/model/labels.h"
#include "util/json.h"

#define DAY(number) (1767225600 + ((number)-1) * (int64_t)86400)
#define OF(series, day, keys, index, id, rest)                                                                         \
	"5000 consul-2026-01-0" #day "T000000Z" series ".k" #keys "-s3-t5-i" #index "-c" id ".snap " id " " rest "\n"
#define KEPT(day, keys, index)       OF("", day, keys, index, "aaaaaa", "keep")
#define HELD(day, keys, index)       OF("", day, keys, index, "aaaaaa", "held reason")
#define NEW(day, keys, index)        OF("", day, keys, index, "bbbbbb", "keep")
#define THIRD(day, keys, index)      OF("", day, keys, index, "cccccc", "keep")
#define IN(series, day, keys, index) OF(series, day, keys, index, "bbbbbb", "")
#define UNCOUNTED(day, bytes)        #bytes " consul-2026-01-0" #day "T000000Z.snap - keep\n"
#define SERVERS(id)                                                                                                    \
	{                                                                                                              \
		.items = (char *[]){ (char[]){ id "00-0000" } }, .count = 1                                            \
	}

/* The lost servers are "aaaaaa". Unless its name says otherwise, a lineage has the servers "bbbbbb". */
#define LOSS(...)                                                                                                      \
	{                                                                                                              \
		evidence, .after = DAY(1), .before = DAY(2) + 60, .has_new_claims = true, __VA_ARGS__                  \
	}

static char evidence[] = "evidence";
static const struct lineage none = { .voters = SERVERS("bbbbbb"), .index = 1000 };
static const struct lineage first_servers = { .voters = SERVERS("aaaaaa"), .index = 1000 };
static const struct lineage third_servers = { .voters = SERVERS("cccccc"), .index = 1000 };
static const struct lineage proven = { .voters = SERVERS("bbbbbb"),
	                               .index = 1000,
	                               .loss = LOSS(.is_proven = true, .voters = SERVERS("aaaaaa")) };
static const struct lineage suspected = { .voters = SERVERS("bbbbbb"),
	                                  .index = 1000,
	                                  .loss = LOSS(.is_proven = false) };
static const struct lineage second_loss = { .voters = SERVERS("cccccc"),
	                                    .index = 1000,
	                                    .loss = LOSS(.is_proven = true, .voters = SERVERS("bbbbbb")) };
/* Only the Raft directories were erased, so the servers have kept their IDs. */
static const struct lineage erased = { .voters = SERVERS("aaaaaa"),
	                               .index = 30,
	                               .loss = { evidence, .is_proven = true, .after = DAY(1), .before = DAY(9) } };
static struct places places;
static struct journal_runs runs;

static int day_of(const struct stored_snapshot *item)
{
	return item ? (int)((item->saved_at - DAY(0)) / 86400) : 0;
}

static void expect(const char *listing, const struct lineage *lineage, const char *wanted)
{
	_cleanup_free_ char *result = NULL;
	struct choice choice;

	stored_list_add(&places.list, listing, places.settings.series != NULL);
	choice = choice_latest(&places, lineage, &runs);
	result = xasprintf("%s %d", choice.doubt ? "doubts" : "takes", day_of(choice.item));
	if (choice.earlier)
		replace_string(&result, xasprintf("%s, names %d", result, day_of(choice.earlier)));
	if (choice.larger)
		replace_string(&result, xasprintf("%s, larger %d", result, day_of(choice.larger)));
	if (choice.own)
		replace_string(&result, xasprintf("%s, own %d", result, day_of(choice.own)));
	cr_expect_str_eq(result, wanted, "%s instead of %s:\n%s", result, wanted, listing);
	stored_list_release(&places.list);
}

Test(choice, takes_the_newest_snapshot_without_a_loss)
{
	expect(KEPT(1, 100, 500) KEPT(2, 60, 600), &none, "takes 2");
	expect(KEPT(1, 0, 500) KEPT(2, 0, 600), &none, "takes 2");
	expect(UNCOUNTED(1, 5000) UNCOUNTED(2, 4900), &none, "takes 2");
}

Test(choice, skips_snapshots_only_after_a_proven_loss)
{
	const char *listing = HELD(1, 100, 500) HELD(2, 100, 600) NEW(3, 0, 20) NEW(4, 60, 900);

	expect(listing, &proven, "takes 2");
	expect(listing, &suspected, "doubts 4, names 2");
	expect(KEPT(2, 100, 600), &suspected, "takes 2");
	expect(UNCOUNTED(2, 5000) UNCOUNTED(3, 5000), &proven, "takes 2");
	expect(NEW(3, 0, 20), &proven, "doubts 3");
}

Test(choice, the_index_dates_the_snapshots_of_servers_that_have_kept_their_ids)
{
	expect(KEPT(1, 100, 500), &erased, "takes 1");
	expect(KEPT(3, 0, 20), &erased, "doubts 3");
	expect(KEPT(1, 100, 500) KEPT(2, 100, 600) KEPT(3, 0, 20), &erased, "takes 2");
}

Test(choice, doubts_a_snapshot_without_ids_from_the_period_of_the_loss)
{
	expect(UNCOUNTED(1, 5000), &erased, "takes 1");
	expect(UNCOUNTED(1, 5000) UNCOUNTED(3, 5000), &erased, "doubts 3");
}

Test(choice, the_time_of_a_snapshot_with_ids_is_not_compared_with_the_loss)
{
	expect(KEPT(5, 100, 500) NEW(6, 0, 20), &proven, "takes 5");
	expect(NEW(1, 0, 20), &proven, "doubts 1");
}

Test(choice, does_not_skip_a_newer_snapshot_that_has_more_data)
{
	expect(KEPT(1, 50, 500) NEW(3, 150, 900) NEW(4, 0, 950), &proven, "doubts 1, larger 3");
	expect(KEPT(1, 50, 500) NEW(3, 50, 900), &proven, "doubts 1, larger 3");
	expect(KEPT(1, 0, 500) NEW(3, 0, 900), &proven, "takes 1");
}

Test(choice, prefers_no_snapshot_of_other_servers_to_those_of_these_servers)
{
	expect(KEPT(1, 50, 500) NEW(2, 60, 900), &first_servers, "doubts 2, own 1");
	expect(NEW(2, 60, 900), &first_servers, "takes 2");
	expect(KEPT(1, 50, 500) THIRD(2, 40, 900) NEW(3, 0, 20), &proven, "takes 1");
	expect(THIRD(2, 40, 900) NEW(3, 0, 20), &proven, "doubts 2, own 3");
}

Test(choice, an_undo_copy_is_found_only_by_its_time_or_name)
{
	static const char name[] = "consul-2026-01-02T000000Z.k150-s3-t5-i900-caaaaaa.undo.snap";
	_cleanup_free_ char *listing = xasprintf(KEPT(1, 50, 500) "5000 %s\n", name);

	expect(listing, &first_servers, "takes 1");
	stored_list_add(&places.list, listing, false);
	cr_expect_eq(day_of(choice_newest(&places, (struct choice_filter){ .name = name })), 2);
	cr_expect_eq(day_of(choice_newest(&places, (struct choice_filter){ .saved_at = DAY(2) })), 2);
	places_release(&places);
}

#define COPY(day, index, id) "5000 consul-2026-01-0" #day "T000000Z.k9-s3-t5-i" #index "-c" id ".undo.snap\n"

Test(choice, a_later_copy_has_the_same_servers_and_a_higher_index)
{
	stored_list_add(&places.list, COPY(1, 400, "aaaaaa") KEPT(2, 50, 500) COPY(4, 900, "bbbbbb"), false);
	cr_expect_null(choice_later_copy(&places, places.list.items));
	stored_list_add(&places.list, COPY(3, 600, "aaaaaa"), false);
	cr_expect_eq(day_of(choice_later_copy(&places, places.list.items)), 3);
	places_release(&places);
}

Test(choice, finds_a_loss_without_a_journal_or_holds)
{
	expect(KEPT(1, 100, 500) KEPT(2, 100, 600) NEW(3, 0, 20) NEW(4, 2, 900), &none, "doubts 4, names 2");
	expect(KEPT(1, 0, 500) NEW(2, 0, 20), &none, "doubts 2, names 1");
	expect(UNCOUNTED(1, 5000) UNCOUNTED(2, 4000) UNCOUNTED(3, 4010), &none, "doubts 3, names 1");
	expect(UNCOUNTED(1, 9000) NEW(2, 0, 20), &none, "doubts 2, names 1");
}

Test(choice, does_not_name_a_snapshot_from_the_middle_of_a_deletion)
{
	expect(HELD(1, 100, 500) HELD(2, 60, 600) KEPT(3, 0, 700), &none, "doubts 3, names 1");
}

Test(choice, does_not_take_the_empty_snapshot_of_a_first_loss_after_a_second_loss)
{
	expect(HELD(1, 100, 500) NEW(2, 0, 20), &second_loss, "doubts 2, names 1");
	expect(KEPT(1, 100, 500) NEW(2, 0, 24) NEW(3, 0, 20), &none, "doubts 3, names 1");
}

Test(choice, takes_the_newest_snapshot_once_the_data_is_back)
{
	expect(HELD(1, 100, 500) NEW(2, 0, 20) NEW(3, 100, 600), &none, "takes 3, names 1");
	expect(HELD(1, 100, 500) NEW(2, 0, 20) NEW(3, 70, 600), &none, "doubts 3, names 1");
}

Test(choice, a_release_applies_only_to_snapshots_that_are_saved_later)
{
	cJSON *release = json_object(SCHEDULE_ANNOTATION_RELEASED,
	                             json_string("2026-01-01T00:00:00Z 2026-01-02T12:00:00Z 0 3 5 600 5000"), NULL);

	places.template = json_object("metadata", json_object("annotations", release, NULL), NULL);
	expect(KEPT(1, 100, 500) KEPT(2, 0, 600), &none, "doubts 2, names 1");
	expect(KEPT(1, 100, 500) KEPT(3, 0, 600), &none, "takes 3");
	expect(HELD(1, 100, 500) KEPT(3, 0, 600), &none, "doubts 3, names 1");
	places_release(&places);
}

Test(choice, compares_with_an_ended_series_but_not_with_a_neighbor)
{
	static struct consul_cluster cluster;

	places = (struct places){ .cluster = &cluster, .settings.series = "11111111", .scheduled_at = DAY(2) };
	expect(IN("-22222222", 1, 100, 500) IN("-11111111", 3, 0, 20), &none, "doubts 3, names 1");
	expect(IN("-22222222", 1, 100, 500) IN("-11111111", 3, 0, 20) IN("-22222222", 4, 100, 600), &none, "takes 3");
	expect(IN("-22222222", 1, 100, 500), &none, "takes 0");
}

Test(choice, an_unreadable_remote_may_have_better_snapshots)
{
	places.is_partial = true;
	expect(KEPT(1, 0, 20), &none, "doubts 1");
	places.settings.series = "11111111";
	expect(IN("-11111111", 1, 0, 20), &none, "takes 1");
}

Test(choice, labels_snapshots_of_the_same_second_with_their_names)
{
	_cleanup_free_ char *shared = NULL, *unique = NULL;

	stored_list_add(&places.list, KEPT(1, 1, 5) KEPT(1, 1, 6) KEPT(2, 1, 7), false);
	stored_list_add(&places.list, KEPT(2, 1, 7), true);
	shared = choice_label(&places, &places.list.items[0]);
	unique = choice_label(&places, &places.list.items[2]);
	cr_expect_str_eq(shared, "consul-2026-01-01T000000Z.k1-s3-t5-i5-caaaaaa.snap");
	cr_expect_str_eq(unique, "2026-01-02T00:00:00Z");
	cr_expect_not(choice_latest(&places, &none, &runs).item->is_remote);
	places_release(&places);
}

Test(choice, doubts_new_servers_that_applications_filled_before_the_restore)
{
	const char *listing = HELD(1, 6, 14) NEW(2, 7, 15);
	struct journal_run restore = { .voters = SERVERS("bbbbbb"), .restore = { .index = 20, .is_finished = true } };

	expect(listing, &second_loss, "doubts 2, names 1");
	runs = (struct journal_runs){ .items = &restore, .count = 1 };
	expect(listing, &none, "doubts 2, names 1");
	expect(HELD(1, 6, 14) NEW(2, 7, 15) NEW(5, 6, 30), &none, "takes 5, names 1");
	restore.restore.index = 14;
	expect(listing, &second_loss, "takes 2, names 1");
	restore = (struct journal_run){ .voters = SERVERS("cccccc"), .restore = { .index = 20, .is_finished = true } };
	expect(KEPT(1, 6, 14) NEW(2, 4, 11) THIRD(3, 7, 15), &third_servers, "doubts 3, names 1");
}
