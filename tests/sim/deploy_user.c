/* The user of a simulated `deploy`, who remembers the plans for the rules. */
#include "deploy_state.h"

/* A stage that only waits for an expansion is skipped if the volumes have expanded by then. */
static bool is_counted(const struct deploy_stage *stage)
{
	return !stage->is_routine && (stage->kind != STAGE_VOLUMES || stage->restarts.count > 0);
}

static void review(struct deploy_story *deploy, const struct deploy_round *round)
{
	struct deploy_trail *trail = &deploy->trail;

	strv_release(&trail->listed);
	trail->listed_restarts = trail->listed_stages = trail->announced_stages = 0;
	trail->is_midway = round->observed.existing.has_old_pods;
	ARRAY_FOR_EACH (server, deploy->story->rules.seen.servers, ORDINALS)
		trail->is_midway |= server->pod_deleting || server->claim_deleting;
	ARRAY_FOR_EACH (stage, round->plan.stages, round->plan.count) {
		strv_add_except(&trail->listed, &stage->writes, &trail->listed);
		trail->listed_stages += is_counted(stage);
		trail->listed_restarts += stage->restarts.count;
		deploy->must_repeat |= stage->kind == STAGE_SCALE && stage->notes.count > 0;
	}
}

/* The user sees which PVCs are deleted. The run only continues if the user then agrees. */
static void show(struct deploy_story *deploy, const struct deploy_round *round)
{
	const struct promises *promises = &round->plan.promises;

	ARRAY_FOR_EACH (item, promises->items, promises->count)
		if (item->kind == RISK_DELETES)
			strv_add_once(&deploy->trail.agreed, item->subject);
}

static int ask(const void *context, bool *ret_agrees, struct err *err)
{
	struct deploy_story *deploy = ((const struct story *)context)->deploy;

	if (!api_get(&deploy->api, API_SET_PATH) && strv_contains(&deploy->trail.written, "statefulset.apps/consul"))
		rules_violation(&deploy->story->rules, "deploy", "the run asks while it has deleted the StatefulSet");
	deploy->trail.questions++;
	deploy_take_time(deploy);
	*ret_agrees = true;
	return deploy->declines ? err_set(err, ERR_REFUSED, "the user has declined") : 0;
}

static void tell(const void *context, const char *line)
{
	trace(&((const struct story *)context)->model, "tool: %s", line);
}

static void hint(const void *context, const char *label, const char *options, struct err *err)
{
	(void)context;
	err_add_hint(err, label, options ? options : "the same command");
}

static void announce(struct deploy_story *deploy, const struct deploy_round *round, const struct deploy_stage *stage)
{
	deploy->trail.is_unchecked = false;
	ARRAY_FOR_EACH (risk, round->plan.risks.items, round->plan.risks.count)
		deploy->trail.is_unchecked |=
		    deploy->story->model.set.is_deleted && str_starts_with(*risk, "not checked");
	deploy->trail.stage = stage;
	deploy->trail.has_last_plan = stage->is_final;
	deploy->trail.defers_snapshot = round->plan.undo.is_deferred;
	deploy->trail.announced_stages += is_counted(stage);
	deploy->story->deadline_ms = deploy->story->model.now + DEPLOY_ROLL_TIMEOUT_MS;
	trace(&deploy->story->model, "STAGE %s", stage->title);
}

void deploy_sim_show(void *context, const struct deploy_event *event)
{
	if (event->kind == DEPLOY_EVENT_REVIEW)
		review(context, event->round);
	if (event->kind == DEPLOY_EVENT_PLAN)
		show(context, event->round);
	if (event->kind == DEPLOY_EVENT_STAGE)
		announce(context, event->round, event->stage);
}

static void notify(void *context, const char *line)
{
	tell(context, line);
}

static char *arguments_of(void *context, const char *const *omitted, const char *added)
{
	(void)context, (void)omitted, (void)added;
	return xstrdup("deploy");
}

void deploy_begin_run(struct deploy_story *deploy, const struct deploy_request *request, struct deploy_sim_run *ret)
{
	struct story *story = deploy->story;

	ret->cluster = cluster_make(NULL, request->namespace_name, request->name, NULL);
	ret->run = (struct deploy_run){
		.cluster = &ret->cluster,
		.request = *request,
		.waits = !request->does_not_wait,
		.label = "deploy",
		.user = { .approval = { .context = story,
		                        .is_attended = true,
		                        .ask = ask,
		                        .notify = tell,
		                        .hint = hint },
		          .progress = { .notify = notify, .context = story },
		          .context = deploy,
		          .show = deploy_sim_show,
		          .arguments = arguments_of },
		.effects = &deploy_sim_effects,
		.world = deploy,
		.ops = deploy_sim_polling(deploy),
	};
	ret->run.request.backups = TRISTATE_NO; /* year_backups.c simulates the schedule. */
	strv_add(&ret->run.sets, request->name);
}

void deploy_sim_run_release(struct deploy_sim_run *run)
{
	deploy_run_release(&run->run);
	cluster_release(&run->cluster);
}
