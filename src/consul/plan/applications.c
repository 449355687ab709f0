#include "consul/plan/applications.h"

#include "consul/model/settings/data_volume.h"
#include "consul/plan/datacenters.h"
#include "consul/plan/planner.h"
#include "util/clock.h"
#include "util/format.h"

enum { LOCKS_SHOWN_MAX = 50 };

enum agent_fate goal_fate_of(const struct goal *goal, const struct cluster_state *state, const struct server *server)
{
	const struct data_volume home = data_volume_of(state, server);

	if (goal->kind == GOAL_SCALE && cluster_state_wants_ordinal(state, server->ordinal) &&
	    !cluster_state_would_want(state, server->ordinal, goal->replicas))
		return AGENT_REMOVED;
	if (goal->kind != GOAL_ROLLOUT || server->other || !goal_replaces(goal, state, server))
		return AGENT_STAYS;
	return goal->old_claims || !data_volume_outlives_pod(&home) ? AGENT_ERASED : AGENT_RESTARTS;
}

/*
 * Returns true if the server's registrations will exist again after the change. They are lost if the server is removed,
 * or if its data is erased and its registration files cannot be copied. A registration without a file in the data
 * directory needs no copy, because it comes from the agent's configuration.
 */
static bool returns(const struct server *server, enum agent_fate fate)
{
	return fate != AGENT_REMOVED && !(fate == AGENT_ERASED && err_is_set(&server->registrations.copy_err));
}

/* ----------------------------------------------------------------------------------------------- notes */

/* Adds a phrase such as "the services a and b" to parts, unless names is empty. */
static void add_part(struct strv *parts, const char *noun, const struct strv *names)
{
	_cleanup_free_ char *list = list_names(names);

	if (names->count > 0)
		strv_addf(parts, "the %s%s %s", noun, PLURAL(names->count), list);
}

static void note_services(const struct server *server, enum agent_fate fate, struct strv *notes)
{
	const struct registrations *own = &server->registrations;
	_cleanup_strv_ struct strv parts = STRV_INIT;
	_cleanup_free_ char *what = NULL;

	if (!registrations_exist(own))
		return;
	add_part(&parts, "service", &own->services);
	add_part(&parts, "check", &own->checks);
	what = strv_join(&parts, ", ", ", and ");
	if (fate == AGENT_REMOVED)
		strv_addf(notes,
		          "%s has %s; these registrations will be lost until you register them with another agent",
		          server->name, what);
	else if (!returns(server, fate))
		strv_addf(
		    notes,
		    "%s has %s: these registrations cannot be copied, so they are lost until registered again (%s)",
		    server->name, what, own->copy_err.message);
	else if (fate == AGENT_ERASED && own->can_copy)
		strv_addf(notes,
		          "%s has %s: missing from service discovery until the plugin copies the registrations to the "
		          "server's new volume",
		          server->name, what);
	else
		strv_addf(notes, "%s has %s: %s until the server is back", server->name, what,
		          fate == AGENT_CRASHES ? "may be missing from lookups" : "missing from lookups");
}

char *applications_locks_text(const struct registrations *own)
{
	const struct strv *keys = &own->locked_keys;
	_cleanup_free_ char *list = list_first(keys, LOCKS_SHOWN_MAX, ", ", " and ");

	return keys->count > 0 ? xasprintf("the lock%s on %s", PLURAL(keys->count), list) : NULL;
}

void applications_note_sessions(const char *agent, const struct registrations *own, bool may_stay, struct strv *notes)
{
	const struct strv *sessions = &own->sessions;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL, *locks = applications_locks_text(own), *effect = NULL;

	if (sessions->count == 0)
		return;
	for (size_t i = 0; i < sessions->count; i++)
		if (i == 0 || !str_equal(sessions->items[i], sessions->items[i - 1]))
			strv_addf(&names, "\"%s\"", sessions->items[i]);
	list = list_names(&names);
	if (locks)
		effect = xasprintf(", with %s", locks);
	else
		effect = xstrdup(own->locks_gap ? ", with any locks"
		                                : "; the sessions on this agent currently hold no locks");
	strv_addf(notes, "%s has %zu session%s (%s): %s%s", agent, sessions->count, PLURAL(sessions->count), list,
	          may_stay ? "may be lost" : "lost", effect);
}

