/* A cluster with random values gets other random values. See deploy_state.h. */
#include "consul/definition/record_configmap.h"
#include "tasks/deploy/read/last_run.h"
#include "consul/manifest/network_policy.h"
#include "tasks/deploy/preflight/preflight.h"
#include "deploy_state.h"
#include "util/clock.h"
#include "view.h"

#define UNDO_PATH "before.snap"

/* How often a setting changes, and how often a change is one that must be refused. */
enum { CHANGE_PERMILLE = 300, MISTAKE_PERMILLE = 40 };

void request_memory_release(struct request_memory *memory)
{
	free(memory->image);
	cJSON_Delete(memory->values);
}

/* ---------------------------------------------------------------------------------------------- the values */

static struct deploy_values choose_old(struct model *model)
{
	struct random *random = &model->random;
	struct deploy_values old = { .replicas = model->set.replicas, .volume = { .size = 1 } };

	old.minor = 2 * random_int(random, 6, 8);
	old.tls = random_chance(random, 500);
	old.acls = random_chance(random, 600) ? MANIFEST_ACLS_OFF : (enum manifest_acls)random_int(random, 1, 2);
	old.mesh = random_chance(random, 300);
	old.metrics = random_chance(random, 300);
	old.has_policy = random_chance(random, 100);
	return old;
}

static struct deploy_values choose_new(struct random *random, const struct deploy_values *old)
{
	struct deploy_values new = *old;

	if (random_chance(random, CHANGE_PERMILLE))
		new.replicas = random_chance(random, 150) ? random_int(random, 1, 4) : old->replicas == 3 ? 5 : 3;
	if (random_chance(random, CHANGE_PERMILLE))
		new.minor += random_chance(random, 100) ? -2 : 2 * random_int(random, 1, 2);
	if (random_chance(random, CHANGE_PERMILLE))
		new.acls = (enum manifest_acls)random_int(random, 1, 2);
	if (random_chance(random, MISTAKE_PERMILLE))
		new.acls = MANIFEST_ACLS_OFF;
	if (random_chance(random, CHANGE_PERMILLE))
		new.volume.size += random_chance(random, 100) ? -1 : 1;
	new.volume.class += random_chance(random, CHANGE_PERMILLE / 3);
	new.tls ^= random_chance(random, CHANGE_PERMILLE);
	new.mesh ^= random_chance(random, CHANGE_PERMILLE / 3);
	new.metrics ^= random_chance(random, CHANGE_PERMILLE / 3);
	new.priority += random_chance(random, CHANGE_PERMILLE / 3);
	new.has_policy = random_chance(random, 100);
	return new;
}

struct deploy_request deploy_request_for(const struct deploy_values *values, struct request_memory *ret)
{
	static const enum acl_policy policies[] = {
		[MANIFEST_ACLS_DENY] = ACL_POLICY_DENY, [MANIFEST_ACLS_ALLOW] = ACL_POLICY_ALLOW
	};

	ret->image = view_image(values->minor);
	ret->values = json_object("priorityClassName", json_stringf("class-%d", values->priority),
	                          VALUES_NETWORK_POLICY, values->has_policy ? cJSON_CreateObject() : NULL, NULL);
	return (struct deploy_request){
		.namespace_name = "sim",
		.name = "consul",
		.now_s = clock_wall_s(),
		.given = { .replicas = values->replicas,
		           .image = ret->image,
		           .storage_size = view_size(values->volume.size),
		           .storage_class = view_class(values->volume.class),
		           .tls = tristate_of(values->tls),
		           .acls = tristate_of(values->acls != MANIFEST_ACLS_OFF),
		           .acl_policy = policies[values->acls],
		           .mesh = tristate_of(values->mesh),
		           .metrics = tristate_of(values->metrics) },
		.values = ret->values,
	};
}

