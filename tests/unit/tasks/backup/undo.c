/* The names of undo copies. */
#include "tasks/backup/storage/undo.h"

#include <criterion/criterion.h>

static struct consul_cluster cluster;
static struct cluster_state state;
static struct places places = { .cluster = &cluster, .settings.series = "11111111" };
static struct strv names;

static void release(void)
{
	places_release(&places);
	strv_release(&names);
}

TestSuite(undo, .fini = release);

/* `version` is that of the leader before an upgrade, or NULL for a restore. */
static void add_copy(const char *version)
{
	_cleanup_free_ char *reported = xstrdup_null(version), *line = NULL;
	const struct server leader = { .view.self.version = reported };
	const struct undo_request request = { .state = &state, .leader = &leader, .precedes_upgrade = version != NULL };
	const struct snapshot_info info = {
		.index = 60, .saved_at = 1000 + 60 * (int64_t)names.count, .changes = 7, .counted = true
	};

	strv_take(&names, undo_copy_name(&places, &request, &info));
	line = xasprintf("5000 %s", names.items[names.count - 1]);
	stored_list_add(&places.list, line, true);
}

Test(undo, the_name_of_a_copy_before_a_restore_has_the_changes)
{
	add_copy(NULL);
	add_copy("1.8.7");
	cr_expect(str_ends_with(names.items[0], "-i60-c-n7.undo.snap"), "%s", names.items[0]);
	cr_expect_eq(places.list.copies[0].changes, 7);
	cr_expect_null(places.list.copies[0].version);
	cr_expect_eq(places.list.copies[1].changes, -1);
}

Test(undo, the_name_has_only_the_numbers_of_the_version)
{
	add_copy("1.21.7+ent; echo");
	add_copy("unknown");
	cr_assert_eq(places.list.copy_count, 2);
	cr_expect(str_ends_with(names.items[0], "-i60-c-v1-21-7.undo.snap"), "%s", names.items[0]);
	cr_expect_str_eq(places.list.copies[0].version, "1.21.7");
	cr_expect_str_eq(places.list.copies[0].series, "11111111");
	cr_expect_eq(places.list.copies[0].numbers[STORED_INDEX], 60);
	cr_expect_str_eq(places.list.copies[1].version, "");
}
