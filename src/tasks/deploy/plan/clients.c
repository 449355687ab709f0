/* This file determines how the changes of TLS and ACLs affect the clients. */
#include "tasks/deploy/read/last_run.h"
#include "consul/model/inventory/client_steps.h"
#include "planner.h"

/* Returns only the requirements that are new after the change. */
static struct client_requirements new_requirements(const struct deploy_step *from, const struct deploy_step *to)
{
	struct client_requirements required = { .has_acls = to->acls && !from->acls,
		                                .denies = to->acls == MANIFEST_ACLS_DENY && from->acls != to->acls };

	if (to->tls != from->tls && !manifest_tls_is_changing(to->tls))
		required.tls = tristate_of(to->tls == MANIFEST_TLS_ON);
	return required;
}

static void describe_requirements(const struct client_requirements *required, struct deploy_stage *stage)
{
	if (required->tls == TRISTATE_YES)
		strv_add(&stage->losses,
		         "plain HTTP is refused: clients need HTTPS on port 8501 and the CA certificate");
	if (required->tls == TRISTATE_NO)
		strv_add(&stage->losses, "HTTPS is refused: clients need plain HTTP on port 8500");
	if (required->denies) {
		strv_add(&stage->losses,
		         "requests without a token are refused, and so are requests that their token does not allow");
		strv_add(&stage->notes, "to allow all requests again, use --acl-default-policy allow");
	}
}

static bool is_updated_by_deploy(const struct stage_planner *planner, const struct client_mode *client)
{
	const enum schedule_action action = planner->wanted->schedule_action;

	return client->kind == CLIENT_SCHEDULE && (action == SCHEDULE_UPDATE || action == SCHEDULE_OF_FILE);
}

static void name_clients(const struct stage_planner *planner, const struct client_modes *clients,
                         const struct client_requirements *required, struct deploy_stage *stage)
{
	/* No client can get a token before ACLs are enabled, so a pause before that stage would not help. */
	const struct client_requirements in_advance = { .tls = required->tls, .denies = required->denies };
	_cleanup_strv_ struct strv doubtful = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	ARRAY_FOR_EACH (client, clients->items, clients->count) {
		const char *fault = client_mode_fault(client, required);

		if (is_updated_by_deploy(planner, client))
			continue;
		if (fault)
			strv_addf(&stage->losses, "%s%s %s, and is cut off until you update it",
			          client->kind == CLIENT_AGENTS ? "the client agents' " : "", client->name, fault);
		else if (!client_mode_meets(client, required))
			strv_add(&doubtful, client->name);
		stage->cuts_off_clients |= client_mode_fault(client, &in_advance) != NULL;
	}
	list = strv_join(&doubtful, ", ", " and ");
	stage->may_cut_off_clients = doubtful.count > 0;
	if (stage->may_cut_off_clients)
		strv_addf(&stage->losses,
		          "these clients may be cut off, because the settings that they run with are unknown: %s",
		          list);
}

/*
 * A pause for TLS alone has not told the user to give tokens to the clients. A rollback that pauses before its first
 * change has not recorded its goal, but the next rollback has the same one.
 */
static bool has_paused_for(const struct stage_planner *planner, const struct client_requirements *required)
{
	const struct unfinished_change change = unfinished_deploy_of(planner->existing->set);
	const bool repeats_rollback = change.goal.is_rollback && planner->request->rollback;

	if (planner->existing->state != DEPLOY_LIVE || change.phase != UNFINISHED_PAUSED)
		return false;
	if (!required->denies)
		return true;
	return change.goal.denies || repeats_rollback;
}

static bool pauses_before(const struct stage_planner *planner, const struct deploy_stage *stage,
                          const struct client_requirements *required)
{
	const enum deploy_pause pause = planner->request->pause;
	const bool has_servers =
	    deploy_has_servers(planner->existing) || deploy_starts_unchanged(planner->request, planner->existing);

	if (has_paused_for(planner, required) && stage == deploy_find_stage(planner->plan, STAGE_OBJECTS))
		return pause == PAUSE_ASKED && stage->cuts_off_clients;
	/* The user may know of clients that the plugin cannot find. */
	if (pause == PAUSE_ASKED && has_servers && (required->tls != TRISTATE_UNSET || required->denies))
		return true;
	return pause != PAUSE_NEVER && (stage->cuts_off_clients || stage->may_cut_off_clients);
}

