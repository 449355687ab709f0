/* What deploy does while it waits, and the rules for that. */
#include "story_state.h"
#include "util/mem.h"

#define RUNS 6

static bool is_new_cluster(const struct seen *seen)
{
	for (int i = 0; i < ORDINALS; i++)
		if (seen->servers[i].pod_running && seen->servers[i].last > 0)
			return false;
	return true;
}

/* Peers have names only while there is a leader, and only those that gossip lists. */
static bool is_peer_of_the_leader(const struct seen *seen, int ordinal)
{
	for (int i = 0; i < ORDINALS; i++)
		if (seen->led && seen->servers[i].asked && seen->servers[i].is_leader &&
		    seen->servers[i].listed[ordinal] != STATUS_NONE &&
		    raft_find(&seen->servers[i].config, seen->ids[ordinal]))
			return true;
	return false;
}

void rules_unblock(struct rules *rules, enum order order, int ordinal)
{
	const struct seen *seen = &rules->seen;

	rules->restarted_uid[ordinal] = seen->servers[ordinal].uid;
	if (order == ORDER_JOIN) {
		if (!is_new_cluster(seen))
			rules_violation(rules, "5 agreement", "server %d is told to join, and some have data", ordinal);
	} else if (order != ORDER_RESTART) {
		rules_violation(rules, "9 wishes", "%s of %d while deploy waits", rules_order_name(order), ordinal);
	} else if (!seen->servers[ordinal].pod_stuck || !seen->servers[ordinal].outdated || !seen->observed) {
		rules_violation(rules, "unblock", "pod %d is deleted, which runs or may be of the newest template",
		                ordinal);
	} else if (is_peer_of_the_leader(seen, ordinal) && !rules->model->traits.own_names) {
		rules_violation(rules, "unblock", "pod %d is deleted, whose server is a peer", ordinal);
	}
}

/* As before the first deploy. The servers may start without finding each other. */
static void forget_cluster(struct model *model)
{
	model->committed = (struct raft_config){ 0 };
	model->acknowledged = (struct raft_log){ 0 };
	model->set.expect = 3;
	model->rules->lost_told = true; /* there is no quorum to keep */
	for (int i = 0; i < ORDINALS; i++) {
		kubernetes_lose_disk(model, i);
		model->servers[i].hurt = true;
		model->servers[i].trouble = TROUBLE_NONE;
		if (random_chance(&model->random, 500))
			model->servers[i].isolated_until = model->now + MINUTES(3);
	}
}

static int run_once(struct story *story)
{
	static const struct goal goal = { .kind = GOAL_UNBLOCK };
	_cleanup_err_ struct err err = ERR_INIT;
	struct reconcile_result result = RECONCILE_RESULT_INIT;
	struct reconcile_options options = { .goal = &goal, .notify = sim_tell, .notify_context = &story->sim };
	int status;

	story_begin_run(story);
	options.deadline_ms = story->deadline_ms;
	status = reconcile(&story->world, &options, &result, &err);
	story_end_run(story, status, &err);
	reconcile_result_release(&result);
	return status;
}

/* In a new cluster without faults, no pod of the bad template is left. */
static void check_unblocked(struct story *story)
{
	const struct model *model = &story->model;

	for (int i = 0; i < ORDINALS; i++) {
		const struct pod *pod = &model->servers[i].pod;

		if (wanted(model, i) && pod->phase != PHASE_NONE && !pod->deleting &&
		    pod->revision == model->set.flawed_revision)
			rules_violation(&story->rules, "9 liveness", "pod %d still blocks the update", i);
	}
}

void story_unblock(struct story *story)
{
	struct model *model = &story->model;
	const bool is_new = random_chance(&model->random, 500);
	int status = 0;

	trace(model, "GOAL unblock %s cluster", is_new ? "a new" : "the");
	story->rules.wish = (struct wish){ .unblock = true, .replicas = model->set.replicas };
	kubernetes_set_template(model, kubernetes_new_revision(model, FLAW_IMAGE), false);
	if (is_new)
		forget_cluster(model);
	faults_begin(model, SECONDS(random_between(&model->random, 0, 120)));
	model_advance(model, SECONDS(random_between(&model->random, 20, 90)));
	kubernetes_set_template(model, kubernetes_new_revision(model, FLAW_NONE), false);
	for (int run = 0; run < RUNS && story->rules.violations == 0; run++) {
		status = run_once(story);
		model_advance(model, SECONDS(random_between(&model->random, 1, 20)));
	}
	if (is_new && status == 0 && model->traits.disturbance == 0)
		check_unblocked(story);
}
