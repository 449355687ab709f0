/* The operations of tasks/deploy/execute.h on the model. Each call can fail, and each write can be the run's last. */
#include "tasks/deploy/progress.h"
#include "consul/definition/record_configmap.h"
#include "tasks/deploy/preflight/preflight.h"
#include "deploy_state.h"
#include "view.h"
#include "world_call.h"

#define STAGE_MS MINUTES(15)
#define WAIT_MS  MINUTES(5)

static int begin_read(struct deploy_story *deploy, struct err *err)
{
	struct sim_world *sim = &deploy->story->sim;

	if (world_dies(sim))
		return world_interrupted(err);
	world_pass(sim);
	return world_api_fails(sim) ? world_api_error(sim, err) : 0;
}

static int begin_write(struct deploy_story *deploy, const char *resource, unsigned need, struct err *err)
{
	struct story *story = deploy->story;

	deploy_rules_write(deploy, resource, need);
	if (story->world.check_lease(&story->sim, err) < 0 || world_begin_change(&story->sim, err) < 0)
		return -1;
	trace(&story->model, "order: write %s", resource ? resource : "the tokens");
	return 0;
}

static int pause_a_second(struct deploy_story *deploy, int64_t deadline_ms, struct err *err)
{
	struct story *story = deploy->story;

	if (story->model.now >= deadline_ms)
		return err_set(err, ERR_TIMEOUT, "the servers are not ready in time");
	return story->world.sleep(&story->sim, SECONDS(1), err);
}

/* ------------------------------------------------------------------------------------ before the first write */

static int read_cluster(void *context, const struct deploy_request *request, struct deploy_existing *ret,
                        struct err *err)
{
	struct deploy_story *deploy = context;
	const struct deploy_source source = api_source(&deploy->api);

	deploy->trail.has_waited = false;
	deploy->trail.stage = NULL;
	deploy->story->deadline_ms = deploy->story->model.now + STAGE_MS;
	return begin_read(deploy, err) < 0 ? -1 : deploy_read_cluster(&source, request, ret, err);
}

/* The plan predicts the results itself, as it does for users who may only read. */
static int test(void *context, struct deploy_round *round, struct err *err)
{
	const struct deploy_story *deploy = context;

	round->observed.storage.exists = !deploy->lacks_storage;
	return begin_read(context, err);
}

/*
 * Once the PVC template has changed, only the PVCs show that work remains. Ordinary faults hide the PVCs from such a
 * plan too rarely.
 */
static bool hides_claims_from_plan(struct deploy_story *deploy)
{
	struct model *model = &deploy->story->model;
	const struct volume_kind *template = &model->set.volume, *old = &deploy->old.volume;
	const bool has_new_template = template->size != old->size || template->class != old->class;

	return model->faults_on && !deploy->trail.stage && has_new_template && random_chance(&model->random, 250);
}

static int observe_servers(void *context, unsigned wants, struct cluster_state *ret, struct err *err)
{
	struct story *story = ((struct deploy_story *)context)->story;
	int status;

	story->sim.hides_claims = hides_claims_from_plan(context);
	status = story->world.observe(&story->sim, ret, err);
	story->sim.hides_claims = false;
	if (status == 0)
		deploy_clients_view(context, wants, ret);
	return status;
}

static int can_expand(void *context, const char *claim, const char *size, bool *ret_can, struct err *err)
{
	struct deploy_story *deploy = context;

	(void)claim;
	(void)size;
	*ret_can = deploy->expands;
	return begin_read(deploy, err);
}

static int inspect(void *context, struct deploy_round *round, struct err *err)
{
	struct story *story = ((struct deploy_story *)context)->story;

	round->observed.is_inspected = round->observed.has_servers;
	return round->observed.has_servers ? story->world.check_start(&story->sim, &round->observed.servers, err) : 0;
}

/* A stage that only waits for an expansion is skipped if the volumes have expanded by then. */
static bool is_counted(const struct deploy_stage *stage)
{
	return !stage->is_routine && (stage->kind != STAGE_VOLUMES || stage->restarts.count > 0);
}

