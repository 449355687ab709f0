/* The effects of tasks/deploy/run/effects.h on the model. Each call can fail, and each write can be the run's last. */
#include "tasks/deploy/run/progress.h"
#include "consul/definition/claim_retention.h"
#include "consul/definition/record_configmap.h"
#include "tasks/deploy/preflight/preflight.h"
#include "tasks/deploy/validate.h"
#include "tasks/rotate/plan.h"
#include "deploy_state.h"
#include "view.h"
#include "world_call.h"

#define WAIT_MS MINUTES(5)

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

/* A write to Kubernetes relies on the stage's check of the Lease. */
static int begin_stage_write(struct deploy_story *deploy, const char *resource, unsigned need, struct err *err)
{
	if (!deploy->trail.has_checked_lease)
		rules_violation(&deploy->story->rules, "lease", "the stage writes %s without checking the Lease",
		                resource ? resource : "an annotation");
	deploy->trail.has_checked_lease = false;
	return begin_write(deploy, resource, need, err);
}

static int pause_a_second(struct deploy_story *deploy, int64_t deadline_ms, struct err *err)
{
	struct story *story = deploy->story;

	if (story->model.now >= deadline_ms)
		return err_set(err, ERR_TIMEOUT, "the servers are not ready in time");
	return story->world.sleep(&story->sim, SECONDS(1), err);
}

/* ------------------------------------------------------------------------------------------------------- reading */

static bool reads_namespace(const struct kube_call *calls, size_t count)
{
	ARRAY_FOR_EACH (call, calls, count)
		if (str_ends_with(call->path, "/namespaces/sim"))
			return true;
	return false;
}

/* Each plan starts with the namespace. That request stands for all requests that can fail. */
static int get(const struct deploy_source *source, struct kube_call *calls, size_t count, struct err *err)
{
	struct deploy_story *deploy = source->context;
	const struct deploy_source api = api_source(&deploy->api);

	if (reads_namespace(calls, count) && !deploy->trail.has_last_plan) {
		deploy->trail.has_waited = false;
		deploy->trail.stage = NULL;
		deploy->story->deadline_ms = deploy->story->model.now + DEPLOY_ROLL_TIMEOUT_MS;
		if (begin_read(deploy, err) < 0)
			return -1;
	}
	return api.get(&api, calls, count, err);
}

static struct deploy_source source_of(const struct deploy_run *run)
{
	return (struct deploy_source){ .get = get, .context = run->world };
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

static int observe_model(struct deploy_story *deploy, unsigned wants, struct cluster_state *ret, struct err *err)
{
	struct story *story = deploy->story;
	int status;

	story->sim.hides_claims = hides_claims_from_plan(deploy);
	status = story->world.observe(&story->sim, ret, err);
	story->sim.hides_claims = false;
	if (status == 0)
		deploy_clients_view(deploy, wants, ret);
	return status;
}

/* The model has no certificates, and the rules ignore the hint after a failed rollout. These observations are empty. */
static int observe_servers(const struct deploy_run *run, struct consul_cluster *cluster, unsigned wants,
                           struct cluster_state *ret, struct err *err)
{
	struct deploy_story *deploy = run->world;
	const struct deploy_stage *stage = deploy->trail.stage;

	(void)cluster;
	if (stage && (stage->kind == STAGE_RENEWAL || wants == OBSERVE_FOR_UPGRADE))
		return 0;
	return observe_model(deploy, wants, ret, err);
}

static int find_storage(const struct deploy_run *run, const struct consul_cluster *cluster, struct undo_storage *ret,
                        struct err *err)
{
	const struct deploy_story *deploy = run->world;

	(void)cluster, (void)err;
	ret->exists = !deploy->lacks_storage;
	return 0;
}

/* No values file declares clients. year_access_declared.c simulates those. */
static int read_clients(const struct deploy_run *run, const struct declared_request *request, struct declared **ret,
                        struct err *err)
{
	(void)request, (void)ret;
	return begin_read(run->world, err);
}

static int inspect(const struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	struct story *story = ((struct deploy_story *)run->world)->story;

	round->observed.is_inspected = round->observed.has_servers;
	return round->observed.has_servers ? story->world.check_start(&story->sim, &round->observed.servers, err) : 0;
}

static int check_permissions(const struct deploy_run *run, const struct preflight_request *request,
                             struct preflight *ret, struct err *err)
{
	const struct deploy_story *deploy = run->world;