/* A request need not repeat the settings that stay. */
static void omit_unchanged(struct deploy_story *deploy)
{
	const struct deploy_values *old = &deploy->old, *new = &deploy->new;
	struct cluster_settings *given = &deploy->request.given;

	if (new->minor == old->minor)
		given->image = NULL;
	if (new->volume.class == old->volume.class)
		given->storage_class = NULL;
	if (new->volume.size == old->volume.size)
		given->storage_size = NULL;
	if (new->tls == old->tls)
		given->tls = TRISTATE_UNSET;
	if (new->acls != old->acls)
		return;
	given->acls = TRISTATE_UNSET;
	given->acl_policy = ACL_POLICY_UNSET;
}

/* ------------------------------------------------------------------------------------------- the old cluster */

void deploy_create_cluster(struct deploy_story *deploy)
{
	struct model *model = &deploy->story->model;
	const struct deploy_source source = api_source(&deploy->api);
	_cleanup_(request_memory_release) struct request_memory memory = { 0 };
	const struct deploy_request request = deploy_request_for(&deploy->old, &memory);
	_cleanup_(deploy_round_release) struct deploy_round round = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_json_ cJSON *record = NULL;

	if (deploy_read_cluster(&source, &request, &round.observed.existing, &err) < 0 ||
	    deploy_want(&request, &round.observed.existing, &round.wanted, &err) < 0) {
		rules_violation(model->rules, "deploy", "the first deploy fails: %s", err.message);
		return;
	}
	model->set.volume = deploy->old.volume;
	ARRAY_FOR_EACH (object, round.wanted.objects.applied.items, round.wanted.objects.applied.count)
		api_apply(&deploy->api, object->path, object->json);
	record = record_render(api_get(&deploy->api, API_SET_PATH), NULL);
	api_apply(&deploy->api, API_RECORD_PATH, record);
	for (int i = 0; i < model->set.replicas; i++) {
		model->servers[i].claim.volume = deploy->old.volume;
		model->servers[i].claim.minor = deploy->old.minor;
		for (int node = 0; node < model->set.replicas; node++)
			model->servers[i].agent.members[node].known.minor = deploy->old.minor;
	}
	deploy->has_tokens = deploy->old.acls != MANIFEST_ACLS_OFF;
	deploy->data_minor = deploy->old.minor;
}

/*
 * Users expand a PVC, keep an unused PVC, leave a rollout unfinished, and delete the StatefulSet with or without its
 * pods.
 */
static void change_by_hand(struct deploy_story *deploy)
{
	struct model *model = &deploy->story->model;
	const bool stops = random_chance(&model->random, 400);

	if (random_chance(&model->random, 80))
		model->servers[0].claim.volume.size += random_int(&model->random, 1, 2);
	if (random_chance(&model->random, 100)) {
		kubernetes_create_claim(model, model->set.replicas);
		trace(model, "the PVC of server %d is left over", model->set.replicas);
	}
	if (random_chance(&model->random, 80)) {
		kubernetes_set_template(model, kubernetes_new_revision(model, FLAW_NONE), true);
		model_advance(model, SECONDS(2));
	}
	if (!random_chance(&model->random, 100))
		return;
	trace(model, "the StatefulSet is deleted, %s its pods", stops ? "with" : "without");
	api_delete(&deploy->api, API_SET_PATH);
	for (int i = 0; stops && i < model->set.replicas; i++) {
		model->servers[i].hurt = true;
		kubernetes_lose_pod(model, i);
	}
}

/* The servers keep running, but the tool cannot reach any of them. */
static void silence_all(struct model *model)
{
	const int64_t until = model->now + SECONDS(random_between(&model->random, 10, 120));

	trace(model, "fault: no server can be asked");
	ARRAY_FOR_EACH (server, model->servers, ORDINALS)
		server->silent_until = until;
	faults_last_until(model, until);
}

/* ------------------------------------------------------------------------------------------------ refusals */

static const char *find_version_obstacle(const struct deploy_story *deploy)
{
	const struct deploy_values *old = &deploy->old, *new = &deploy->new;
	const struct deploy_request *request = &deploy->request;
	const bool saves = request->undo.file || (new->minor != old->minor && !request->undo.is_waived);
	const bool is_running = deploy->story->model.servers[0].agent.up || request->via_versions || saves;

	if (new->minor < old->minor)
		return "the image is older";
	if (new->minor > old->minor + 2 && !request->via_versions)
		return "the image is too new";
	if (new->acls && !old->acls && old->minor < 14 && is_running)
		return "the servers are too old for enabling ACLs";
	return NULL;
}

