#include "consul/plan/preview.h"

#include <inttypes.h>

#include "consul/plan/applications.h"
#include "consul/plan/reap_idle.h"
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

void preview_add_step(const struct step *step, struct promises *ret)
{
	const bool names_agent = step->kind == STEP_LEAVE || step->kind == STEP_JOIN;
	const char *object = names_agent ? step->through : step->object;
	_cleanup_free_ char *subject = NULL;

	/* The leader can change at any time, so its transfer needs no confirmation. */
	if (step->kind == STEP_TRANSFER_LEADER)
		return;
	if (step->kind == STEP_DELETE_CLAIM) {
		promises_add(ret, RISK_DELETES, step->uid ? step->uid : object, "%s", step->text);
		return;
	}
	subject = xasprintf("%d %" PRId64 " %s", (int)step->kind, step->number, object ? object : "");
	promises_add(ret, RISK_CHANGES_MEMBERS, subject, "%s", step->text);
}

void preview_plan(struct preview *preview, const struct goal *goal, struct promises *ret)
{
	const struct kube_statefulset *set = &preview->state.set;

	promises_add(ret, PROMISE_TARGET, set->uid, "statefulset.apps/%s is the one that was shown", set->name);
	promises_add(ret, RISK_CHANGES_MEMBERS, NULL, "the servers are changed");
	plan_notes(&preview->state, goal, &preview->notes, ret);
	applications_goal_notes(&preview->state, goal, &preview->application_notes, &preview->application_notes);
	applications_goal_risks(&preview->state, goal, ret);
	plan_forward(&preview->state, goal, &preview->steps, &preview->last);
	ARRAY_FOR_EACH (step, preview->steps.items, preview->steps.count)
		preview_add_step(step, ret);
	ret->is_open_ended = preview->last.kind == DECISION_WAIT;
	ret->is_idle = !preview_has_work(preview);
	if (goal->kind == GOAL_REAP && ret->is_idle && preview->last.kind == DECISION_DONE) {
		reap_note_kept_servers(&preview->state, &preview->notes);
		reap_note_verdict(&preview->state, &preview->notes);
	}
}

bool preview_has_work(const struct preview *preview)
{
	return preview->steps.count > 0 || preview->steps.waits_for || preview->last.kind == DECISION_WAIT;
}