	(void)ret;
	return request->needs & deploy->denied ? err_set(err, ERR_REFUSED, "a permission is missing") : 0;
}

static int try_new(const struct deploy_run *run, struct apply_list *objects, struct err *err)
{
	(void)run, (void)objects, (void)err;
	return 0;
}

static int validate(const struct deploy_run *run, const struct apply_list *objects, const struct apply_object *set,
                    bool in_pod, struct validation *ret, struct err *err)
{
	(void)run, (void)objects, (void)set, (void)in_pod, (void)err;
	ret->outcome = VALIDATE_ACCEPTED;
	return 0;
}

/* ----------------------------------------------------------------------------------------------------- the Lease */

void deploy_take_time(struct deploy_story *deploy)
{
	struct model *model = &deploy->story->model;

	deploy->trail.has_waited = true;
	model_advance(model, SECONDS(random_between(&model->random, 0, 10)));
}

static int lock(const struct deploy_run *run, struct consul_cluster *cluster, bool *ret_is_new, struct err *err)
{
	struct deploy_story *deploy = run->world;

	(void)cluster;
	*ret_is_new = !deploy->trail.is_locked;
	deploy->trail.is_locked = true;
	/* A stage that takes the Lease again, such as a rotation, also makes its own plan. */
	if (!*ret_is_new || deploy->trail.stage)
		return 0;
	deploy_take_time(deploy);
	return begin_read(deploy, err);
}

static void open_journal(const struct deploy_run *run)
{
	(void)run;
}

/* The check takes effect in begin_write, so that objects that do not change cost no simulated time. */
static int check_lease(const struct deploy_run *run, const struct consul_cluster *cluster, struct err *err)
{
	struct deploy_story *deploy = run->world;

	(void)cluster, (void)err;
	deploy->trail.has_checked_lease = true;
	return 0;
}

static void unlock(const struct deploy_run *run, struct consul_cluster *cluster)
{
	struct deploy_story *deploy = run->world;

	(void)cluster;
	deploy->trail.is_locked = false;
}

/* ---------------------------------------------------------------------------------------------------- objects */

/* A StatefulSet that comes back with its earlier template does not record what the run wants to change. */
static bool recreates_unchanged(const struct deploy_story *deploy, int earlier_template)
{
	const struct deploy_stage *stage = deploy->trail.stage;

	return stage && stage->kind == STAGE_RECREATE && deploy->story->model.set.template == earlier_template;
}

static int apply_one(struct deploy_story *deploy, const struct apply_object *object, struct err *err)
{
	const struct set_truth *set = &deploy->story->model.set;
	int previous;

	if ((object->create_only && api_get(&deploy->api, object->path)) ||
	    !api_would_change(&deploy->api, object->path, object->json))
		return 0;
	if (begin_stage_write(deploy, object->resource, 0, err) < 0)
		return -1;
	previous = set->template;
	api_apply(&deploy->api, object->path, object->json);
	if (set->waives_age && has_pod_without_rejoin_age(&deploy->story->model))
		rules_violation(&deploy->story->rules, "deploy", "a pod would not start with server_rejoin_age_max");
	if (apply_is_kind(object, "StatefulSet")) {
		deploy->has_applied_set |= !recreates_unchanged(deploy, previous);
		deploy_rules_template(deploy, previous);
	}
	return world_answer(&deploy->story->sim, err);
}

/* A dry run has no result, so the plan predicts it, as it does for users who may only read. */
static int apply(const struct deploy_run *run, struct apply_object *object, const struct apply_options *options,
                 struct err *err)
{
	struct deploy_story *deploy = run->world;

