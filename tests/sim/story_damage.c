/*
 * See story_state.h: servers with a damaged Raft log. The rule "damage" judges each step that the tool begins:
 *
 * - No damaged server stops with data that it would start with again, and none is given the leadership.
 * - While a server is damaged, no other working voter stops, and no server is added.
 * - No server loses its data while it would copy the log of a damaged leader afterward.
 *
 * Damage is known while the pod that has logged it exists, and after the tool has recorded it.
 */
#include "story_state.h"

#include "tasks/failover/drill.h"
#include "util/mem.h"
#include "view.h"

#define MESSAGE "verification checksum FAILED: storage corruption"

static bool is_logged(const struct model *model, int ordinal)
{
	const struct server_truth *server = &model->servers[ordinal];

	return server->claim.data.is_damaged && server->pod.phase != PHASE_NONE &&
	       server->pod.uid == server->claim.data.damage_logged_by;
}

/* A PVC that is being deleted is as good as gone once its pod is gone. */
static bool is_known(const struct model *model, int ordinal)
{
	const struct claim *claim = &model->servers[ordinal].claim;

	return claim->exists && wanted(model, ordinal) && (is_logged(model, ordinal) || claim->has_damage_record);
}

static int find_known(const struct model *model)
{
	for (int i = 0; i < ORDINALS; i++)
		if (is_known(model, i))
			return i;
	return -1;
}

static void damage_log(struct model *model, int ordinal)
{
	struct server_truth *server = &model->servers[ordinal];

	if (!server->agent.up || server->pod.deleting)
		return;
	trace(model, "fault: the Raft log of server %d is damaged", ordinal);
	server->claim.data.is_damaged = true;
	server->claim.data.damage_logged_by = server->pod.uid;
}

static int any_server(struct model *model)
{
	return model->traits.start + random_int(&model->random, 0, model->set.replicas - 1);
}

/* ------------------------------------------------------------------------------------------- the world */

static int read_damage(void *context, struct cluster_state *seen, struct err *err)
{
	struct sim_world *sim = context;
	struct model *model = sim->model;

	(void)err;
	ARRAY_FOR_EACH (server, seen->servers, seen->server_count) {
		struct log_damage *damage = &server->diagnostics.damage;
		const int ordinal = (int)server->ordinal;

		log_damage_release(damage);
		if (!server->has_pod || !is_logged(model, ordinal))
			continue;
		/* The request fails more often than others, so that the tool must decide without the log. */
		if (model->faults_on && random_chance(&model->random, 300)) {
			err_set(&damage->unread, ERR_UNAVAILABLE, "cannot read the log: internal error");
			continue;
		}
		damage->words = xstrdup(MESSAGE);
		model->servers[ordinal].claim.has_damage_record = true;
	}
	return 0;
}

/* -------------------------------------------------------------------------------------------- the rule */

static bool is_working_voter(const struct story *story, int ordinal)
{
	const struct seen_server *seen = &story->rules.seen.servers[ordinal];

	return seen->pod_running && !seen->pod_deleting && seen->stores && rules_seen_voter(&story->rules, ordinal);
}

static void check_stop(struct story *story, const struct step *step, int damaged)
{
	const int subject = view_ordinal(step->subject);
	const struct seen_server *seen = &story->rules.seen.servers[subject];

	if (seen->pod_deleting)
		return;
	if (!is_known(&story->model, subject)) {
		if (is_working_voter(story, subject))
			rules_violation(&story->rules, "damage", "%s, while server %d is damaged", step->text, damaged);
		return;
	}
	if (step->kind == STEP_LEAVE || (step->kind != STEP_DELETE_CLAIM && !seen->claim_deleting))
		rules_violation(&story->rules, "damage", "%s, with damaged data", step->text);
}

static void check_source(struct story *story, const struct step *step)
{
	for (int i = 0; i < ORDINALS; i++)
		if (story->rules.seen.servers[i].is_leader && is_known(&story->model, i) &&
		    i != view_ordinal(step->subject))
			rules_violation(&story->rules, "damage", "%s, while the damaged server %d leads", step->text,
			                i);
}

static void check_step(void *context, const struct reconcile_event *event)
{
	struct story *story = context;
	const struct model *model = &story->model;
	const struct step *step = event->step;
	const int damaged = find_known(model);

	sim_tell(&story->sim, event);
	if (event->kind != RECONCILE_STEP || damaged < 0)
		return;
	if (step->kind == STEP_TRANSFER_LEADER) {
		const int heir = str_is_empty(step->object) ? damaged : agent_of_id(model, view_id(step->object));

		if (heir >= 0 && is_known(model, heir))
			rules_violation(&story->rules, "damage", "the damaged server %d may get the leadership", heir);
	}
	if (step->kind == STEP_REPLICAS && step->number > story->rules.seen.replicas)
		rules_violation(&story->rules, "damage", "%s, while server %d is damaged", step->text, damaged);
	else if (step->kind == STEP_REPLICAS || step->kind == STEP_LEAVE || step->kind == STEP_RESTART ||
	         step->kind == STEP_DELETE_CLAIM)
		check_stop(story, step, damaged);
	if (step->kind == STEP_DELETE_CLAIM)
		check_source(story, step);
}

/* -------------------------------------------------------------------------------------------- the runs */

static int run(struct story *story, const struct goal *goal, struct err *err)
{
	story->world.read_damage = read_damage;
	return story_run_act(story, goal, check_step, story, err);
}

