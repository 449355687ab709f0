/* See story_state.h: recoveries. */
#include "story_state.h"

#include <string.h>

#include "tasks/recover/apply.h"
#include "util/mem.h"
#include "view.h"

#define DELAYS_MAX 4 /* for a rolling update that ends */

/* What the user knew before the confirmation. */
static void note_told(struct story *story, const struct recovery *recovery)
{
	struct wish *wish = &story->rules.wish;

	for (int i = 0; i < ORDINALS; i++) {
		_cleanup_free_ char *pod = view_pod_name(i), *node = view_node_name(&story->model, i);

		for (size_t k = 0; k < recovery->notes.count; k++)
			wish->told[i] |=
			    strstr(recovery->notes.items[k], pod) || strstr(recovery->notes.items[k], node);
	}
	wish->told_some = recovery->notes.count > 1;
	for (size_t k = 0; k < recovery->notes.count; k++)
		trace(&story->model, "tool note: %s", recovery->notes.items[k]);
}

/* What the user does next when there is a leader. */
static int scale(struct story *story, struct err *err)
{
	struct goal goal = { .kind = GOAL_SCALE, .replicas = story->model.set.replicas, .force = true };

	return story_run_act(story, &goal, sim_tell, &story->sim, err);
}

/* As the notes of --force say. Most were kept away before; this is for one that has failed since. */
static void keep_away(struct model *model, const struct recovery *recovery)
{
	for (size_t i = 0; i < recovery->count; i++) {
		const struct recovery_server *row = &recovery->servers[i];
		struct server_truth *server = row->server ? &model->servers[row->server->ordinal] : NULL;

		if (row->role != ROLE_RETURNS || !server || server->agent.up || server->blocked_until == NEVER)
			continue;
		trace(model, "the user prevents %s from starting", row->name);
		server->blocked_until = NEVER;
		kubernetes_lose_pod(model, (int)row->server->ordinal);
	}
}

static int carry_out(struct story *story, const struct recovery_apply_options *options, const struct recovery *recovery,
                     struct err *err)
{
	bool begun;
	int status;

	for (size_t i = 0; i < recovery->count; i++)
		trace(&story->model, "tool: %s %s: %s", recovery->servers[i].name, role_name(recovery->servers[i].role),
		      recovery->servers[i].why);
	trace(&story->model, "the tool would %s",
	      recovery->kind == RECOVERY_GO     ? "recover"
	      : recovery->kind == RECOVERY_TIDY ? "tidy"
	                                        : "refuse");
	if (recovery->kind == RECOVERY_REFUSED) {
		if (str_is_empty(recovery->text))
			rules_violation(&story->rules, "recovery", "it refuses, and does not say why");
		return raft_leader(&story->model) >= 0 ? 0 : recovery_refusal(recovery, err);
	}
	note_told(story, recovery);
	for (size_t i = 0; i < recovery->count; i++)
		if (recovery->servers[i].server)
			story->rules.wish.confirmed[recovery->servers[i].server->ordinal] =
			    recovery_gets_peers(recovery, &recovery->servers[i]);
	/* The user reads the plan first. Meanwhile it may become wrong. */
	if (random_chance(&story->model.random, 300)) {
		if (random_chance(&story->model.random, 200) && !story->keeps_volumes)
			disaster_spread(&story->model);
		model_advance(&story->model, SECONDS(random_between(&story->model.random, 1, 60)));
	}
	status = recovery_apply(&story->world, options, recovery, &begun, err);
	if (begun && story->rules.wish.forced)
		keep_away(&story->model, recovery);
	if (status < 0)
		return -1;
	rules_recovery_done(&story->rules);
	story->totals->recovered += recovery->kind == RECOVERY_GO;
	story->totals->forced += recovery->kind == RECOVERY_GO && options->recovery.force;
	return 0;
}

