/* See year.h: `deploy`, `upgrade --rollback` and `uninstall`, as a script runs them. */
#include "year.h"
#include "year_backups.h"

enum { TRIES_MAX = 20, MINOR_FIRST = 14, MINOR_MAX = 20 };

static struct deploy_values to_deploy_values(const struct year_values *values)
{
	static const enum manifest_acls acls[] = { MANIFEST_ACLS_OFF, MANIFEST_ACLS_ALLOW, MANIFEST_ACLS_DENY };

	return (struct deploy_values){ .replicas = values->of[FIELD_REPLICAS],
		                       .minor = values->of[FIELD_MINOR],
		                       .tls = values->of[FIELD_TLS] != MANIFEST_TLS_OFF,
		                       .metrics = values->of[FIELD_METRICS],
		                       .acls = acls[values->of[FIELD_ACLS]],
		                       .volume = { .size = 1, .class = values->of[FIELD_CLASS] },
		                       .priority = values->of[FIELD_PRIORITY] };
}

/* Tells the rules of a single deploy what this run is for. */
static void set_goal(struct year *year)
{
	struct year_values goal;

	for (enum year_field field = 0; field < FIELDS; field++)
		goal.of[field] = year_goal(year, field);
	year->deploy.old = to_deploy_values(&year->values);
	year->deploy.new = to_deploy_values(&goal);
}

static struct deploy_request make_request(const struct year *year, struct request_memory *memory)
{
	const int *named = year->request.values.of;
	struct deploy_request request = deploy_request_for(&year->deploy.new, memory);
	const struct cluster_settings all = request.given;

	request.given = (struct cluster_settings){
		.replicas = named[FIELD_REPLICAS] == OMITTED ? 0 : all.replicas,
		.image = named[FIELD_MINOR] == OMITTED ? NULL : all.image,
		.storage_size = named[FIELD_CLASS] == OMITTED ? NULL : all.storage_size,
		.storage_class = named[FIELD_CLASS] == OMITTED ? NULL : all.storage_class,
		.tls = named[FIELD_TLS] == OMITTED ? TRISTATE_UNSET : all.tls,
		.acls = named[FIELD_ACLS] == OMITTED ? TRISTATE_UNSET : all.acls,
		.acl_policy = named[FIELD_ACLS] == OMITTED ? ACL_POLICY_UNSET : all.acl_policy,
		.metrics = named[FIELD_METRICS] == OMITTED ? TRISTATE_UNSET : all.metrics,
	};
	if (named[FIELD_PRIORITY] == OMITTED)
		request.values = NULL;
	request.rollback = year->request.command == YEAR_ROLLBACK;
	request.pause = year->request.pause ? PAUSE_ASKED : PAUSE_NEVER;
	request.reset_acls = year->request.resets_acls;
	return request;
}

/* ------------------------------------------------------------------------------------------ the effects */

static void show(void *context, const struct deploy_event *event)
{
	struct year *year = context;

	deploy_sim_show(context, event);
	if (event->kind == DEPLOY_EVENT_PLAN && year->request.command == YEAR_ROLLBACK &&
	    !year->deploy.has_applied_set) {
		const cJSON *set = apply_list_find(&event->round->wanted.objects.applied, "StatefulSet", NULL)->json;
		const struct year_values goal = year_values_of(year, json_at(set, "spec.template"));

		year_rules_rollback(year, &goal);
		set_goal(year);
	}
}

/* A run that a command line has started is resumed with the same line. */
static char *arguments_of(void *context, const char *const *omitted, const char *added)
{
	const struct year *year = context;

	(void)omitted, (void)added;
	return xstrdup(year->last.line ? year->last.line : "deploy");
}

/* The Lease is free and takes no time, so the plan stays current. story_deploy.c tests the second plan. */
static int lock(const struct deploy_run *run, struct consul_cluster *cluster, bool *ret_is_new, struct err *err)
{
	struct year *year = run->world;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (year->deploy.trail.stage)
		return deploy_sim_effects.lock(run, cluster, ret_is_new, err);
	*ret_is_new = false;
	if (year->deploy.trail.is_locked)
		return 0;
	year->deploy.trail.is_locked = true;
	sim_journal_lock(&year->journal);
	/* The second plan would observe the servers again, and so update the journal. */
	if (!year->model->set.is_deleted && year->story->rules.seen.any)
		return year->story->world.observe(&year->story->sim, &state, err);
	return 0;
}

/* No other run can know a new cluster, so its creation counts as holding the Lease. */
static void open_journal(const struct deploy_run *run)
{
	struct year *year = run->world;

	if (!year->deploy.trail.is_locked)
		sim_journal_lock(&year->journal);
	year->deploy.trail.is_locked = true;
}

static int apply(const struct deploy_run *run, struct apply_object *object, const struct apply_options *options,
                 struct err *err)
{
	const int status = deploy_sim_effects.apply(run, object, options, err);

