/* See year.h and keys.h: the rotations of a year, and what the user does during them. */
#include "consul/model/labels.h"
#include "consul/model/owners/owner_advice.h"
#include "view.h"
#include "year.h"

#define keys_chance(year_, permille_) random_chance(&(year_)->keys.random, permille_)

enum { KILL_PERMILLE = 450, WRITES_MAX = 34 };

void year_keys_begin(struct year *year, bool is_chart, bool has_all_clients)
{
	keys_init(&year->keys, &year->deploy.api, is_chart);
	year->keys.has_faults = year->may_fail;
	ARRAY_FOR_EACH (client, year->keys.clients, KEY_CLIENTS)
		client->exists = has_all_clients || keys_chance(year, 600);
	year->keys.clients[KEY_CLIENT_AGENTS].exists |= year->keys.clients[KEY_CLIENT_OF_AGENT].exists;
	keys_notice_starts(&year->keys, false);
}

void year_keys_view(void *context, struct cluster_state *state)
{
	struct year *year = context;

	view_tokens(year->model, state);
	ARRAY_FOR_EACH (claim, state->claims, state->claim_count) {
		const int ordinal = view_claim_ordinal(claim->name);

		claim->has_old_key =
		    year->keys.servers[ordinal].marked_claim == year->model->servers[ordinal].claim.uid;
	}
}

/* This stands in for consul/observe/start/gossip_key.c. */
void year_keys_check_start(void *context, struct cluster_state *state)
{
	struct year *year = context;
	_cleanup_(keyring_release) struct keyring ring = KEYRING_INIT;
	_cleanup_free_ char *key = NULL;

	if (year->keys.gossip_keys.count < 2)
		return;
	keys_notice_starts(&year->keys, true);
	key = keys_stored_gossip_key(&year->keys);
	keys_read_keyring(&year->keys, &ring);
	if (!keyring_admits(&ring, key))
		start_blockers_add(&state->blockers, BLOCKER_EMPTY, BLOCKED_BY_GOSSIP_KEY,
		                   "the servers do not use the Secret's gossip key")
		    ->hint = xstrdup("kubectl consul rotate gossip-key -n sim");
}

/* ------------------------------------------------------------------------------------------------- a run */

static void follow_steps(struct year *year, const struct rotation_round *round)
{
	struct keys *keys = &year->keys;

	trace(year->model, "the user follows the steps");
	/* During a pause, the steps must not interrupt any client that works. */
	ARRAY_FOR_EACH (client, keys->clients, KEY_CLIENTS)
		client->is_named &= !round->is_paused;
	keys_follow_steps(keys, &round->plan.steps);
	keys_check_ready(keys);
}

enum year_outcome year_rotate(struct year *year, const struct rotation_request *request)
{
	struct keys *keys = &year->keys;
	_cleanup_(rotation_round_release) struct rotation_round round = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;
	struct totals *totals = year->story->totals;
	int status;

	keys_notice_starts(keys, false);
	keys->has_faults = year->may_fail && keys_chance(year, 500);
	keys->last_write = year->kill_after;
	if (year->may_fail && keys_chance(year, KILL_PERMILLE))
		keys->last_write = random_int(&keys->random, 1, request->authority ? WRITES_MAX : 8);
	status = keys_rotate(keys, request, &round, &err);
	trace(year->model, "the tool ends: %s", status == 0 ? "done" : err.message);
	year_note_end(year, &err, keys->is_killed);
	if (status < 0)
		return err.kind == ERR_REFUSED && keys->writes == 0 ? YEAR_REFUSED : YEAR_INTERRUPTED;
	totals->rotated_gossip_keys += !rotation_changes_tls(request);
	totals->rotated_certificates += rotation_changes_tls(request) && round.plan.course == RENEW_KEEPS_CA;
	totals->rotated_cas += round.plan.course != RENEW_KEEPS_CA && !round.is_paused;
	totals->paused_cas += round.is_paused;
	if (round.plan.course != RENEW_KEEPS_CA && (!year->may_fail || keys_chance(year, 700)))
		follow_steps(year, &round);
	return round.is_paused ? YEAR_PAUSED : YEAR_DONE;
}

