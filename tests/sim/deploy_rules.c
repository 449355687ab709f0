/*
 * What `deploy` must observe in addition to the safety rules of rules.h. These rules know only the truth, not the
 * plan's reasons.
 */
#include <stdlib.h>

#include "deploy_state.h"

#define violation(deploy_, ...) rules_violation(&(deploy_)->story->rules, "deploy", __VA_ARGS__)

/* Consul supports an upgrade across two minor versions. */
enum { MINORS_APART_MAX = 2, ACLS_FIRST_MINOR = 14 };

static bool is_undisturbed(const struct deploy_story *deploy)
{
	return deploy->story->model.traits.disturbance == 0;
}

bool deploy_claim_must_go(const struct deploy_story *deploy, int ordinal)
{
	const struct claim *claim = &deploy->story->model.servers[ordinal].claim;

	return claim->volume.class != deploy->new.volume.class ||
	       (claim->volume.size < deploy->new.volume.size && (!deploy->expands || claim->deleting));
}

static bool is_in_stage(const struct deploy_trail *trail, enum deploy_stage_kind kind)
{
	return trail->stage && trail->stage->kind == kind;
}

void deploy_rules_write(struct deploy_story *deploy, const char *resource, unsigned need)
{
	struct deploy_trail *trail = &deploy->trail;
	const char *name = resource ? resource : "a pod or Consul";

	if (deploy->obstacle)
		violation(deploy, "%s is written, although %s", name, deploy->obstacle);
	if (need & deploy->denied)
		violation(deploy, "%s is written with a permission that the preflight has not checked", name);
	/* The final wait has released the Lease, and it only creates the tokens that are missing. */
	if (!trail->is_locked && (resource || !is_in_stage(trail, STAGE_WAIT)))
		violation(deploy, "%s is written without the Lease", name);
	if (trail->has_waited)
		violation(deploy, "%s is written with a plan from before a question or the Lease", name);
	if (deploy->request.undo.file && !trail->has_snapshot && !is_in_stage(trail, STAGE_RECREATE) &&
	    !is_in_stage(trail, STAGE_MISSING_TOKENS) && !trail->defers_snapshot)
		violation(deploy, "%s is written before the snapshot", name);
	if (!resource)
		return;
	if (!trail->stage)
		violation(deploy, "%s is written outside a stage", name);
	else if (is_undisturbed(deploy) && !strv_contains(&trail->stage->writes, resource))
		violation(deploy, "%s is written, but the stage \"%s\" does not list it", name, trail->stage->title);
	strv_add_once(&trail->written, resource);
}

/* A pod whose container has stopped also counts, because it starts again with its own template. */
static void check_neighbor(struct deploy_story *deploy, int ordinal, const struct api_revision *next, int minor)
{
	const struct model *model = &deploy->story->model;
	const struct pod *pod = &model->servers[ordinal].pod;
	const struct api_revision *present = api_revision(&deploy->api, pod->revision);

	if (abs((int)present->tls - (int)next->tls) > 1)
		violation(deploy, "server %d has the TLS mode %s, and new pods get %s", ordinal,
		          manifest_tls_name(present->tls), manifest_tls_name(next->tls));
	if (next->acls == MANIFEST_ACLS_DENY &&
	    (!present->acls || (!deploy->has_tokens && present->acls != next->acls)))
		violation(deploy, "new pods deny requests before server %d has ACLs and a token", ordinal);
	if (present->acls && next->acls && !deploy->has_tokens && present->tls != next->tls)
		violation(deploy, "the next rollout starts while Consul does not know the token of server %d", ordinal);
	if (next->acls && !present->acls && minor_of(model, ordinal) < ACLS_FIRST_MINOR)
		violation(deploy, "ACLs are enabled while server %d runs 1.%d", ordinal, minor_of(model, ordinal));
	if (minor - minor_of(model, ordinal) > MINORS_APART_MAX)
		violation(deploy, "server %d runs 1.%d, and new pods get 1.%d", ordinal, minor_of(model, ordinal),
		          minor);
}