	if (options->mode == APPLY_FOR_REAL && (status < 0 || apply_is_kind(object, "StatefulSet")))
		year_rules_changes(run->world);
	return status;
}

/* ------------------------------------------------------------------------------------------------ the runs */

/* Returns the newest version that has used a server's volume. A rollback may undo an upgrade that has reached none. */
static int data_minor(const struct year *year)
{
	int newest = year->model->awaits_bootstrap ? year->values.of[FIELD_MINOR] : MINOR_FIRST;

	ARRAY_FOR_EACH (server, year->model->servers, (size_t)year->model->set.replicas)
		if (server->claim.minor > newest)
			newest = server->claim.minor;
	return newest;
}

enum year_outcome year_deploy_once(struct year *year, const struct year_request *request)
{
	struct deploy_story *deploy = &year->deploy;
	const int *named = request->values.of;
	_cleanup_(request_memory_release) struct request_memory memory = { 0 };
	_cleanup_(deploy_round_release) struct deploy_round round = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_(deploy_sim_run_release) struct deploy_sim_run sim = { 0 };
	struct deploy_effects effects = deploy_sim_effects;
	bool has_paused;
	int status;

	trace(year->model, "GOAL %s%s%s: TLS %d, ACLs %d, version %d, metrics %d, priority %d, replicas %d, class %d",
	      request->command == YEAR_ROLLBACK ? "rollback" : "deploy", request->yes ? " --yes" : "",
	      request->pause ? " --pause" : "", named[FIELD_TLS], named[FIELD_ACLS], named[FIELD_MINOR],
	      named[FIELD_METRICS], named[FIELD_PRIORITY], named[FIELD_REPLICAS], named[FIELD_CLASS]);
	year_begin_run(year, request);
	set_goal(year);
	for (int i = 0; i < year->model->set.replicas; i++)
		year->request.deletes[i] = named[FIELD_CLASS] != OMITTED && deploy_claim_must_go(deploy, i);
	deploy->request = make_request(year, &memory);
	deploy->has_applied_set = false;
	deploy->data_minor = data_minor(year);
	effects.lock = lock;
	effects.open_journal = open_journal;
	effects.apply = apply;
	deploy_begin_run(deploy, &deploy->request, &sim);
	sim.run.effects = &effects;
	sim.run.user.approval.is_attended = false;
	sim.run.user.approval.yes = year->request.yes;
	sim.run.user.show = show;
	sim.run.user.arguments = arguments_of;
	status = deploy_execute(&sim.run, &round, &err);
	/* A run that is killed just after it has marked its pause has also paused. */
	has_paused = deploy->trail.has_marked_pause;
	if (has_paused) {
		trace(year->model, "the run pauses");
		deploy_clients_follow(deploy, &round.plan.client_steps);
	}
	deploy_end_trail(deploy);
	return year_end_run(year, status, has_paused, &err);
}

static bool is_unusable(const struct year *year)
{
	const bool lacks_tokens = year->values.of[FIELD_ACLS] == YEAR_ACLS_DENY && !year->deploy.has_tokens;

	return year->model->set.is_deleted || (lacks_tokens && !year->model->traits.needs_tokens);
}

/* The operator sometimes repeats an unfinished run at once, and always if it has left the cluster unusable. */
static enum year_outcome run(struct year *year, const struct year_request *request)
{
	enum year_outcome outcome = year_deploy_once(year, request);

	if ((outcome == YEAR_INTERRUPTED || outcome == YEAR_PAUSED) && year_chance(year, 250))
		outcome = year_deploy_once(year, request);
	for (int i = 0; i < TRIES_MAX && is_unusable(year); i++)
		outcome = year_deploy_once(year, request);
	if (is_unusable(year))
		rules_violation(year->model->rules, "9 liveness", "deploy leaves no StatefulSet, or no tokens");
	return outcome;
}

/* -------------------------------------------------------------------------------------------- the requests */

static void forget_changes(struct year *year)
{
	const struct year_values values = year_present_values(year);

	for (enum year_field field = 0; field < FIELDS; field++)
		year->changes[field] = (struct year_change){ .interrupted = OMITTED,
			                                     .paused = OMITTED,
			                                     .suspended = OMITTED,
			                                     .earlier = (uint64_t)1 << values.of[field] };
	year->is_unfinished = false;
}

void year_deploy_with(struct year *year, bool has_tls, enum year_acls acls)
{
	struct year_values values = { { [FIELD_MINOR] = MINOR_FIRST, [FIELD_PRIORITY] = 1 } };

	values.of[FIELD_REPLICAS] = year->model->set.replicas;
	values.of[FIELD_TLS] = has_tls ? MANIFEST_TLS_ON : MANIFEST_TLS_OFF;
	values.of[FIELD_ACLS] = (int)acls;
	year->deploy.old = to_deploy_values(&values);
	year->file_priority = values.of[FIELD_PRIORITY];
	deploy_create_cluster(&year->deploy);
	if (year_chance(year, 500))
		deploy_clients_choose(&year->deploy);
	forget_changes(year);
}