void year_forget_intent(struct year *year)
{
	struct keys *keys = &year->keys;
	const char *mark = cJSON_GetStringValue(json_get(keys->marks, MANIFEST_ANNOTATION_ROTATES_CERTS));
	_cleanup_free_ char *next = keys_text(keys, keys->is_chart ? "consul-ca-key" : "consul-ca", "next.crt");

	if (!mark || mark[0] != '{')
		return;
	trace(year->model, "EVENT the record is as 11991bd8 would have left it");
	json_set(keys->marks, MANIFEST_ANNOTATION_ROTATES_CERTS, json_string(keys->is_chart ? "ca" : "true"));
	/* On servers of deploy, that release left no trace of a rotation of the CA before its first step. */
	keys->owes_pause &= next || keys->is_chart;
}

enum year_outcome year_upgrade_chart(struct year *year)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_free_ char *command = NULL;
	_cleanup_err_ struct err err = ERR_INIT;

	view_at_once(year->model, &state);
	keys_view(&year->keys, &state);
	command = owner_advice_command(&state, "server.logLevel=info");
	trace(year->model, "GOAL %s", command ? command : "no upgrade of the chart is advised");
	if (command)
		keys_upgrade_chart(&year->keys);
	else if (unfinished_check(&state.unfinished, &(struct change_request){ .kind = REQUESTED_CHART_UPGRADE },
	                          "upgrade the release", cluster_state_target(&state), &err) == 0)
		rules_violation(year->model->rules, "resume", "no upgrade is advised, although nothing is in its way");
	year_note_end(year, &err, false);
	return command ? YEAR_DONE : YEAR_REFUSED;
}

enum year_outcome year_restart_agents(struct year *year)
{
	keys_restart_client(&year->keys, KEY_CLIENT_AGENTS);
	keys_check_trust(&year->keys);
	year_note_end(year, &(struct err)ERR_INIT, false);
	return YEAR_DONE;
}

/* ---------------------------------------------------------------------------------------------- the events */

static void restart_a_client(struct year *year)
{
	struct keys *keys = &year->keys;
	const enum key_client_id id = (enum key_client_id)random_int(&keys->random, 0, KEY_CLIENTS - 1);

	keys_notice_starts(keys, false);
	if (keys->clients[id].loaded.bundle)
		keys_restart_client(keys, id);
	keys_check_trust(keys);
}

/* The user does not always run the command that would continue the unfinished rotation. */
static void react(struct year *year)
{
	static const char *const commands[] = {
		"rotate certs", "rotate ca", "rotate ca --pause", "rotate gossip-key", "rotate ca --pause=false",
		"renew"
	};
	struct keys *keys = &year->keys;

	if (keys_chance(year, 150))
		year_forget_intent(year);
	while (keys_chance(year, 400))
		restart_a_client(year);
	if (keys->is_chart && keys_chance(year, 300))
		year_upgrade_chart(year);
	if (keys_chance(year, 500))
		year_run_command(year, commands[random_int(&keys->random, 0, (int)ARRAY_SIZE(commands) - 1)]);
}

void year_rotate_sometimes(struct year *year, int events_left)
{
	static const char *const commands[] = { "rotate gossip-key", "rotate certs", "rotate ca" };
	struct keys *keys = &year->keys;

	if (keys->marks->child && keys_chance(year, 350))
		react(year);
	if (keys->marks->child && keys_chance(year, 150))
		year_resume_rotation(year);
	for (unsigned i = 0; i < ARRAY_SIZE(commands); i++) {
		const bool pauses = str_equal(commands[i], "rotate ca") && keys_chance(year, 600);

		if ((year->rotations >> i & 1) || (i > 0 && !keys_uses_tls(keys)) ||
		    random_int(&keys->random, 0, events_left / 2) > 0)
			continue;
		if (year_run_command(year, pauses ? "rotate ca --pause" : commands[i]) != YEAR_REFUSED)
			year->rotations |= 1u << i;
	}
}