/* The verifier can report damage at any time of a rollout. */
static void damage_during_run(void *context, struct cluster_state *state)
{
	struct story *story = context;

	(void)state;
	if (story->rules.restarts > 0 && !story->has_damage && random_chance(&story->model.random, 100)) {
		damage_log(&story->model, any_server(&story->model));
		story->has_damage = true;
	}
}

static int run_rollout(struct story *story, const struct goal *goal, struct err *err)
{
	if (!story->model.set.on_delete)
		kubernetes_set_template(&story->model, story->model.set.template, true);
	story->sim.amend = (struct sim_amendment){ .context = story, .observe = damage_during_run };
	return run(story, goal, err);
}

static bool is_refusal_right(const struct story *story, const struct err *err)
{
	if (err->kind == ERR_REFUSED && find_known(&story->model) >= 0)
		return true;
	return story_act.is_right(story, err);
}

static bool is_never_right(const struct story *story, const struct err *err)
{
	(void)story;
	(void)err;
	return false;
}

static void replace(struct story *story, bool wants_damaged)
{
	struct model *model = &story->model;
	struct wish *wish = &story->rules.wish;
	_cleanup_strv_ struct strv uids = STRV_INIT;
	const struct goal goal = { .kind = GOAL_ROLLOUT, .old_claims = &uids };

	*wish = (struct wish){ .rollout = true, .replace = true, .replicas = model->set.replicas };
	for (int i = 0; i < ORDINALS; i++) {
		const struct claim *claim = &model->servers[i].claim;
		const bool is_chosen = claim->data.is_damaged ? wants_damaged : random_chance(&model->random, 300);

		if (!wanted(model, i) || !claim->exists || !is_chosen)
			continue;
		wish->old_claims[i] = claim->uid;
		wish->old_ids[i] = claim->data.id;
		strv_addf(&uids, "uid-%d", claim->uid);
		trace(model, "GOAL replace the claim of server %d", i);
	}
	rules_count_anew(&story->rules);
	story_pursue(story, &goal, &(struct pursuit){ run, wants_damaged ? is_never_right : is_refusal_right });
}

static void roll_out(struct story *story)
{
	struct model *model = &story->model;

	kubernetes_set_template(model, kubernetes_new_revision(model, FLAW_NONE), true);
	story->rules.wish = (struct wish){ .rollout = true, .replicas = model->set.replicas };
	rules_count_anew(&story->rules);
	trace(model, "GOAL rollout of revision %d", model->set.template);
	story_pursue(story, &(struct goal){ .kind = GOAL_ROLLOUT }, &(struct pursuit){ run_rollout, is_refusal_right });
}

static void scale(struct story *story)
{
	const int replicas = story->model.set.replicas == 3 ? 5 : 3;

	story->rules.wish = (struct wish){ .scale = true, .replicas = replicas };
	trace(&story->model, "GOAL scale to %d", replicas);
	story_pursue(story, &(struct goal){ .kind = GOAL_SCALE, .replicas = replicas },
	             &(struct pursuit){ run, is_refusal_right });
}

/* The planner of `failover` must refuse. It sends nothing, so one observation is enough. */
static void check_drill(struct story *story)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(decision_release) struct decision decision = DECISION_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	const char *pod;

	story_begin_run(story);
	if (story->world.observe(story->world.context, &state, &err) < 0 || read_damage(&story->sim, &state, &err) < 0)
		return;
	drill_check(&state, NULL, &pod, &decision);
	if (decision.kind == DECISION_DONE && find_known(&story->model) >= 0)
		rules_violation(&story->rules, "damage", "failover would crash %s beside a damaged server", pod);
}

/* Somebody else replaces the pod, and its log goes with it. */
static void delete_damaged_pod(struct story *story)
{
	struct model *model = &story->model;
	const int ordinal = find_known(model);

	if (ordinal < 0)
		return;
	trace(model, "somebody deletes pod %d", ordinal);
	model->servers[ordinal].hurt = true;
	kubernetes_delete_pod(model, ordinal);
	model_advance(model, MINUTES(3));
}

static bool goes_on(const struct story *story)
{
	return story->rules.violations == 0 && !rules_is_lost(&story->rules);
}

static void try_other_change(struct story *story)
{
	const int kind = random_int(&story->model.random, 0, 3);

	if (kind == 0)
		scale(story);
	else if (kind == 1)
		replace(story, false);
	else if (kind == 2)
		check_drill(story);
	else
		roll_out(story);
}

void story_damage(struct story *story)
{
	struct model *model = &story->model;

	/* Older versions have neither the verifier nor the transfer of the leadership. */
	model->traits.minor = 16;
	model->set.expect = 3;
	/* No other user scales the cluster below the three servers that a replacement needs. */
	model->traits.has_operator = false;
	story->has_damage = random_chance(&model->random, 750);
	for (int i = random_int(&model->random, 1, 2); story->has_damage && i > 0; i--)
		damage_log(model, any_server(model));
	if (story->has_damage)
		try_other_change(story);
	else
		roll_out(story);
	story->has_damage = true;
	if (goes_on(story) && random_chance(&model->random, 400)) {
		delete_damaged_pod(story);
		check_drill(story);
	}
	if (goes_on(story))
		replace(story, true);
	if (goes_on(story) && find_known(model) >= 0)
		rules_violation(&story->rules, "damage", "server %d is still damaged", find_known(model));
}