/* There is a leader: a user gives up the servers that cannot return, and a blocked rolling update continues. */
static void go_on(struct story *story)
{
	struct model *model = &story->model;
	bool rolling = false;

	disaster_give_up(model);
	for (int i = 0; i < ORDINALS; i++)
		rolling |= wanted(model, i) && !model->set.on_delete && !kubernetes_is_newest(model, i);
	if (rolling && story->delays++ < DELAYS_MAX)
		faults_last_until(model, model->now + MINUTES(1) * model->set.replicas);
}

/* A server has missed the leader's peers, and the quorum needs it: recover says that --force restarts it. */
static bool is_told_to_restart(const struct story *story, const struct recovery *recovery)
{
	return recovery->kind == RECOVERY_REFUSED && recovery->forceable && story_is_calm(story) &&
	       raft_leader(&story->model) >= 0;
}

static int run(struct story *story, const struct goal *goal, struct err *err)
{
	struct recovery_apply_options options = { .recovery = { .force = story->rules.wish.forced },
		                                  .deadline_ms = story->deadline_ms,
		                                  .notify = sim_tell,
		                                  .notify_context = &story->sim };
	struct recovery_observation look = RECOVERY_OBSERVATION_INIT;
	int status;

	(void)goal;
	story->sim.hides_claims = story->model.traits.claims_hidden;
	story->sim.has_acls = story->model.traits.has_acls;
	status = recovery_observe(&story->world, &options, &look, err);
	if (status == 0 && is_told_to_restart(story, &look.recovery)) {
		trace(&story->model, "the user adds --force, as recover says");
		options.recovery.force = true;
		recovery_observation_release(&look);
		status = recovery_observe(&story->world, &options, &look, err);
	}
	if (status == 0)
		status = carry_out(story, &options, &look.recovery, err);
	story->sim.hides_claims = story->sim.has_acls = false;
	recovery_observation_release(&look);
	if (status == 0 && story_is_calm(story))
		go_on(story);
	if (status == 0)
		status = scale(story, err);
	if (status == 0)
		rules_recovery_done(&story->rules);
	return status;
}

static bool is_right(const struct story *story, const struct err *err)
{
	const char *against = rules_against_recovery(&story->rules, story->rules.wish.forced);

	if (err->kind != ERR_REFUSED && err->kind != ERR_FAILED)
		return false;
	if (raft_leader(&story->model) >= 0)
		return story_act.is_right(story, err);
	if (against)
		trace(&story->model, "it is right to refuse, since %s", against);
	return against != NULL;
}

const struct pursuit story_recovering = { run, is_right };

/* As the hint of recover says: Kubernetes must not stop a server whose data is needed. */
static void keep_servers(struct story *story)
{
	struct model *model = &story->model;
	int replicas = model->set.replicas;

	for (int i = model->traits.start + replicas; i < ORDINALS; i++)
		if (model->servers[i].agent.up && model->servers[i].claim.data.log.last > 0)
			replicas = i - model->traits.start + 1;
	if (replicas == model->set.replicas)
		return;
	trace(model, "somebody scales from %d to %d, as recover says", model->set.replicas, replicas);
	kubernetes_set_replicas(model, replicas);
	story->rules.wish.replicas = replicas;
}

void story_recover(struct story *story)
{
	struct model *model = &story->model;
	bool insists = random_chance(&model->random, 600);

	trace(model, "GOAL recover");
	model->traits.has_operator = false;
	disaster_strike(model);
	story->delays = 0;
	story->rules.wish =
	    (struct wish){ .scale = true, .replicas = model->set.replicas, .force = true, .recover = true };
	story_pursue(story, NULL, &story_recovering);
	if (story->rules.violations || raft_leader(model) >= 0 || !insists)
		return;
	trace(model, "GOAL recover --force");
	keep_servers(story);
	disaster_keep_away(model);
	story->rules.wish.forced = model->servers_spared = true;
	story_pursue(story, NULL, &story_recovering);
	model->servers_spared = false;
}