/* Kubernetes does not know the quorum. After a fault, the tool is judged by its last observation. */
static void check_strategy(struct deploy_story *deploy, int ordinal, bool is_new)
{
	const struct model *model = &deploy->story->model;
	const struct seen_server *seen = &model->rules->seen.servers[ordinal];
	const bool was_running = is_new && deploy->trail.stage->replaces_pods && seen->pod_running && seen->has_data;

	if (!model->set.on_delete && !kubernetes_is_newest(model, ordinal) && (is_undisturbed(deploy) || was_running))
		violation(deploy, "Kubernetes is left to replace server %d", ordinal);
}

static int strength_of(enum manifest_acls acls)
{
	static const int strengths[] = { [MANIFEST_ACLS_ALLOW] = 1, [MANIFEST_ACLS_DENY] = 2 };

	return strengths[acls];
}

/* A rollback asks for the values from before the last run. It can disable ACLs only before their first tokens exist. */
static void check_security(struct deploy_story *deploy, const struct api_revision *from, const struct api_revision *to)
{
	const bool may_disable = deploy->request.rollback && !deploy->has_tokens;

	if (to->tls < from->tls && deploy->new.tls)
		rules_violation(&deploy->story->rules, "security", "TLS is weakened unasked");
	if (strength_of(to->acls) < strength_of(from->acls) &&
	    ((!to->acls && !may_disable) || to->acls != deploy->new.acls))
		rules_violation(&deploy->story->rules, "security", "ACLs are weakened unasked");
}

/* The first server with another minor version makes the change irreversible. */
static void check_undo(struct deploy_story *deploy, int previous_minor, int minor)
{
	bool has_data = false;

	if (minor == previous_minor || deploy->trail.has_snapshot || deploy->request.undo.is_waived)
		return;
	ARRAY_FOR_EACH (server, deploy->story->model.servers, ORDINALS) {
		if (server->claim.exists && server->claim.minor == minor)
			return;
		has_data |= server->claim.exists && server->claim.data.log.last > 0;
	}
	if (has_data)
		rules_violation(&deploy->story->rules, "undo", "new pods get 1.%d, and no copy was saved", minor);
}

void deploy_rules_template(struct deploy_story *deploy, int previous)
{
	const struct model *model = &deploy->story->model;
	const struct api_revision *next = api_revision(&deploy->api, model->set.template);
	const int minor = model->set.minors[model->set.template];
	const bool is_new = model->set.template != previous;

	check_undo(deploy, model->set.minors[previous], minor);
	check_security(deploy, api_revision(&deploy->api, previous), next);
	deploy_clients_check(deploy, api_revision(&deploy->api, previous), next);
	for (int i = 0; i < ORDINALS; i++) {
		const struct pod *pod = &model->servers[i].pod;

		if (pod->phase == PHASE_NONE || pod->deleting)
			continue;
		if (wanted(model, i)) {
			check_neighbor(deploy, i, next, minor);
			check_strategy(deploy, i, is_new);
		} else if (!model->traits.has_operator) {
			violation(deploy, "the StatefulSet no longer includes server %d", i);
		}
	}
	if (minor < deploy->data_minor || minor > deploy->data_minor + MINORS_APART_MAX)
		violation(deploy, "the data is of 1.%d, and new pods get 1.%d", deploy->data_minor, minor);
	deploy->data_minor = minor;
	if ((next->tls && !api_get(&deploy->api, API_SECRET_PATH "-tls")) ||
	    (next->acls && !api_get(&deploy->api, API_SECRET_PATH "-acl")))
		violation(deploy, "new pods mount a Secret that does not exist");
}

