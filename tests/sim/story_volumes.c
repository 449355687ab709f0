/*
 * See story_state.h: larger volumes, or another class. consul/plan/volumes.h decides what becomes of each claim, and
 * act replaces them; the rounds of deploy around both are played here. The StatefulSet is created again in no time.
 */
#include "story_state.h"

#include "consul/plan/volumes.h"
#include "util/mem.h"
#include "view.h"
#include "world_call.h"

static bool is_small(const struct story *story, const struct claim *claim)
{
	return claim->volume.size < story->volumes.wanted.size;
}

static bool must_go(const struct story *story, int ordinal)
{
	const struct claim *claim = &story->model.servers[ordinal].claim;

	return claim->volume.class != story->volumes.wanted.class ||
	       (is_small(story, claim) && (!story->volumes.expands || claim->deleting));
}

static int expand(struct story *story, const char *name, struct err *err)
{
	struct model *model = &story->model;
	int ordinal = view_claim_ordinal(name);
	struct claim *claim = &model->servers[ordinal].claim;

	if (!wanted(model, ordinal))
		rules_violation(&story->rules, "7 claims", "claim %d expands, which no server uses", ordinal);
	if (story->world.check_lease(&story->sim, err) < 0 || world_begin_change(&story->sim, err) < 0)
		return -1;
	trace(model, "order: expand claim %d", ordinal);
	if (claim->volume.size > story->volumes.wanted.size)
		rules_violation(&story->rules, "7 claims", "claim %d shrinks", ordinal);
	claim->volume.size = story->volumes.wanted.size;
	claim->grown_at = model->now + SECONDS(random_between(&model->random, 1, 45));
	return world_answer(&story->sim, err);
}

static int change_template(struct story *story, struct err *err)
{
	if (story->world.check_lease(&story->sim, err) < 0 || world_begin_change(&story->sim, err) < 0)
		return -1;
	trace(&story->model, "order: another claim template");
	story->model.set.volume = story->volumes.wanted;
	return world_answer(&story->sim, err);
}

/* The rules get the claims that must go from the truth, and the tool gets them from its plan. */
static int replace(struct story *story, const struct cluster_state *seen, const struct strv *names, struct err *err)
{
	struct model *model = &story->model;
	struct wish *wish = &story->rules.wish;
	_cleanup_strv_ struct strv uids = STRV_INIT;
	struct goal goal = { .kind = GOAL_ROLLOUT, .old_claims = &uids };

	for (int i = 0; i < ORDINALS; i++) {
		const struct claim *claim = &model->servers[i].claim;

		if (!wanted(model, i) || !claim->exists || !must_go(story, i))
			continue;
		wish->old_claims[i] = claim->uid;
		wish->old_ids[i] = claim->data.id;
		if (claim->volume.size > model->set.volume.size)
			rules_violation(&story->rules, "10 data", "server %d is to get a smaller volume", i);
	}
	for (size_t i = 0; i < names->count; i++)
		strv_add(&uids, cluster_state_claim_by_name(seen, names->items[i])->uid);
	return story_run_act(story, &goal, err);
}

static void check_volumes(struct story *story)
{
	const struct model *model = &story->model;

	for (int i = 0; i < ORDINALS; i++) {
		const struct claim *claim = &model->servers[i].claim;

		if (wanted(model, i) && claim->exists &&
		    (must_go(story, i) || is_small(story, claim) || claim->grown_at > model->now))
			rules_violation(&story->rules, "9 wishes", "it says it is done, and volume %d is not as wanted",
			                i);
	}
}

static int pause_a_little(struct story *story, struct err *err)
{
	model_advance(&story->model, SECONDS(2));
	return story->model.now < story->deadline_ms ? 0 : err_set(err, ERR_TIMEOUT, "not done in time");
}

/* 1: it has to be planned again. */
static int one_round(struct story *story, struct err *err)
{
	struct volume_kind present = story->model.set.volume, next = story->volumes.wanted;
	const struct volume_spec template = { view_size(present.size), view_class(present.class) };
	const struct volume_spec asked = { view_size(next.size), story->volumes.moves ? view_class(next.class) : NULL };
	_cleanup_(cluster_state_release) struct cluster_state seen = CLUSTER_STATE_INIT;
	_cleanup_(volumes_plan_release) struct volumes_plan plan = VOLUMES_PLAN_INIT;

	if (story->world.observe(&story->sim, &seen, err) < 0 || volumes_plan(&seen, &template, &asked, &plan, err) < 0)
		return -1;
	while (!story->volumes.expands && plan.expanded.count > 0)
		volumes_plan_replace(&plan, 0);
	for (size_t i = 0; i < plan.expanded.count; i++)
		if (expand(story, plan.expanded.items[i], err) < 0)
			return -1;
	if (plan.template_changes)
		return change_template(story, err) < 0 ? -1 : 1;
	if (plan.expanded.count + plan.growing.count > 0)
		return pause_a_little(story, err) < 0 ? -1 : 1;
	if (volumes_plan_is_empty(&plan))
		return 0;
	return replace(story, &seen, &plan.replaced, err) < 0 ? -1 : 1;
}

static int run_deploy(struct story *story, const struct goal *goal, struct err *err)
{
	int status;

	(void)goal;
	do
		status = one_round(story, err);
	while (status > 0);
	if (status < 0)
		return -1;
	check_volumes(story);
	/* Every deploy ends by waiting for the servers. */
	while (rules_missing(&story->rules))
		if (pause_a_little(story, err) < 0)
			return -1;
	return 0;
}

static bool is_right(const struct story *story, const struct err *err)
{
	const struct model *model = &story->model;

	/* Others have started a second cluster: deploy waits in vain. */
	if (err->kind == ERR_TIMEOUT && rules_is_split(&story->rules))
		return true;
	for (int i = 0; err->kind == ERR_REFUSED && story->volumes.moves && i < ORDINALS; i++)
		if (wanted(model, i) && model->servers[i].claim.volume.size > story->volumes.wanted.size)
			return true;
	return story_act.is_right(story, err);
}

void story_volumes(struct story *story)
{
	static const struct pursuit deploy = { run_deploy, is_right };
	struct model *model = &story->model;
	struct volume_change *change = &story->volumes;
	struct claim *first = &model->servers[model->traits.start].claim;

	change->wanted = model->set.volume;
	change->moves = random_chance(&model->random, 400);
	change->expands = random_chance(&model->random, 500);
	change->wanted.class += change->moves;
	change->wanted.size += !change->moves || random_chance(&model->random, 500);
	/* The user has expanded one claim with kubectl. */
	if (first->exists && random_chance(&model->random, 150))
		first->volume.size = model->set.volume.size + random_int(&model->random, 1, 2);
	story->rules.wish = (struct wish){ .rollout = true, .replace = true, .replicas = model->set.replicas };
	trace(model, "GOAL volumes of %s, class %s%s", view_size(change->wanted.size), view_class(change->wanted.class),
	      change->expands ? "; claims can expand" : "");
	rules_count_anew(&story->rules);
	story_pursue(story, NULL, &deploy);
}
