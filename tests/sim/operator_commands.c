/* See operator.h: the commands, as cmd/ puts them together. */
#include "consul/model/logs/log_patterns.h"
#include "tasks/recover/apply.h"
#include "operator.h"
#include "util/mem.h"
#include "view.h"

#define COMMAND_MS    MINUTES(15)
#define STALL_ENTRIES 20 /* that the leader has not committed */

static void amend_observation(void *context, struct cluster_state *state)
{
	static const char line[] = "failed to commit logs: segment is sealed";
	const struct model *model = context;
	const int leader = raft_leader(model);

	sim_read_exits(model, state);
	if (leader >= 0 &&
	    model->servers[leader].claim.data.log.last > model->servers[leader].agent.commit + STALL_ENTRIES)
		state->diagnostics.stall.watched_ms = SECONDS(2);
	/* There are no faults any more, so only RBAC hides the claims. */
	if (!state->claims_known) {
		gaps_release(&state->gaps);
		gaps_record(&state->gaps, GAP_KEY_CLAIMS,
		            &(struct err){ .kind = ERR_FORBIDDEN, .message = (char[]){ "forbidden" } });
	}
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		struct log_error_count *sealed = &server->diagnostics.log.of[LOG_ERROR_SEALED];

		if (sealed->count == 0)
			continue;
		sealed->sign = log_pattern_of(line);
		sealed->words = xstrdup(line);
		server->diagnostics.volume = (struct usage){ .used = 1u << 20, .size = 1u << 30 };
	}
}

void operator_begin_run(struct story *story, bool reads_outages)
{
	story_begin_run(story);
	story->deadline_ms = story->model.now + COMMAND_MS;
	story->sim.min_sleep_ms = SECONDS(2);
	story->sim.amend = (struct sim_amendment){ .context = &story->model, .observe = amend_observation };
	story->sim.has_acls = reads_outages && story->model.traits.has_acls;
	story->sim.hides_claims = story->model.traits.claims_hidden;
}

/* ------------------------------------------------------------------------ scale, reap, restart, replace */

/* As change_run: the whole plan is shown first, and a refusal anywhere in it ends the command. */
static int preview(struct story *story, const struct goal *goal, struct err *err)
{
	const struct reconcile_options options = { .goal = goal, .deadline_ms = story->deadline_ms };
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(steps_release) struct steps steps = STEPS_INIT;
	_cleanup_(decision_release) struct decision last = DECISION_INIT;

	if (reconcile_preview(&story->world, &options, &state, err) < 0)
		return -1;
	plan_forward(&state, goal, &steps, &last);
	ARRAY_FOR_EACH (step, steps.items, steps.count)
		trace(&story->model, "tool plans: %s", step->text);
	return last.kind == DECISION_REFUSE ? decision_refusal(&last, err) : 0;
}

static enum outcome change(struct story *story, const struct goal *goal)
{
	_cleanup_err_ struct err err = ERR_INIT;
	const int orders = story->rules.orders;
	int status;

	story->rules.wish.strangers_stay = story->model.traits.own_names;
	operator_begin_run(story, false);
	status = preview(story, goal, &err);
	if (status == 0)
		status = story_run_act(story, goal, sim_tell, &story->sim, &err);
	story_end_run(story, status, &err);
	return status < 0 && err.kind == ERR_REFUSED && story->rules.orders == orders ? OUTCOME_REFUSED : OUTCOME_RAN;
}

/* An operand is the name of a pod or a node, or the id of a peer. */
static void note_names(struct story *story, const struct strv *servers)
{
	struct wish *wish = &story->rules.wish;

	wish->any_named = servers->count > 0;
	ARRAY_FOR_EACH (name, servers->items, servers->count)
		for (int i = 0; i < ORDINALS; i++)
			wish->named[i] |=
			    view_ordinal(*name) == i || view_id(*name) == story->model.servers[i].claim.data.id;
}

static enum outcome scale(struct story *story, int64_t replicas, bool force)
{
	story->rules.wish = (struct wish){ .scale = true, .replicas = (int)replicas };
	/* The plan says that it cannot check the age of hidden claims, and the operator confirms it. */
	story->rules.wish.force = force || story->model.traits.claims_hidden;
	return change(story, &(struct goal){ .kind = GOAL_SCALE, .replicas = replicas, .force = force });
}

static enum outcome reap(struct story *story, const struct strv *servers)
{
	story->rules.wish = (struct wish){ .replicas = story->model.set.replicas };
	note_names(story, servers);
	return change(story, &(struct goal){ .kind = GOAL_REAP, .servers = servers->count > 0 ? servers : NULL });
}

static enum outcome restart(struct story *story, const struct strv *servers)
{
	const struct model *model = &story->model;

	story->rules.wish = (struct wish){ .rollout = true, .replicas = model->set.replicas };
	story->rules.wish.created_before = model->now / 1000 * 1000 + SECONDS(1);
	note_names(story, servers);
	return change(story, &(struct goal){ .kind = GOAL_ROLLOUT,
	                                     .created_before = view_wall_s(model->now) + 1,
	                                     .servers = servers->count > 0 ? servers : NULL });
}

static enum outcome replace(struct story *story, const struct strv *servers)
{
	_cleanup_strv_ struct strv uids = STRV_INIT;
	struct wish *wish = &story->rules.wish;