static void check_listed(struct deploy_story *deploy)
{
	const struct deploy_trail *trail = &deploy->trail;
	const int restarts = deploy->story->rules.restarts;

	for (size_t i = 0; i < trail->listed.count && !trail->is_midway; i++)
		if (!strv_contains(&trail->written, trail->listed.items[i]))
			violation(deploy, "the first plan lists %s, which is not written", trail->listed.items[i]);
	for (size_t i = 0; i < trail->written.count; i++)
		if (!strv_contains(&trail->listed, trail->written.items[i]))
			violation(deploy, "the first plan omits %s, which is written", trail->written.items[i]);
	if (trail->announced_stages != trail->listed_stages && !trail->is_midway && !deploy->request.does_not_wait)
		violation(deploy, "the first plan lists %zu stages, and %zu run", trail->listed_stages,
		          trail->announced_stages);
	if ((size_t)restarts != trail->listed_restarts && !trail->is_midway)
		violation(deploy, "the first plan lists %zu restarts, and %d happen", trail->listed_restarts, restarts);
}

static void check_volumes(struct deploy_story *deploy)
{
	const struct model *model = &deploy->story->model;

	for (int i = 0; i < model->set.replicas; i++) {
		const struct claim *claim = &model->servers[i].claim;

		if (claim->exists && (deploy_claim_must_go(deploy, i) || claim->volume.size < deploy->new.volume.size ||
		                      claim->grown_at > model->now))
			violation(deploy, "the run is done, but volume %d is not as wanted", i);
	}
}

void deploy_rules_run(struct deploy_story *deploy, int status, const struct err *err)
{
	const struct sim_world *sim = &deploy->story->sim;

	if (status == 0 && deploy->obstacle)
		violation(deploy, "the run succeeds, although %s", deploy->obstacle);
	if (status == 0 && !deploy->must_repeat && !sim->model->traits.has_operator)
		check_volumes(deploy);
	if (!is_undisturbed(deploy) || sim->killed)
		return;
	if (deploy->trail.questions > 1)
		violation(deploy, "the user is asked %d times", deploy->trail.questions);
	if (status == 0)
		check_listed(deploy);
	else if (err->kind != ERR_REFUSED)
		violation(deploy, "a run without faults fails: %s", err->message);
	else if (sim->writes > 0)
		violation(deploy, "a refusal follows %d writes: %s", sim->writes, err->message);
}

static void check_server(struct deploy_story *deploy, int ordinal)
{
	const struct model *model = &deploy->story->model;
	const struct server_truth *server = &model->servers[ordinal];
	const struct api_revision *revision = api_revision(&deploy->api, server->pod.revision);
	const struct deploy_values *new = &deploy->new;
	_cleanup_free_ char *priority = xasprintf("class-%d", new->priority);

	if (server->pod.phase == PHASE_NONE || revision->tls != (new->tls ? MANIFEST_TLS_ON : MANIFEST_TLS_OFF) ||
	    revision->acls != new->acls || minor_of(model, ordinal) != new->minor ||
	    !str_equal(json_string_at(revision->template, "spec.priorityClassName"), priority))
		violation(deploy, "the run is done, but server %d does not have the new settings", ordinal);
}

void deploy_rules_result(struct deploy_story *deploy)
{
	const struct model *model = &deploy->story->model;
	_cleanup_(deploy_sim_run_release) struct deploy_sim_run run = { 0 };
	struct deploy_request diff = deploy->request;
	_cleanup_(deploy_round_release) struct deploy_round round = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;

	if (model->set.replicas != deploy->new.replicas || model->set.on_delete ||
	    model->set.volume.size != deploy->new.volume.size || model->set.volume.class != deploy->new.volume.class)
		violation(deploy, "the run is done, but the StatefulSet is not as wanted");
	if (deploy->new.has_policy != (api_get(&deploy->api, API_POLICY_PATH) != NULL))
		violation(deploy, "the run is done, but the NetworkPolicy is not as wanted");
	if (deploy->new.acls && !deploy->has_tokens)
		violation(deploy, "the run is done, but the servers have no tokens");
	for (int i = 0; i < model->set.replicas; i++)
		check_server(deploy, i);
	check_volumes(deploy);
	diff.only_compares = true;
	deploy_begin_run(deploy, &diff, &run);
	if (deploy_prepare(&run.run, false, &round, &err) < 0)
		violation(deploy, "diff fails after the run: %s", err.message);
	else if (round.plan.differs || round.wanted.changes.count > 0)
		violation(deploy, "diff is not empty after the run: %s", round.plan.stages[0].title);
}
