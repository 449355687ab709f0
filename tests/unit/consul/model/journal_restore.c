/* The phases of a restore in consul/model/journal/journal.h. Every step passes through the stored text. */
#include <criterion/criterion.h>

#include "consul/model/cluster_state.h"
#include "consul/model/journal/journal.h"

static cJSON *lease;
static struct journal_run run;
static struct cluster_state state;

static void set_up(void)
{
	lease = json_object("metadata", cJSON_CreateObject(), NULL);
	run = (struct journal_run){ .id = xstrdup("1"), .user = xstrdup("alice"), .command = xstrdup("restore") };
	run.restore = (struct journal_restore){ .snapshot = xstrdup("2-60-1000"),
		                                .source = xstrdup("old.snap"),
		                                .undo = xstrdup("second"),
		                                .earlier_undo = xstrdup("first"),
		                                .index = 60 };
	state.lineage = (struct lineage){ .at = 1, .index = 20 };
	strv_add(&state.lineage.voters, "aaaaaaaa-1");
}

static void tear_down(void)
{
	cJSON_Delete(lease);
	journal_run_release(&run);
	journal_runs_release(&state.runs);
	lineage_release(&state.lineage);
}

TestSuite(journal_restore, .init = set_up, .fini = tear_down);

static const struct journal_restore *write_run(void)
{
	journal_write(lease, &run, &state.lineage);
	journal_runs_release(&state.runs);
	journal_read_runs(lease, &state.runs);
	cr_assert_gt(state.runs.count, 0);
	return &state.runs.items[state.runs.count - 1].restore;
}

static void write_other_run(const char *id, bool accepts_data)
{
	replace_string(&run.id, xstrdup(id));
	replace_string(&run.restore.snapshot, NULL);
	run.accepts_data = accepts_data;
	write_run();
}

static enum unfinished_phase phase(void)
{
	unfinished_observe_restore(&state);
	return state.unfinished.of[UNFINISHED_RESTORE].phase;
}

Test(journal_restore, stores_each_flag_separately)
{
	static const size_t flags[] = {
		offsetof(struct journal_restore, restores_acls),    offsetof(struct journal_restore, has_acl_option),
		offsetof(struct journal_restore, replaces_mesh_ca), offsetof(struct journal_restore, needs_acl_job),
		offsetof(struct journal_restore, is_uploaded),      offsetof(struct journal_restore, is_finished),
	};

	ARRAY_FOR_EACH (flag, flags, ARRAY_SIZE(flags)) {
		bool *written = (bool *)((char *)&run.restore + *flag);
		const char *stored;

		*written = true;
		stored = (const char *)write_run();
		ARRAY_FOR_EACH (other, flags, ARRAY_SIZE(flags))
			cr_expect_eq(*(const bool *)(stored + *other), other == flag);
		*written = false;
	}
}

Test(journal_restore, keeps_the_operands_until_the_restore_is_finished)
{
	_cleanup_(journal_run_release) struct journal_run copy = { 0 };
	const struct journal_restore *stored;

	journal_restore_copy(&copy.restore, write_run());
	run.restore.is_finished = true;
	stored = write_run();
	cr_expect(!stored->source && !stored->undo && !stored->earlier_undo);
	cr_expect_str_eq(copy.restore.source, "old.snap");
	cr_expect_str_eq(copy.restore.undo, "second");
	cr_expect_str_eq(copy.restore.earlier_undo, "first");
	cr_expect_eq(copy.restore.index, 60);
}

Test(journal_restore, forgets_an_operand_that_cannot_be_printed_exactly)
{
	const struct journal_restore *stored;

	replace_string(&run.restore.source, xasprintf("%0300d", 1));
	replace_string(&run.restore.undo, xstrdup("a\nb"));
	stored = write_run();
	cr_expect(!stored->source && !stored->undo);
	cr_expect_str_eq(stored->earlier_undo, "first");
}

Test(journal_restore, passes_through_three_phases)
{
	write_run();
	cr_expect_eq(phase(), UNFINISHED_STARTED);
	run.restore.is_uploaded = true;
	write_run();
	state.lineage.index = 61;
	cr_expect_eq(phase(), UNFINISHED_UPLOADED);
	run.restore.is_finished = true;
	write_run();
	cr_expect_eq(phase(), UNFINISHED_ABSENT);
}

Test(journal_restore, stays_unfinished_until_a_later_run_accepts_the_data)
{
	write_run();
	write_other_run("2", false);
	cr_expect_eq(phase(), UNFINISHED_STARTED);
	write_other_run("3", true);
	cr_expect_eq(phase(), UNFINISHED_ABSENT);
}

Test(journal_restore, is_no_longer_unfinished_once_the_data_is_lost)
{
	run.restore.is_uploaded = true;
	write_run();
	cr_expect_eq(phase(), UNFINISHED_ABSENT, "the index has fallen");
	state.lineage.index = 61;
	replace_string(&state.lineage.voters.items[0], xstrdup("bbbbbbbb-1"));
	cr_expect_eq(phase(), UNFINISHED_ABSENT, "the servers are new");
	strv_add(&state.lineage.voters, "aaaaaaaa-1");
	cr_expect_eq(phase(), UNFINISHED_UPLOADED);
}

Test(journal_restore, is_resumed_with_the_option_only_if_the_user_has_passed_it)
{
	static const struct {
		bool has_option, restores_acls;
		const char *arguments;
	} cases[] = {
		{ false, true, "snapshot restore old.snap" },
		{ true, true, "snapshot restore old.snap --restore-acls" },
		{ true, false, "snapshot restore old.snap --restore-acls=false" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *arguments = NULL;

		run.restore.has_acl_option = cases[i].has_option;
		run.restore.restores_acls = cases[i].restores_acls;
		write_run();
		cr_assert_eq(phase(), UNFINISHED_STARTED);
		arguments = unfinished_resume_arguments(&state.unfinished.of[UNFINISHED_RESTORE]);
		cr_expect_str_eq(arguments, cases[i].arguments);
	}
}
