/* Which catalog entries `reap` removes. include/consul/plan/reap_catalog.h. */
#include <criterion/criterion.h>

#include "consul/plan/reap_catalog.h"

static struct catalog_entry token(char *id, enum entry_reason reason)
{
	return (struct catalog_entry){ .kind = ENTRY_TOKEN, .id = id, .reason = reason, .index = 1 };
}

Test(catalog_plan, removes_only_planned_entries_that_are_still_dead)
{
	char a[] = "a", b[] = "b", c[] = "c";
	struct catalog_entry first[] = { token(a, REASON_POD_GONE), token(b, REASON_POD_GONE),
		                         token(c, REASON_POD_EXISTS) };
	struct catalog_entry later[] = { token(a, REASON_POD_EXISTS), token(b, REASON_POD_GONE),
		                         token(c, REASON_POD_GONE) };
	struct catalog_plan plan = { .kinds.tokens = true, .survey.catalog = { .entries = first, .count = 3 } };
	struct catalog_survey now = { .catalog = { .entries = later, .count = 3 } };
	_cleanup_promises_ struct promises promises = { 0 };
	struct catalog_entry *todo[3];

	catalog_survey_select(&plan.survey, plan.kinds);
	catalog_plan_make(&plan, &promises);
	cr_expect_eq(plan.planned, 2);
	catalog_survey_select(&now, plan.kinds);
	cr_assert_eq(catalog_plan_recheck(&plan, &now, todo), 1);
	cr_expect_eq(todo[0], &later[1]);
	cr_expect_eq(first[0].outcome, OUTCOME_CHANGED);
	free(plan.survey.wanted.items);
	free(now.wanted.items);
	strv_release(&plan.notes);
}