static const char *find_obstacle(const struct deploy_story *deploy)
{
	const struct deploy_values *old = &deploy->old, *new = &deploy->new;
	const int first_size = deploy->story->model.servers[0].claim.volume.size;

	if (new->replicas != old->replicas && (new->replicas < 3 || new->replicas % 2 == 0))
		return "the number of servers is even or too small";
	if (old->acls && !new->acls)
		return "ACLs cannot be disabled";
	if (new->volume.size < old->volume.size ||
	    (new->volume.class != old->volume.class &&first_size > new->volume.size))
		return "a volume would shrink";
	if (old->replicas < 3 && deploy_claim_must_go(deploy, 0))
		return "too few servers have the data to replace a volume";
	return find_version_obstacle(deploy);
}

static bool is_right(const struct story *story, const struct err *err)
{
	const struct deploy_story *deploy = story->deploy;

	/* Other users have started a second cluster, so the servers never all vote. */
	if (rules_is_split(&story->rules))
		return true;
	if (err->kind == ERR_REFUSED &&
	    (deploy->obstacle || deploy->denied || deploy->declines || deploy->request.does_not_wait))
		return true;
	return story_act.is_right(story, err);
}

/* ------------------------------------------------------------------------------------------------ the runs */

void deploy_end_trail(struct deploy_story *deploy)
{
	strv_release(&deploy->trail.agreed);
	strv_release(&deploy->trail.listed);
	strv_release(&deploy->trail.written);
	deploy->trail = (struct deploy_trail){ 0 };
}

static int execute(struct deploy_story *deploy, struct deploy_round *round, struct err *err)
{
	_cleanup_(deploy_sim_run_release) struct deploy_sim_run run = { 0 };

	deploy_end_trail(deploy);
	rules_count_anew(&deploy->story->rules);
	deploy_begin_run(deploy, &deploy->request, &run);
	return deploy_execute(&run.run, round, err);
}

/* If no undo copy can be saved, the user adds the first option that the refusal offers. */
static int execute_with_copy(struct deploy_story *deploy, struct deploy_round *round, struct err *err)
{
	while (execute(deploy, round, err) < 0) {
		if (err->cause != ERR_CAUSE_OPTION || !str_is_one_of(err->detail, WORDS("snapshot", "no-undo")))
			return -1;
		if (deploy->trail.written.count > 0)
			rules_violation(&deploy->story->rules, "undo", "the refusal follows a write");
		if (str_equal(err->detail, "snapshot"))
			deploy->request.undo = (struct undo_options){ .file = UNDO_PATH };
		else
			deploy->request.undo = (struct undo_options){ .is_waived = true };
		err_release(err);
	}
	return 0;
}

/* At a pause, the user runs the printed commands, and then the same command again. */
static int execute_with_pause(struct deploy_story *deploy, struct deploy_round *round, struct err *err)
{
	for (int pauses = 0; execute_with_copy(deploy, round, err) == 0; pauses++) {
		if (!round->plan.stages[0].pauses)
			return 0;
		if (pauses > 0 || deploy->request.pause == PAUSE_NEVER) {
			rules_violation(&deploy->story->rules, "clients", "the run pauses unasked, or a second time");
			return 0;
		}
		deploy->story->totals->pauses++;
		deploy_clients_follow(deploy, &round->plan.client_steps);
	}
	return -1;
}