void applications_note_locks_gap(const struct registrations *own, struct strv *notes)
{
	_cleanup_free_ char *note = NULL;

	if (!own->locks_gap)
		return;
	note = xasprintf("not all keys were checked for locks: %s", own->locks_gap);
	strv_add_once(notes, note);
}

/*
 * Returns true if the server's sessions might survive. A server that stops without leaving might be back before gossip
 * detects the failure.
 */
static bool may_keep_sessions(const struct server *server, enum agent_fate fate)
{
	return fate == AGENT_CRASHES || (fate == AGENT_RESTARTS && server->view.self.leave_on_terminate != 1);
}

static void note_duplicates(const struct cluster_state *state, const enum agent_fate *fates, struct strv *notes)
{
	for (size_t i = 0; state->server_count > 1 && i < state->server_count; i++) {
		const struct server *server = &state->servers[i];

		if (fates[i] == AGENT_STAYS || !returns(server, fates[i]) || server->registrations.services.count == 0)
			continue;
		strv_add(notes,
		         "if an application registers its service again through a different server, the catalog lists "
		         "the instance twice; to remove the duplicate, deregister the instance on the original server");
		return;
	}
}

static void note_only_server(const struct cluster_state *state, const struct server *server, struct strv *notes)
{
	if (cluster_state_size(state) == 1 && agent_view_has_client(&server->view))
		strv_add(
		    notes,
		    "while the only server is down, applications that use client agents cannot reach a server and may "
		    "lose their locks; afterward, you may need to restart agents that the plugin cannot reconnect");
}

/* Adds one note for each distinct error that prevented reading a server's registrations. */
static void note_unchecked(const struct cluster_state *state, const enum agent_fate *fates, struct strv *notes)
{
	_cleanup_strv_ struct strv reasons = STRV_INIT;

	for (size_t i = 0; i < state->server_count; i++)
		if (fates[i] != AGENT_STAYS && err_is_set(&state->servers[i].registrations.err))
			strv_add_once(&reasons, state->servers[i].registrations.err.message);
	for (size_t k = 0; k < reasons.count; k++) {
		_cleanup_strv_ struct strv names = STRV_INIT;
		_cleanup_free_ char *list = NULL;

		for (size_t i = 0; i < state->server_count; i++)
			if (fates[i] != AGENT_STAYS &&
			    str_equal(state->servers[i].registrations.err.message, reasons.items[k]))
				strv_add(&names, state->servers[i].name);
		list = list_names(&names);
		strv_addf(notes, "could not check which services and sessions depend on %s: %s", list,
		          reasons.items[k]);
	}
}

void applications_notes(const struct cluster_state *state, const enum agent_fate *fates, struct strv *notes,
                        struct strv *advice)
{
	const size_t before = notes->count;
	_cleanup_promises_ struct promises risks = { 0 };

	for (size_t i = 0; i < state->server_count; i++) {
		if (fates[i] == AGENT_STAYS)
			continue;
		note_services(&state->servers[i], fates[i], notes);
		applications_note_sessions(state->servers[i].name, &state->servers[i].registrations,
		                           may_keep_sessions(&state->servers[i], fates[i]), notes);
	}
	note_duplicates(state, fates, advice);
	if (notes->count > before)
		strv_add(advice, "applications can avoid this by using a client agent: kubectl consul explain agents");
	if (state->server_count > 0 && fates[0] != AGENT_STAYS)
		note_only_server(state, &state->servers[0], notes);
	note_unchecked(state, fates, notes);
	for (size_t i = 0; i < state->server_count; i++)
		if (fates[i] != AGENT_STAYS)
			applications_note_locks_gap(&state->servers[i].registrations, notes);
	datacenters_plan_stops(state, fates, notes, &risks);
}

/* Returns a new array with one entry for each server. */
static enum agent_fate *fates_of(const struct cluster_state *state, const struct goal *goal)
{
	enum agent_fate *fates = xcalloc(state->server_count + 1, sizeof(*fates));

	for (size_t i = 0; i < state->server_count; i++)
		fates[i] = goal_fate_of(goal, state, &state->servers[i]);
	return fates;
}