/* The earlier stages record the pause, so that it also stops the run that completes them after an interruption. */
static void announce_pause(const struct stage_planner *planner, struct deploy_stage *pausing)
{
	strv_add(&pausing->notes, "the run pauses before this stage, so that you can update the clients");
	for (struct deploy_stage *stage = planner->plan->stages; stage < pausing; stage++) {
		if (stage->kind != STAGE_OBJECTS)
			continue;
		last_run_plan_pause(apply_list_find(&stage->objects.applied, "StatefulSet", NULL)->json);
		stage_writes_record(planner, stage);
	}
}

/* A pause that only an interrupted run has requested is no promise to this user. */
static bool is_pause_wanted(enum deploy_pause choice, const struct deploy_stage *stage)
{
	if (choice == PAUSE_ONCE)
		return stage->cuts_off_clients || stage->may_cut_off_clients;
	return choice == PAUSE_ASKED;
}

/* After its pause, a run that was told neither to pause nor not to pause still protects the outdated clients. */
static void list_promises(const struct stage_planner *planner, const struct client_modes *clients,
                          const struct client_requirements *required, const struct deploy_stage *stage)
{
	const struct client_requirements in_advance = { .tls = required->tls, .denies = required->denies };
	const bool is_undecided = planner->request->pause == PAUSE_ONCE;
	struct promises *promises = &planner->plan->promises;

	if (stage->pauses) {
		if (is_pause_wanted(planner->wanted->own_pause, stage))
			promises_add(promises, PROMISE_PAUSES, NULL, "the run pauses for the clients");
		promises->pauses_unasked |= is_undecided;
		return;
	}
	ARRAY_FOR_EACH (client, clients->items, clients->count)
		if (is_undecided && !is_updated_by_deploy(planner, client) && client_mode_fault(client, &in_advance))
			promises_add(promises, RISK_CUTS_OFF, client->name, "%s is cut off", client->name);
}

static void list_steps(struct stage_planner *planner, const struct client_modes *clients,
                       struct client_requirements required)
{
	_cleanup_free_ struct client_mode *manual = NULL;
	size_t count = 0;

	ARRAY_FOR_EACH (client, clients->items, clients->count)
		if (!is_updated_by_deploy(planner, client))
			*ARRAY_PUSH(manual, count) = *client;
	required.has_acls = planner->step.acls != MANIFEST_ACLS_OFF;
	client_steps_lines(&(struct client_modes){ manual, count }, &required, planner->step.tls != MANIFEST_TLS_OFF,
	                   deploy_target(planner->request), &planner->plan->client_steps);
}

int plan_clients(struct stage_planner *planner, const struct client_modes *clients, struct err *err)
{
	const struct inventory *inventory = &planner->observed->servers.inventory;
	const cJSON *config = planner->existing->config;
	struct deploy_plan *plan = planner->plan;
	struct deploy_step from = { .tls = manifest_tls_of(config), .acls = manifest_acls_of(config) };
	const struct client_requirements all = new_requirements(&from, &planner->step);

	if (!planner->existing->set || (all.tls == TRISTATE_UNSET && !all.has_acls && !all.denies))
		return 0;
	if (planner->request->pause == PAUSE_ONCE && (all.tls != TRISTATE_UNSET || all.denies) &&
	    gaps_refuse_failed(&inventory->gaps, "which clients would be cut off", err) < 0)
		return err_add_hint(err, "to decide without the list of clients", "add --pause or --pause=false");
	ARRAY_FOR_EACH (stage, plan->stages, plan->count) {
		const struct client_requirements required = new_requirements(&from, &stage->step);

		describe_requirements(&required, stage);
		name_clients(planner, clients, &required, stage);
		/* The namespaces that the user may not read can contain clients. */
		if (required.tls != TRISTATE_UNSET || required.denies)
			stage->may_cut_off_clients |= gaps_have_denial(&inventory->gaps);
		stage->pauses = pauses_before(planner, stage, &required);
		if (stage->pauses)
			announce_pause(planner, stage);
		list_promises(planner, clients, &required, stage);
		from = stage->step;
	}
	plan->knows_clients = inventory->has_holders;
	if (!plan->knows_clients)
		strv_add(&plan->risks,
		         "not checked: which clients are cut off, because the StatefulSet does not exist");
	gaps_describe(&inventory->gaps, &plan->risks);
	list_steps(planner, clients, all);
	return 0;
}