static int run_deploy(struct story *story, const struct goal *goal, struct err *err)
{
	struct deploy_story *deploy = story->deploy;
	_cleanup_(deploy_round_release) struct deploy_round round = { 0 };
	int status;

	(void)goal;
	if (deploy->kills > 0) {
		deploy->kills--;
		story->sim.last_write =
		    random_int(&story->model.random, 1, random_chance(&story->model.random, 500) ? 8 : 40);
	}
	status = execute_with_pause(deploy, &round, err);
	deploy_rules_run(deploy, status, err);
	deploy->is_done = status == 0;
	/* Whether a refusal in advance is right depends on what the refused stage is for. */
	if (err_is_set(&round.plan.refusal))
		story->rules.wish = (struct wish){ .scale = round.plan.refused == STAGE_SCALE,
			                           .rollout = round.plan.refused != STAGE_SCALE,
			                           .replace = round.plan.refused == STAGE_VOLUMES,
			                           .replicas = deploy->new.replicas };
	/* Another rollback would undo a complete one, so the user then continues with a deploy without options. */
	if (deploy->has_applied_set && !last_run_is_unfinished(api_get(&deploy->api, API_SET_PATH)))
		deploy->request.rollback = false;
	deploy_end_trail(deploy);
	return status;
}

/*
 * A run does not undo what happens after its last plan: another user scales, or a disk is lost. A PVC that a new server
 * reuses is also left to the next run.
 */
static void repeat(struct deploy_story *deploy, const struct pursuit *pursuit)
{
	struct model *model = &deploy->story->model;

	model->servers_spared = true;
	if (deploy->is_done && (model->traits.has_operator || model->wiped))
		story_pursue(deploy->story, NULL, pursuit);
	if (deploy->is_done && (deploy->must_repeat || model->wiped))
		story_pursue(deploy->story, NULL, pursuit);
}

static void choose_user(struct deploy_story *deploy)
{
	struct model *model = &deploy->story->model;
	struct random *random = &model->random;

	deploy->request.via_versions = deploy->new.minor != deploy->old.minor &&random_chance(random, 600);
	deploy->request.undo.file = random_chance(random, 100) ? UNDO_PATH : NULL;
	deploy->lacks_storage = deploy->old.metrics;
	deploy->request.undo.is_waived = !deploy->request.undo.file && deploy->old.metrics && deploy->old.mesh;
	deploy->request.pause = (enum deploy_pause)random_int(random, PAUSE_NEVER, PAUSE_ASKED);
	deploy->kills = random_int(random, 0, 2);
	if (random_chance(random, 500))
		omit_unchanged(deploy);
	/* After a fault, a run may need more than its first plan has listed. */
	if (model->traits.disturbance > 0)
		return;
	deploy->denied = random_chance(random, 300) ? (unsigned)NEED_RESTART << random_int(random, 0, 4) : 0;
	deploy->declines = random_chance(random, 50);
	deploy->request.does_not_wait = random_chance(random, 50);
}

static void tell(const struct model *model, const char *label, const struct deploy_values *values)
{
	static const char *const modes[] = { "off", "deny", "allow" };

	trace(model,
	      "%s %d servers of 1.%d, TLS %d, ACLs %s, mesh %d, metrics %d, priority %d, volumes of %s, class %s",
	      label, values->replicas, values->minor, values->tls, modes[values->acls], values->mesh, values->metrics,
	      values->priority, view_size(values->volume.size), view_class(values->volume.class));
}

/* Runs the request until it is done or rightly refused. `same` asks for the expected result explicitly. */
static void pursue_request(struct deploy_story *deploy, struct deploy_request same)
{
	static const struct pursuit pursuit = { run_deploy, is_right };
	struct story *story = deploy->story;

	story->rules.wish = (struct wish){ .rollout = true, .replicas = story->model.set.replicas };
	story_pursue(story, NULL, &pursuit);
	repeat(deploy, &pursuit);
	if (deploy->is_done && story->rules.violations == 0) {
		model_advance(&story->model, deploy->request.does_not_wait ? MINUTES(1) : 0);
		story_begin_run(story);
		deploy->request = same;
		deploy_rules_result(deploy);
	}
}