void applications_goal_notes(const struct cluster_state *state, const struct goal *goal, struct strv *notes,
                             struct strv *advice)
{
	_cleanup_free_ enum agent_fate *fates = fates_of(state, goal);

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		_cleanup_free_ char *age = clock_format_age(state->taken_at - server->registrations.copied_at);

		if (server->registrations.copy_waits)
			strv_addf(notes,
			          "the services and checks of %s have not been restored yet; a command saved a copy of "
			          "them %s ago, but did not finish",
			          server->name, age);
	}
	applications_notes(state, fates, notes, advice);
}

/* Sessions and services change constantly, so a risk names only their agent. */
void applications_agent_risks(const char *agent, const struct registrations *own, bool is_lost, struct promises *risks)
{
	_cleanup_free_ char *services = xasprintf("services of %s", agent);
	_cleanup_free_ char *sessions = xasprintf("sessions of %s", agent);

	if (registrations_exist(own))
		promises_add(risks, RISK_INTERRUPTS, services, "the services of %s are interrupted", agent);
	if (registrations_exist(own) && is_lost)
		promises_add(risks, RISK_DELETES, services, "the services of %s are lost", agent);
	if (own->sessions.count > 0)
		promises_add(risks, RISK_INTERRUPTS, sessions, "the sessions of %s can end, with their locks", agent);
	if (err_is_set(&own->err))
		promises_add(risks, RISK_UNCHECKED, services,
		             "cannot check which services and sessions depend on %s: %s", agent, own->err.message);
}

static void add_server_risks(const struct server *server, enum agent_fate fate, struct promises *risks)
{
	if (fate != AGENT_STAYS)
		applications_agent_risks(server->name, &server->registrations, !returns(server, fate), risks);
}

void applications_risks(const struct cluster_state *state, const enum agent_fate *fates, struct promises *risks)
{
	_cleanup_strv_ struct strv notes = STRV_INIT;

	for (size_t i = 0; i < state->server_count; i++)
		add_server_risks(&state->servers[i], fates[i], risks);
	datacenters_plan_stops(state, fates, &notes, risks);
}

void applications_goal_risks(const struct cluster_state *state, const struct goal *goal, struct promises *risks)
{
	_cleanup_free_ enum agent_fate *fates = fates_of(state, goal);

	applications_risks(state, fates, risks);
}

void applications_list(const struct cluster_state *state, const struct goal *goal, struct strv *services)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const enum agent_fate fate = goal ? goal_fate_of(goal, state, server) : AGENT_RESTARTS;
		const struct strv *names = &server->registrations.services;

		for (size_t i = 0; fate != AGENT_STAYS && returns(server, fate) && i < names->count; i++)
			strv_addf(services, "%s on %s", names->items[i], server->name);
	}
}

/* ----------------------------------------------------------------------------------------------- steps */

const struct server *applications_erased_by(const struct cluster_state *state, const struct goal *goal,
                                            const struct step *step)
{
	const struct server *server = step->subject ? cluster_state_server_by_name(state, step->subject) : NULL;

	if (!server || (step->kind != STEP_LEAVE && step->kind != STEP_DELETE_CLAIM && step->kind != STEP_RESTART))
		return NULL;
	return goal_fate_of(goal, state, server) == AGENT_ERASED ? server : NULL;
}

/*
 * The server whose registrations are restored does not have to be a voter yet, but it must know a leader. The restore
 * sends a reload request to the agent, and without a leader the agent cannot resolve that request's ACL token.
 */
bool plan_registers_again(struct planner *planner)
{
	const struct quorum *quorum = &planner->assessment.quorum;

	if (!planner->assessment.leader || quorum->live_voters < quorum->quorum)
		return false;
	ARRAY_FOR_EACH (server, planner->state->servers, planner->state->server_count) {
		struct step *step;

		if (!server->registrations.copy_waits || !server_is_running(server) ||
		    !server->view.self.leader_address)
			continue;
		step = plan_step(planner, STEP_REGISTER, server->name, "the services and checks of %s are restored",
		                 server->name);
		step->object = xstrdup(server->name);
		step->through = xstrdup(server->name);
		return true;
	}
	return false;
}