static int review(void *context, struct deploy_round *round, struct err *err)
{
	struct deploy_story *deploy = context;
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
		if (stage->needs & deploy->denied)
			return err_set(err, ERR_REFUSED, "a permission is missing");
	}
	return 0;
}

static void take_time(struct deploy_story *deploy)
{
	struct model *model = &deploy->story->model;

	deploy->trail.has_waited = true;
	model_advance(model, SECONDS(random_between(&model->random, 0, 10)));
}

/* The user sees which PVCs are deleted. The run only continues if the user then agrees. */
static void show(void *context, const struct deploy_round *round)
{
	struct deploy_story *deploy = context;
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
	take_time(deploy);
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

static void unlock(void *context)
{
	((struct deploy_story *)context)->trail.is_locked = false;
}

static int lock(void *context, const struct deploy_existing *existing, bool *ret_has_locked, struct err *err)
{
	struct deploy_story *deploy = context;

	*ret_has_locked = existing->set && !deploy->trail.is_locked;
	if (!*ret_has_locked)
		return 0;
	take_time(deploy);
	deploy->trail.is_locked = true;
	return begin_read(deploy, err);
}

static void announce(void *context, const struct deploy_round *round, const struct deploy_stage *stage)
{
	struct deploy_story *deploy = context;

	deploy->trail.is_unchecked = false;
	ARRAY_FOR_EACH (risk, round->plan.risks.items, round->plan.risks.count)
		deploy->trail.is_unchecked |=
		    deploy->story->model.set.is_deleted && str_starts_with(*risk, "not checked");
	deploy->trail.stage = stage;
	deploy->trail.defers_snapshot = round->plan.undo.is_deferred;
	deploy->trail.announced_stages += is_counted(stage);
	deploy->story->deadline_ms = deploy->story->model.now + STAGE_MS;
	trace(&deploy->story->model, "STAGE %s", stage->title);
}

static void notify(void *context, const char *line)
{
	const struct deploy_story *deploy = context;

	trace(&deploy->story->model, "tool: %s", line);
}

/* ---------------------------------------------------------------------------------------------------- objects */

static int apply_one(struct deploy_story *deploy, const struct apply_object *object, struct err *err)
{
	const struct set_truth *set = &deploy->story->model.set;
	int previous;

	if ((object->create_only && api_get(&deploy->api, object->path)) ||
	    !api_would_change(&deploy->api, object->path, object->json))
		return 0;
	if (begin_write(deploy, object->resource, 0, err) < 0)
		return -1;
	previous = set->template;
	api_apply(&deploy->api, object->path, object->json);
	if (set->waives_age && has_pod_without_rejoin_age(&deploy->story->model))
		rules_violation(&deploy->story->rules, "deploy", "a pod would not start with server_rejoin_age_max");
	deploy->has_applied_set |= apply_is_kind(object, "StatefulSet");
	if (apply_is_kind(object, "StatefulSet"))
		deploy_rules_template(deploy, previous);
	return world_answer(&deploy->story->sim, err);
}

static int delete_one(struct deploy_story *deploy, const struct apply_object *object, unsigned need, struct err *err)
{
	if (!strv_contains(&deploy->trail.stage->writes, object->resource))
		rules_violation(&deploy->story->rules, "deletion", "%s is deleted, but the plan does not list it",
		                object->resource);
	if (begin_write(deploy, object->resource, need, err) < 0)
		return -1;
	api_delete(&deploy->api, object->path);
	return world_answer(&deploy->story->sim, err);
}

static int apply(void *context, struct deploy_objects *objects, bool begins_rollout, struct err *err)
{
	(void)begins_rollout;
	ARRAY_FOR_EACH (object, objects->removed.items, objects->removed.count)
		if (delete_one(context, object, 0, err) < 0)
			return -1;
	ARRAY_FOR_EACH (object, objects->applied.items, objects->applied.count)
		if (apply_one(context, object, err) < 0)
			return -1;
	return 0;
}

static int apply_set(void *context, struct deploy_objects *objects, struct err *err)
{
	return apply_one(context, apply_list_find(&objects->applied, "StatefulSet", NULL), err);
}

static int mark_pause(void *context, const char *value, struct err *err)
{
	struct deploy_story *deploy = context;

	if (begin_write(deploy, NULL, 0, err) < 0)
		return -1;
	api_mark_pause(&deploy->api, value);
	deploy->trail.has_marked_pause |= value && !deploy->trail.stage;
	return world_answer(&deploy->story->sim, err);
}

static int write_record(struct deploy_story *deploy, struct err *err)
{
	const cJSON *set = api_get(&deploy->api, API_SET_PATH);
	_cleanup_json_ cJSON *json = NULL;

	if (!set || record_is_current(api_get(&deploy->api, API_RECORD_PATH), set))
		return 0;
	json = record_render(set, NULL);
	if (begin_write(deploy, "configmap/consul-record", 0, err) < 0)
		return -1;
	api_apply(&deploy->api, API_RECORD_PATH, json);
	return world_answer(&deploy->story->sim, err);
}

static int record(void *context, bool is_required, struct err *err)
{
	if (write_record(context, err) < 0 && (is_required || err->kind == ERR_INTERRUPTED))
		return -1;
	err_release(err);
	return 0;
}

/* ---------------------------------------------------------------------------------------------------- servers */

/* The rules get the PVCs that must go from the truth, and the tool gets them from its plan. */
static void wish_for_volumes(struct deploy_story *deploy, const struct goal *goal)
{
	struct story *story = deploy->story;
	struct wish *wish = &story->rules.wish;

	wish->replace = true;
	for (int i = 0; i < ORDINALS; i++) {
		const struct claim *claim = &story->model.servers[i].claim;

		if (!wanted(&story->model, i) || !claim->exists || !deploy_claim_must_go(deploy, i))
			continue;
		wish->old_claims[i] = claim->uid;
		wish->old_ids[i] = claim->data.id;
		if (claim->volume.size > story->model.set.volume.size)
			rules_violation(&story->rules, "10 data", "server %d is to get a smaller volume", i);
	}
	for (size_t i = 0; i < goal->old_claims->count; i++)
		if (!strv_contains(&deploy->trail.agreed, goal->old_claims->items[i]))
			rules_violation(&story->rules, "7 claims", "the user has not agreed to delete the PVC %s",
			                goal->old_claims->items[i]);
}

/* Reports the writes of the steps, which the world performs. */
static void note_step(void *context, const struct reconcile_event *event)
{
	struct deploy_story *deploy = context;
	const struct step *step = event->kind == RECONCILE_STEP ? event->step : NULL;
	_cleanup_free_ char *claim = NULL;

	sim_tell(&deploy->story->sim, event);
	if (!step)
		return;
	if (step->kind == STEP_REPLICAS)
		deploy_rules_write(deploy, "statefulset.apps/consul", NEED_SCALE);
	if (step->kind == STEP_EXPECT)
		deploy_rules_write(deploy, "configmap/consul-server", 0);
	if (step->kind == STEP_RESTART)
		deploy_rules_write(deploy, NULL, NEED_RESTART);
	if (step->kind == STEP_DELETE_CLAIM) {
		claim = xasprintf("persistentvolumeclaim/%s", step->object);
		deploy_rules_write(deploy, claim, NEED_NEW_VOLUMES);
	}
}

static int pursue(void *context, const struct goal *goal, struct err *err)
{
	struct deploy_story *deploy = context;
	struct story *story = deploy->story;
	const bool scales = goal->kind == GOAL_SCALE;

	story->rules.wish = (struct wish){ .scale = scales,
		                           .rollout = !scales,
		                           .replicas = scales ? deploy->new.replicas : story->model.set.replicas };
	if (goal->old_claims)
		wish_for_volumes(deploy, goal);
	return story_run_act(story, goal, note_step, deploy, err);
}

static int replace_pods(void *context, const struct deploy_round *round, struct deploy_stage *stage, struct err *err)
{
	struct deploy_story *deploy = context;
	const struct model *model = &deploy->story->model;
	_cleanup_free_ char *revision = view_revision(model->set.template);

	(void)round;
	(void)stage;
	while (model->set.observed < model->set.generation)
		if (pause_a_second(deploy, deploy->story->deadline_ms, err) < 0)
			return -1;
	return pursue(deploy, &(struct goal){ .kind = GOAL_ROLLOUT, .applied_revision = revision }, err);
}

void deploy_set_tokens(struct deploy_story *deploy, bool exist)
{
	struct model *model = &deploy->story->model;

	deploy->has_tokens = exist;
	model->lacks_management_token = model->lacks_probe_token = !exist && model->traits.needs_tokens;
}

static bool leader_has_acls(struct deploy_story *deploy)
{
	const struct model *model = &deploy->story->model;
	const int leader = raft_leader(model);

	return leader >= 0 && api_revision(&deploy->api, model->servers[leader].pod.revision)->acls;
}

/* Only a leader with ACLs can create tokens. */
static int create_tokens(struct deploy_story *deploy, struct err *err)
{
	struct model *model = &deploy->story->model;
	const int64_t deadline_ms = model->now + MINUTES(1);

	if (deploy->has_tokens)
		return 0;
	while (!leader_has_acls(deploy))
		if (pause_a_second(deploy, deadline_ms, err) < 0)
			return -1;
	if (model->lacks_management_token) {
		if (begin_write(deploy, NULL, 0, err) < 0)
			return -1;
		model->lacks_management_token = false;
		if (world_answer(&deploy->story->sim, err) < 0)
			return -1;
	}
	if (begin_write(deploy, NULL, 0, err) < 0)
		return -1;
	deploy_set_tokens(deploy, true);
	return world_answer(&deploy->story->sim, err);
}

/* As in cmd/deploy, only an interruption fails the run. */
static int try_to_create_tokens(struct deploy_story *deploy, struct err *err)
{
	if (leader_has_acls(deploy) && create_tokens(deploy, err) < 0 && err->kind == ERR_INTERRUPTED)
		return -1;
	err_release(err);
	return 0;
}

static int look_for_progress(struct deploy_story *deploy, bool *ret_is_done, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	_cleanup_(deploy_progress_release) struct deploy_progress progress = DEPLOY_PROGRESS_INIT;

	if (observe_servers(deploy, 0, &state, err) < 0)
		return -1;
	assess(&state, &assessment);
	deploy_progress(&state, &assessment, &progress);
	*ret_is_done = progress.done;
	return 0;
}

static int wait_for_servers(void *context, const struct deploy_round *round, const struct deploy_stage *stage,
                            struct err *err)
{
	struct deploy_story *deploy = context;
	const int64_t deadline_ms = deploy->story->model.now + WAIT_MS;
	const bool sets_up = round->wanted.sets_up_acls && stage->step.acls;
	const bool awaits_tokens = sets_up && deploy->story->model.lacks_probe_token;
	bool is_done = false;

	while (look_for_progress(deploy, &is_done, err) < 0 || !is_done) {
		err_release(err);
		if (awaits_tokens && try_to_create_tokens(deploy, err) < 0)
			return -1;
		if (pause_a_second(deploy, deadline_ms, err) < 0)
			return -1;
	}
	return sets_up ? create_tokens(deploy, err) : 0;
}

static int expand(struct deploy_story *deploy, const char *name, struct err *err)
{
	struct model *model = &deploy->story->model;
	const int ordinal = view_claim_ordinal(name);
	struct claim *claim = &model->servers[ordinal].claim;
	_cleanup_free_ char *resource = xasprintf("persistentvolumeclaim/%s", name);

	if (!wanted(model, ordinal) && !model->traits.has_operator)
		rules_violation(model->rules, "7 claims", "claim %d expands, which no server uses", ordinal);
	if (claim->volume.size > deploy->new.volume.size)
		rules_violation(model->rules, "7 claims", "claim %d shrinks", ordinal);
	if (begin_write(deploy, resource, NEED_EXPAND, err) < 0)
		return -1;
	if (!claim->exists)
		return err_set(err, ERR_NOT_FOUND, "there is no such PVC");
	claim->volume.size = deploy->new.volume.size;
	claim->grown_at = model->now + SECONDS(random_between(&model->random, 1, 45));
	return world_answer(&deploy->story->sim, err);
}

/* keys.h simulates the rotation itself. Here, it only must not start while a server lets anyone read the new key. */
static int replace_gossip_key(struct deploy_story *deploy, struct err *err)
{
	const struct model *model = &deploy->story->model;

	for (int i = 0; i < ORDINALS; i++)
		if (wanted(model, i) && model->servers[i].pod.phase != PHASE_NONE &&
		    api_revision(&deploy->api, model->servers[i].pod.revision)->acls != MANIFEST_ACLS_DENY)
			rules_violation(model->rules, "gossip key", "server %d does not deny requests yet", i);
	if (begin_write(deploy, "secret/consul-gossip", 0, err) < 0)
		return -1;
	deploy_rules_write(deploy, "statefulset.apps/consul", 0);
	api_unmark_key(&deploy->api);
	return world_answer(&deploy->story->sim, err) < 0 ? -1 : record(deploy, false, err);
}

static int save_copy(struct deploy_story *deploy, const struct deploy_round *round, struct err *err)
{
	if (deploy_check_undo(&round->plan.undo, &round->observed.storage, NULL, err) < 0)
		return -1;
	if (deploy->lacks_storage && !deploy->request.undo.file)
		rules_violation(&deploy->story->rules, "undo", "the copy goes to storage that does not exist");
	if (deploy->story->model.set.is_deleted)
		rules_violation(&deploy->story->rules, "undo", "the copy is requested before the servers have started");
	deploy->trail.has_snapshot = true;
	return 0;
}

static int perform(void *context, struct deploy_round *round, const struct deploy_stage *stage, struct err *err)
{
	struct deploy_story *deploy = context;
	const struct strv *claims = &round->observed.volumes.expanded;

	if (stage->kind == STAGE_SNAPSHOT)
		return save_copy(deploy, round, err);
	for (size_t i = 0; stage->kind == STAGE_EXPAND && i < claims->count; i++)
		if (expand(deploy, claims->items[i], err) < 0)
			return -1;
	if (stage->kind == STAGE_DELETE_SET)
		return delete_one(deploy, apply_list_find(&round->observed.existing.objects, "StatefulSet", NULL),
		                  NEED_RECREATE, err);
	if (stage->kind == STAGE_GOSSIP_KEY)
		return replace_gossip_key(deploy, err);
	if (stage->kind == STAGE_MISSING_TOKENS)
		return try_to_create_tokens(deploy, err);
	return stage->kind == STAGE_TOKENS ? create_tokens(deploy, err) : 0;
}

struct deploy_ops deploy_sim_ops(struct deploy_story *deploy)
{
	return (struct deploy_ops){
		.context = deploy,
		.cluster = deploy->story->world,
		.stage_timeout_ms = STAGE_MS,
		.read = read_cluster,
		.test = test,
		.observe = observe_servers,
		.can_expand = can_expand,
		.inspect = inspect,
		.review = review,
		.user = { .context = deploy->story, .is_attended = true, .ask = ask, .notify = tell, .hint = hint },
		.show = show,
		.lock = lock,
		.unlock = unlock,
		.announce = announce,
		.notify = notify,
		.apply = apply,
		.apply_set = apply_set,
		.record = record,
		.mark_pause = mark_pause,
		.replace_pods = replace_pods,
		.pursue = pursue,
		.wait = wait_for_servers,
		.perform = perform,
	};
}