	deploy->trail.awaits_controller |= options->mode == APPLY_ON_SERVER && deploy->trail.stage;
	if (options->mode != APPLY_FOR_REAL)
		return 0;
	if (apply_one(deploy, object, err) < 0)
		return -1;
	cJSON_Delete(object->result);
	object->result = cJSON_Duplicate(api_get(&deploy->api, object->path), true);
	return 0;
}

static int remove_object(const struct deploy_run *run, const struct apply_object *object, const char *uid,
                         bool is_alone, int64_t deadline_ms, struct err *err)
{
	struct deploy_story *deploy = run->world;
	const unsigned need = str_equal(object->path, API_SET_PATH) ? NEED_RECREATE : 0u;

	(void)uid, (void)deadline_ms;
	if (need && !is_alone)
		rules_violation(&deploy->story->rules, "deletion", "the StatefulSet is deleted with its pods");
	if (need && claim_retention_deletes(api_get(&deploy->api, API_SET_PATH)) && !deploy->trail.has_retained_claims)
		rules_violation(&deploy->story->rules, "deletion", "the StatefulSet is deleted while it owns its PVCs");
	if (!strv_contains(&deploy->trail.stage->writes, object->resource))
		rules_violation(&deploy->story->rules, "deletion", "%s is deleted, but the plan does not list it",
		                object->resource);
	if (begin_stage_write(deploy, object->resource, need, err) < 0)
		return -1;
	api_delete(&deploy->api, object->path);
	return world_answer(&deploy->story->sim, err);
}

static int annotate(const struct deploy_run *run, const char *name, const char *value, struct err *err)
{
	struct deploy_story *deploy = run->world;

	if (!str_equal(name, MANIFEST_ANNOTATION_PAUSED))
		return err_set(err, ERR_FAILED, "the annotation %s is not simulated", name);
	if (begin_stage_write(deploy, NULL, 0, err) < 0)
		return -1;
	api_mark_pause(&deploy->api, value);
	deploy->trail.has_marked_pause |= value && !deploy->trail.stage;
	return world_answer(&deploy->story->sim, err);
}

static int record(const struct deploy_run *run, const char *set_name, enum apply_change *ret_change, struct err *err)
{
	struct deploy_story *deploy = run->world;
	const cJSON *set = api_get(&deploy->api, API_SET_PATH);
	_cleanup_json_ cJSON *json = NULL;

	(void)set_name, (void)ret_change;
	if (!set || record_is_current(api_get(&deploy->api, API_RECORD_PATH), set))
		return 0;
	json = record_render(set, NULL);
	if (begin_stage_write(deploy, "configmap/consul-record", 0, err) < 0)
		return -1;
	api_apply(&deploy->api, API_RECORD_PATH, json);
	return world_answer(&deploy->story->sim, err);
}

static int expand(const struct deploy_run *run, const char *name, const char *size, bool is_test, bool *ret_can,
                  struct err *err)
{
	struct deploy_story *deploy = run->world;
	struct model *model = &deploy->story->model;
	const int ordinal = view_claim_ordinal(name);
	struct claim *claim = &model->servers[ordinal].claim;
	_cleanup_free_ char *resource = xasprintf("persistentvolumeclaim/%s", name);

	(void)size;
	*ret_can = deploy->expands;
	if (is_test)
		return begin_read(deploy, err);
	if (!wanted(model, ordinal) && !model->traits.has_operator)
		rules_violation(model->rules, "7 claims", "claim %d expands, which no server uses", ordinal);
	if (claim->volume.size > deploy->new.volume.size)
		rules_violation(model->rules, "7 claims", "claim %d shrinks", ordinal);
	if (begin_stage_write(deploy, resource, NEED_EXPAND, err) < 0)
		return -1;
	if (!claim->exists)
		return err_set(err, ERR_NOT_FOUND, "there is no such PVC");
	claim->volume.size = deploy->new.volume.size;
	claim->grown_at = model->now + SECONDS(random_between(&model->random, 1, 45));
	return world_answer(&deploy->story->sim, err);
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

static int pursue(const struct deploy_run *run, const struct goal *goal, struct err *err)
{
	struct deploy_story *deploy = run->world;
	struct story *story = deploy->story;
	const bool scales = goal->kind == GOAL_SCALE;

	deploy->trail.awaits_controller = false;
	story->rules.wish = (struct wish){ .scale = scales,
		                           .rollout = !scales,
		                           .replicas = scales ? deploy->new.replicas : story->model.set.replicas };
	if (goal->old_claims)
		wish_for_volumes(deploy, goal);
	if (story_run_act(story, goal, note_step, deploy, err) == 0)
		return 0;
	deploy->trail.has_last_plan = true;
	return -1;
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
static int set_up_acls(struct deploy_story *deploy, struct err *err)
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

static int create_tokens(const struct deploy_run *run, int64_t retry_ms, struct err *err)
{
	if (retry_ms < MINUTES(1) && !leader_has_acls(run->world))
		return err_set(err, ERR_UNAVAILABLE, "there is no leader with ACLs");
	return set_up_acls(run->world, err);
}

static int look_for_progress(struct deploy_story *deploy, bool *ret_is_done, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	_cleanup_(deploy_progress_release) struct deploy_progress progress = DEPLOY_PROGRESS_INIT;

	if (observe_model(deploy, 0, &state, err) < 0)
		return -1;
	assess(&state, &assessment);
	deploy_progress(&state, &assessment, &progress);
	*ret_is_done = progress.done;
	return 0;
}

static int wait_for_servers(const struct deploy_run *run, struct consul_cluster *cluster,
                            const struct deploy_wait_options *options, enum verdict *ret_verdict, struct err *err)
{
	struct deploy_story *deploy = run->world;
	const int64_t deadline_ms = deploy->story->model.now + WAIT_MS;
	const bool awaits_tokens = options->acls && deploy->story->model.lacks_probe_token;
	bool is_done = false;

	(void)cluster;
	*ret_verdict = VERDICT_HEALTHY;
	while (look_for_progress(deploy, &is_done, err) < 0 || !is_done) {
		err_release(err);
		if (awaits_tokens && leader_has_acls(deploy) && set_up_acls(deploy, err) < 0 &&
		    err->kind == ERR_INTERRUPTED)
			return -1;
		err_release(err);
		if (pause_a_second(deploy, deadline_ms, err) < 0)
			return -1;
	}
	return options->acls ? set_up_acls(deploy, err) : 0;
}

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
	return world_answer(&deploy->story->sim, err);
}

/* keys.h simulates the rotations. Here, a new gossip key only must not exist while a server lets anyone read it. */
static int rotate(const struct deploy_run *run, const struct rotation_request *request, bool is_test,
                  int64_t deadline_ms, struct err *err)
{
	(void)deadline_ms;
	return request->gossip_key && !is_test ? replace_gossip_key(run->world, err) : 0;
}

static int save_copy(const struct deploy_run *run, struct consul_cluster *cluster, const char *file, char **ret_image,
                     struct err *err)
{
	struct deploy_story *deploy = run->world;