	*wish = (struct wish){ .rollout = true, .replace = true, .replicas = story->model.set.replicas };
	ARRAY_FOR_EACH (name, servers->items, servers->count) {
		const int ordinal = view_ordinal(*name);
		const struct claim *claim = &story->model.servers[ordinal].claim;

		wish->old_claims[ordinal] = claim->uid;
		wish->old_ids[ordinal] = claim->data.id;
		strv_addf(&uids, "uid-%d", claim->uid);
	}
	return change(story, &(struct goal){ .kind = GOAL_ROLLOUT, .servers = servers, .old_claims = &uids });
}

/* ---------------------------------------------------------------------------------------------- recover */

/* The commands of manual_repair.c. Returns false if it prints none for this server. */
static bool repair_by_hand(struct model *model, const struct recovery_server *row)
{
	const int ordinal = (int)row->server->ordinal;
	struct server_truth *server = &model->servers[ordinal];

	if (!row->has_repair)
		return false;
	trace(model, "the operator repairs server %d as recover says", ordinal);
	server->trouble = TROUBLE_NONE;
	if (row->dir->startup_error == STARTUP_BAD_NODE_ID) {
		disaster_lose_id(model, ordinal);
	} else if (row->dir->startup_error == STARTUP_BAD_PEERS) {
		server->claim.peers_waiting = false;
	} else if (row->dir->startup_error == STARTUP_CORRUPT) {
		kubernetes_lose_disk(model, ordinal);
		/* It is no fault's doing if this server now starts a cluster of its own, beside one that has data. */
		server->hurt = model->set.expect != 1 || model->set.replicas == 1;
	}
	return true;
}

static enum outcome follow_refusal(struct story *story, const struct recovery *recovery, bool is_inspection)
{
	bool has_repaired = false;

	trace(&story->model, "recover refuses: %s", recovery->text);
	if (!is_inspection)
		return OUTCOME_REFUSED;
	if (recovery->replaced.count > 0)
		return replace(story, &recovery->replaced);
	ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
		has_repaired |= row->server && repair_by_hand(&story->model, row);
	return has_repaired ? OUTCOME_RAN : OUTCOME_EXPLAINED;
}

static void carry_out(struct story *story, const struct recovery_apply_options *options,
                      const struct recovery *recovery)
{
	_cleanup_err_ struct err err = ERR_INIT;
	bool begun;
	int status;

	ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
		if (row->server)
			story->rules.wish.confirmed[row->server->ordinal] = recovery_gets_peers(recovery, row);
	status = recovery_apply(&story->world, options, recovery, &begun, &err);
	story_end_run(story, status, &err);
	if (status < 0)
		return;
	rules_recovery_done(&story->rules);
	story->totals->recovered += recovery->kind == RECOVERY_GO;
	if (recovery->kind == RECOVERY_GO)
		scale(story, story->model.set.replicas, true);
}

static enum outcome recover(struct story *story, bool is_inspection)
{
	_cleanup_(recovery_observation_release) struct recovery_observation seen = RECOVERY_OBSERVATION_INIT;
	struct recovery_apply_options options = { .notify = sim_tell, .notify_context = &story->sim };
	_cleanup_err_ struct err err = ERR_INIT;

	story->rules.wish = (struct wish){ .scale = true, .replicas = story->model.set.replicas, .recover = true };
	operator_begin_run(story, true);
	options.deadline_ms = story->deadline_ms;
	if (recovery_observe(&story->world, &options, &seen, &err) < 0) {
		story_end_run(story, -1, &err);
		return OUTCOME_REFUSED;
	}
	/* Only an attempt shows that the image has no shell. */
	if (seen.recovery.kind == RECOVERY_REFUSED)
		return follow_refusal(story, &seen.recovery, is_inspection || story->model.traits.no_shell);
	carry_out(story, &options, &seen.recovery);
	return OUTCOME_RAN;
}

/* ---------------------------------------------------------------------------------------------- kubectl */

/* The advice raises bootstrap_expect first. */
static void scale_back(struct model *model, const struct strv *servers)
{
	model->set.expect = 3;
	ARRAY_FOR_EACH (name, servers->items, servers->count)
		if (view_ordinal(*name) >= model->traits.start + model->set.replicas)
			kubernetes_set_replicas(model, view_ordinal(*name) - model->traits.start + 1);
}

enum outcome operator_follow(struct story *story, const struct finding *finding)
{
	const struct advice *advice = &finding->advice;
	struct model *model = &story->model;

	switch (advice->kind) {
	case ADVICE_SCALE:
		return scale(story, advice->replicas, false);
	case ADVICE_REAP:
		return reap(story, &advice->servers);
	case ADVICE_RESTART:
		return restart(story, &advice->servers);
	case ADVICE_REPLACE:
		return replace(story, &advice->servers);
	case ADVICE_RECOVER:
	case ADVICE_INSPECT:
		return recover(story, advice->kind == ADVICE_INSPECT);
	case ADVICE_SCALE_BACK:
		scale_back(model, &advice->servers);
		break;
	case ADVICE_JOIN:
		model->servers[view_ordinal(finding->server)].agent.join_at = model->now;
		break;
	case ADVICE_PARALLEL:
		model->traits.ordered = false;
		break;
	case ADVICE_TEXT:
	case ADVICE_DEPLOY:
	case ADVICE_RESUME:
	case ADVICE_ROLLBACK:
	case ADVICE_ROTATE_CERTS:
	case ADVICE_ROTATE_CA:
	case ADVICE_ROTATE_GOSSIP_KEY:
	case ADVICE_ROTATE_TOKENS:
		rules_violation(&story->rules, "advice", "no fault of this story calls for %s", finding->command);
		break;
	}
	return OUTCOME_RAN;
}
