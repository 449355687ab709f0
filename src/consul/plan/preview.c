#include "consul/plan/preview.h"

#include "consul/model/logs/log_lines.h"
#include "consul/plan/applications.h"
#include "util/mem.h"

void preview_release(struct preview *preview)
{
	decision_release(&preview->last);
	steps_release(&preview->steps);
	strv_release(&preview->notes);
	strv_release(&preview->application_notes);
	strv_release(&preview->owner_notes);
	assessment_release(&preview->assessment);
	cluster_state_release(&preview->state);
}

/*
 * If a restart overrides a partition, it first switches the StatefulSet to OnDelete. In a dry run of `deploy`, the new
 * pod template was not applied, so the plan assumes that it was.
 */
void preview_assume_changes(struct preview *preview, const struct goal *goal, bool is_dry_run)
{
	if (goal->held_revision)
		replace_string(&preview->state.set.update_strategy, xstrdup("OnDelete"));
	else if (is_dry_run && goal->kind == GOAL_ROLLOUT && !goal->created_before && !goal->old_claims)
		plan_predict_template(&preview->state);
}

void preview_plan(struct preview *preview, const struct goal *goal)
{
	plan_notes(&preview->state, goal, &preview->notes);
	applications_goal_notes(&preview->state, goal, &preview->application_notes, &preview->application_notes);
	plan_forward(&preview->state, goal, &preview->steps, &preview->last);
}

bool preview_has_work(const struct preview *preview)
{
	return preview->steps.count > 0 || preview->steps.waits_for || preview->last.kind == DECISION_WAIT;
}

static bool was_agreed(const struct preview *agreed, const struct step *step)
{
	if (step->kind == STEP_TRANSFER_LEADER) /* Needs no confirmation: the leader can change at any time. */
		return true;
	for (size_t i = 0; i < agreed->steps.count; i++)
		if (step_equal(&agreed->steps.items[i], step))
			return true;
	return false;
}

/*
 * Returns whether the confirmed plan had this note. Numbers are ignored, because ages in a note increase while the user
 * reads the plan.
 */
static bool was_noted(const struct preview *agreed, const char *note)
{
	_cleanup_free_ char *pattern = log_words_pattern(note);

	for (size_t i = 0; i < agreed->notes.count; i++) {
		_cleanup_free_ char *shown = log_words_pattern(agreed->notes.items[i]);

		if (str_equal(shown, pattern))
			return true;
	}
	return false;
}

bool preview_covers(const struct preview *agreed, const struct preview *now)
{
	if (now->last.kind == DECISION_REFUSE)
		return false;
	/*
	 * A plan that ends in a wait cannot show the steps after that wait. Confirming such a plan therefore also
	 * approves new steps, except for steps that delete a PVC.
	 */
	ARRAY_FOR_EACH (step, now->steps.items, now->steps.count)
		if ((agreed->last.kind != DECISION_WAIT || step->kind == STEP_DELETE_CLAIM) &&
		    !was_agreed(agreed, step))
			return false;
	for (size_t i = 0; i < now->notes.count; i++)
		if (!was_noted(agreed, now->notes.items[i]))
			return false;
	/*
	 * Sessions and services change constantly, so the names in the notes about applications are not compared. The
	 * user must confirm again only if the number of these notes has grown.
	 */
	return now->application_notes.count <= agreed->application_notes.count;
}
