/* Whether a confirmation covers a later plan: include/consul/plan/preview.h. */
#include <criterion/criterion.h>

#include "consul/plan/preview.h"
#include "util/mem.h"

#define _cleanup_preview_ _cleanup_(preview_release)

static void add_step(struct preview *preview, enum step_kind kind, const char *object)
{
	*ARRAY_PUSH(preview->steps.items, preview->steps.count) =
	    (struct step){ .kind = kind, .object = xstrdup(object) };
}

Test(preview, a_new_step_needs_confirmation_unless_it_moves_the_leader)
{
	_cleanup_preview_ struct preview agreed = PREVIEW_INIT, now = PREVIEW_INIT;

	agreed.last.kind = now.last.kind = DECISION_DONE;
	add_step(&agreed, STEP_RESTART, "consul-2");
	add_step(&now, STEP_TRANSFER_LEADER, "consul-2");
	cr_assert(preview_covers(&agreed, &now));
	add_step(&now, STEP_RESTART, "consul-1");
	cr_assert_not(preview_covers(&agreed, &now));
}

Test(preview, a_plan_that_ends_in_a_wait_covers_new_steps_but_no_deleted_pvc)
{
	_cleanup_preview_ struct preview agreed = PREVIEW_INIT, now = PREVIEW_INIT;

	agreed.last.kind = DECISION_WAIT;
	now.last.kind = DECISION_DONE;
	add_step(&now, STEP_RESTART, "consul-1");
	cr_assert(preview_covers(&agreed, &now));
	add_step(&now, STEP_DELETE_CLAIM, "data-consul-1");
	cr_assert_not(preview_covers(&agreed, &now));
}

Test(preview, a_new_note_needs_confirmation_but_a_new_age_does_not)
{
	_cleanup_preview_ struct preview agreed = PREVIEW_INIT, now = PREVIEW_INIT;

	agreed.last.kind = now.last.kind = DECISION_DONE;
	strv_add(&agreed.notes, "the server has been failed for 12 seconds");
	strv_add(&now.notes, "the server has been failed for 31 seconds");
	cr_assert(preview_covers(&agreed, &now));
	strv_add(&now.notes, "the cluster tolerates no failure afterwards");
	cr_assert_not(preview_covers(&agreed, &now));
}