/* Kills one run. Returns whether that has left a change unfinished that a rollback can undo. */
static bool abandon(struct deploy_story *deploy)
{
	struct story *story = deploy->story;
	_cleanup_err_ struct err err = ERR_INIT;

	if (deploy->old.minor != deploy->new.minor || deploy->old.replicas != deploy->new.replicas ||
	    deploy->old.acls != deploy->new.acls || story->model.traits.disturbance > 0)
		return false;
	deploy->kills++;
	story_begin_run(story);
	story_end_run(story, run_deploy(story, NULL, &err), &err);
	model_advance(&story->model, SECONDS(random_between(&story->model.random, 5, 60)));
	return last_run_is_unfinished(api_get(&deploy->api, API_SET_PATH));
}

static bool has_other_values(const struct deploy_values *old, const struct deploy_values *new)
{
	return old->minor != new->minor || old->tls != new->tls || old->acls != new->acls || old->mesh != new->mesh ||
	       old->metrics != new->metrics || old->priority != new->priority || old->has_policy != new->has_policy;
}

static void roll_back(struct deploy_story *deploy)
{
	struct model *model = &deploy->story->model;
	_cleanup_(request_memory_release) struct request_memory memory = { 0 };
	struct deploy_values earlier = deploy->old;
	struct deploy_request same;

	earlier.replicas = deploy->new.replicas;
	earlier.volume = deploy->new.volume;
	deploy->old = deploy->new;
	deploy->new = earlier;
	tell(model, "GOAL rollback", &deploy->new);
	deploy->request = (struct deploy_request){ .namespace_name = "sim",
		                                   .name = "consul",
		                                   .now_s = deploy->request.now_s,
		                                   .rollback = true,
		                                   .pause = deploy->request.pause };
	deploy->obstacle = find_obstacle(deploy);
	deploy->has_applied_set = false;
	deploy->kills = random_int(&model->random, 0, 2);
	/* A rollback does not ask for a number of servers, so another user's scaling would change the result. */
	model->traits.has_operator = false;
	model->wiped |= deploy->obstacle != NULL;
	model->servers_spared = find_version_obstacle(deploy) != NULL;
	deploy->story->totals->rollbacks++;
	same = deploy_request_for(&deploy->new, &memory);
	/* With these options, diff would also list the cleanup after a lost disk, which a rollback does not do. */
	same.given.storage_size = same.given.storage_class = NULL;
	pursue_request(deploy, same);
}

static void change_cluster(struct deploy_story *deploy)
{
	struct story *story = deploy->story;
	struct model *model = &story->model;
	_cleanup_(request_memory_release) struct request_memory memory = { 0 };
	bool rolls_back, is_abandoned;

	deploy->old = choose_old(model);
	deploy->new = choose_new(&model->random, &deploy->old);
	deploy->expands = random_chance(&model->random, 500);
	tell(model, "OLD", &deploy->old);
	tell(model, "GOAL deploy", &deploy->new);
	deploy_create_cluster(deploy);
	deploy_clients_choose(deploy);
	deploy->request = deploy_request_for(&deploy->new, &memory);
	choose_user(deploy);
	change_by_hand(deploy);
	deploy->obstacle = find_obstacle(deploy);
	/* What must be refused changes if another user scales, a disk is lost, or no server is left to report its
	 * version. */
	model->traits.has_operator &= !deploy->obstacle && deploy->new.replicas >= 3;
	model->wiped = deploy->obstacle != NULL;
	model->servers_spared = find_version_obstacle(deploy) != NULL;
	if (model->traits.disturbance > 0 && random_chance(&model->random, 50))
		silence_all(model);
	rolls_back = has_other_values(&deploy->old, &deploy->new) && random_chance(&model->random, 400);
	is_abandoned = rolls_back && abandon(deploy);
	if (!is_abandoned)
		pursue_request(deploy, deploy->request);
	if (rolls_back && (is_abandoned || deploy->is_done) && story->rules.violations == 0)
		roll_back(deploy);
	if (story->rules.violations == 0 && random_chance(&model->random, 300))
		deploy_uninstall(deploy);
}

void story_deploy(struct story *story)
{
	_cleanup_free_ struct deploy_story *deploy = xcalloc(1, sizeof(*deploy));

	deploy->story = story;
	deploy->api.model = &story->model;
	story->deploy = deploy;
	change_cluster(deploy);
	story->deploy = NULL;
	api_release(&deploy->api);
}