void year_deploy_first(struct year *year)
{
	const bool has_tls = year_chance(year, 250);

	year_deploy_with(year, has_tls, (enum year_acls)year_int(year, YEAR_ACLS_OFF, YEAR_ACLS_DENY));
}

static void add_change(struct year *year, struct year_request *request)
{
	const struct year_values present = year_present_values(year);
	const int kind = year_int(year, 0, 99);
	int *named = request->values.of;

	if (kind < 40)
		named[FIELD_PRIORITY] = year_int(year, 1, 4);
	else if (kind < 55)
		named[FIELD_METRICS] = !present.of[FIELD_METRICS];
	else if (kind < 65 && present.of[FIELD_MINOR] < MINOR_MAX)
		named[FIELD_MINOR] = present.of[FIELD_MINOR] + 2;
	else if (kind < 75)
		named[FIELD_CLASS] = !present.of[FIELD_CLASS];
	else
		named[FIELD_REPLICAS] = present.of[FIELD_REPLICAS] == 3 ? 5 : 3;
}

void year_deploy_change(struct year *year)
{
	struct year_request request = year_request(YEAR_DEPLOY);

	request.yes = year_chance(year, 700);
	do {
		add_change(year, &request);
	} while (year_chance(year, 200));
	run(year, &request);
}

void year_deploy_security(struct year *year)
{
	const struct year_values present = year_present_values(year);
	struct year_request request = year_request(YEAR_DEPLOY);
	const int kind = year_int(year, 0, 9);
	int *named = request.values.of;

	request.yes = year_chance(year, 500);
	request.pause = year_chance(year, 650);
	if (kind < 4)
		named[FIELD_TLS] = year_int(year, MANIFEST_TLS_OFF, MANIFEST_TLS_ON - 1) < present.of[FIELD_TLS]
		                       ? MANIFEST_TLS_OFF
		                       : MANIFEST_TLS_ON;
	if (kind > 2)
		named[FIELD_ACLS] = present.of[FIELD_ACLS] == YEAR_ACLS_DENY || year_chance(year, 150) ? YEAR_ACLS_ALLOW
		                                                                                       : YEAR_ACLS_DENY;
	if (year_chance(year, 150))
		add_change(year, &request);
	run(year, &request);
}

void year_deploy_monthly(struct year *year)
{
	struct year_request request = year_request(YEAR_DEPLOY);

	request.yes = year_chance(year, 500);
	run(year, &request);
}

void year_roll_back(struct year *year)
{
	struct year_request request = year_request(YEAR_ROLLBACK), mistake = year_request(YEAR_DEPLOY);

	if (year_chance(year, 300)) {
		mistake.values.of[FIELD_REPLICAS] = 6;
		run(year, &mistake);
	} else {
		request.yes = year_chance(year, 600);
		request.pause = year_chance(year, 250);
	}
	year->story->totals->rollbacks++;
	run(year, &request);
}

void year_uninstall(struct year *year, bool deletes_data)
{
	struct year_request request = year_request(YEAR_UNINSTALL);

	ARRAY_FOR_EACH (deletes, request.deletes, ORDINALS)
		*deletes = deletes_data;
	year_begin_run(year, &request);
	deploy_uninstall_servers(&year->deploy, deletes_data);
	if (deletes_data) {
		trace(year->model, "the data is deleted on request");
		raft_start_over(year->model);
		year_access_uninstall(year->access);
		year->backups->writes = 0;
		year->is_lost = false;
		deploy_set_tokens(&year->deploy, false);
		keys_release(&year->keys);
		year_keys_begin(year, false, !year->may_fail);
		memset(year->deploy.clients, 0, sizeof(year->deploy.clients));
		forget_changes(year);
	}
	year_end_run(year, 0, false, &(struct err)ERR_INIT);
	year_lose_journal(year);
}

void year_reinstall(struct year *year)
{
	struct year_request request = year_request(YEAR_DEPLOY);
	const bool deletes_data = year_chance(year, 400);
	int *named = request.values.of;

	if (!year_is_settled(year))
		return;
	request.yes = true;
	year_uninstall(year, deletes_data);
	if (deletes_data) {
		request.values = year_present_values(year);
		named[FIELD_TLS] = named[FIELD_TLS] == MANIFEST_TLS_ON ? MANIFEST_TLS_ON : MANIFEST_TLS_OFF;
		named[FIELD_PRIORITY] = year->file_priority;
		named[FIELD_HOSTNAME] = false;
		named[FIELD_REPLICAS] = 3;
	} else if (year_chance(year, 400)) {
		named[FIELD_REPLICAS] = 5;
	}
	/* If an unfinished run has left the Secret for ACLs, deploy asks for this option. */
	if (year->values.of[FIELD_ACLS] == YEAR_ACLS_OFF)
		named[FIELD_ACLS] = YEAR_ACLS_OFF;
	if (year->story->rules.violations == 0)
		run(year, &request);
}