	(void)cluster, (void)ret_image, (void)err;
	if (deploy->lacks_storage && !file)
		rules_violation(&deploy->story->rules, "undo", "the copy goes to storage that does not exist");
	if (deploy->story->model.set.is_deleted)
		rules_violation(&deploy->story->rules, "undo", "the copy is requested before the servers have started");
	deploy->trail.has_snapshot = true;
	return 0;
}

static int retain_claims(const struct deploy_run *run, const cJSON *set, int64_t deadline_ms, struct err *err)
{
	struct deploy_story *deploy = run->world;

	(void)set, (void)deadline_ms, (void)err;
	deploy->trail.has_retained_claims = true;
	return 0;
}

static int do_nothing(const struct deploy_run *run, struct err *err)
{
	(void)run, (void)err;
	return 0;
}

const struct deploy_effects deploy_sim_effects = {
	.source = source_of,
	.observe = observe_servers,
	.find_storage = find_storage,
	.read_clients = read_clients,
	.inspect = inspect,
	.preflight = check_permissions,
	.try_new = try_new,
	.validate = validate,
	.lock = lock,
	.open_journal = open_journal,
	.check_lease = check_lease,
	.unlock = unlock,
	.apply = apply,
	.remove = remove_object,
	.annotate = annotate,
	.record = record,
	.add_token_file = do_nothing,
	.expand = expand,
	.pursue = pursue,
	.wait = wait_for_servers,
	.create_tokens = create_tokens,
	.rotate = rotate,
	.save_copy = save_copy,
	.retain_claims = retain_claims,
	.save_history = do_nothing,
	.rejoin_agents = do_nothing,
};

/* ------------------------------------------------------------------------------------------------------- polling */

static int64_t now_ms(void *context)
{
	return ((const struct deploy_story *)context)->story->model.now;
}

/* Polling at most once per second saves CPU time. */
static int sleep_coarsely(void *context, int64_t milliseconds, struct err *err)
{
	struct story *story = ((struct deploy_story *)context)->story;

	return story->world.sleep(&story->sim, milliseconds < SECONDS(1) ? SECONDS(1) : milliseconds, err);
}

/* The wait for the controller only reads, and the rollout that follows it checks the Lease again. */
static int keep_lease(void *context, struct err *err)
{
	struct deploy_story *deploy = context;

	return deploy->trail.awaits_controller ? 0 : deploy->story->world.check_lease(&deploy->story->sim, err);
}

struct cluster_ops deploy_sim_polling(struct deploy_story *deploy)
{
	return (struct cluster_ops){
		.context = deploy, .now_ms = now_ms, .sleep = sleep_coarsely, .check_lease = keep_lease
	};
}
