/* This file decodes and encodes the unfinished changes. unfinished_rules.c decides what may run beside them. */
#include "consul/model/unfinished.h"

#include <stdio.h>

#include "consul/model/access.h"
#include "consul/model/cluster_state.h"
#include "consul/model/errors/permission_error.h"
#include "consul/model/labels.h"
#include "consul/model/modes.h"
#include "consul/model/tls/encryption.h"

/* A voter that has run for this long has failed its readiness probe several times. */
#define UNREADY_S ((int64_t)30)
/* A leader needs this long after its start to be elected and to promote the others, which may have run for longer. */
#define LEADER_START_S ((int64_t)60)

static const char *annotation_of(const cJSON *set, const char *key)
{
	return cJSON_GetStringValue(json_get(json_at(set, "metadata.annotations"), key));
}

/* ------------------------------------------------------------------------------------------------- deploy */

static cJSON *server_config_of(const cJSON *set)
{
	return cJSON_Parse(json_string_at(set, "spec.template.metadata.annotations|" MANIFEST_ANNOTATION_SERVER));
}

static void decode_modes(const cJSON *set, const cJSON *run, bool is_paused, struct unfinished_change *change)
{
	_cleanup_json_ cJSON *config = server_config_of(set);
	const enum manifest_tls live = manifest_tls_of(config);
	const char *wanted = annotation_of(set, MANIFEST_ANNOTATION_TLS);
	const bool changes_tls = manifest_tls_named(wanted, live) != live;
	const bool is_rolling = str_equal(json_string_at(set, "spec.updateStrategy.type"), "OnDelete");
	struct unfinished_goal *goal = &change->goal;

	goal->ends_without_tls = change->has_applied && str_equal(wanted, manifest_tls_name(MANIFEST_TLS_OFF));
	goal->disables_tls = changes_tls && goal->ends_without_tls;
	goal->enables_tls = changes_tls && !goal->disables_tls;
	goal->denies = str_equal(json_string_at(run, "aclDefaultPolicy"), "deny") &&
	               manifest_acls_of(config) != MANIFEST_ACLS_DENY;
	/* A run that only sets the policy pauses before its first change, and so has not recorded its goal. */
	goal->denies |= is_paused && !changes_tls && manifest_acls_of(config) == MANIFEST_ACLS_ALLOW;
	change->lacks_https = goal->enables_tls && live == MANIFEST_TLS_ACCEPTED && is_rolling;
}

/*
 * A rollback that pauses before its first change has not recorded its goal. The StatefulSet then still has the opposite
 * goal, of the run that is undone, and clients would be set up for the wrong mode.
 */
static void reverse_tls(const cJSON *set, struct unfinished_goal *goal)
{
	_cleanup_json_ cJSON *config = server_config_of(set);

	if (goal->enables_tls == goal->disables_tls || !manifest_tls_is_changing(manifest_tls_of(config)))
		return;
	goal->disables_tls = goal->ends_without_tls = goal->enables_tls;
	goal->enables_tls = !goal->disables_tls;
}

struct unfinished_change unfinished_deploy_of(const cJSON *set)
{
	const char *paused = annotation_of(set, MANIFEST_ANNOTATION_PAUSED);
	const char *mark = annotation_of(set, MANIFEST_ANNOTATION_UNFINISHED);
	const char *revision = annotation_of(set, MANIFEST_ANNOTATION_BACK);
	struct unfinished_change change = { .kind = UNFINISHED_DEPLOY, .has_applied = mark != NULL };
	struct unfinished_goal *goal = &change.goal;
	_cleanup_json_ cJSON *run = NULL;
	bool affects_clients;

	if (!paused && !mark && !revision)
		return change;
	run = cJSON_Parse(mark);
	decode_modes(set, run, paused != NULL, &change);
	snprintf(goal->revision, sizeof(goal->revision), "%s", revision ? revision : "");
	goal->is_rollback = paused ? str_equal(paused, MANIFEST_PAUSED_ROLLBACK) : json_bool_at(run, "rollback", false);
	change.has_later_run = str_equal(paused, MANIFEST_PAUSED_EARLIER);
	if (goal->is_rollback && run && !json_bool_at(run, "rollback", false))
		reverse_tls(set, goal);

	/* Another tool can complete the change, and leave the mark of its pause behind. */
	affects_clients = goal->enables_tls || goal->disables_tls || goal->denies;
	change.wants_pause = tristate_of(affects_clients && (paused || json_bool_at(run, "pauses", false)));
	if (paused && affects_clients)
		change.phase = UNFINISHED_PAUSED;
	else if (mark || revision)
		change.phase = UNFINISHED_STARTED;
	return change;
}

/* ---------------------------------------------------------------------------------------------- rotations */

/* Earlier releases wrote MANIFEST_ROTATION_STARTED for a CA too. Only the Secrets distinguish the two cases. */
static struct unfinished_change decode_rotation(const char *mark)
{
	struct unfinished_change change = { .kind = UNFINISHED_CA, .phase = UNFINISHED_STARTED };
	_cleanup_json_ cJSON *intent = cJSON_Parse(mark);
	const char *replaced = json_string_at(intent, "replaces");

	if (str_equal(mark, MANIFEST_ROTATION_PAUSED)) {
		change.phase = UNFINISHED_PAUSED;
		change.wants_pause = TRISTATE_YES;
	} else if (replaced) {
		change.wants_pause = tristate_of(json_bool_at(intent, "pause", true));
		change.goal.has_own_ca = json_bool_at(intent, "ownCA", false);
		snprintf(change.goal.replaced_ca, sizeof(change.goal.replaced_ca), "%s", replaced);
	} else if (!str_equal(mark, MANIFEST_ROTATION_CHART_CA)) {
		change.kind = UNFINISHED_CERTIFICATE;
	}
	return change;
}

/* A damaged mark has no ID, so the next run replaces all tokens again. */
static struct unfinished_change decode_token_rotation(const char *mark)
{
	struct unfinished_change change = { .kind = UNFINISHED_TOKEN_ROTATION };
	struct unfinished_goal *goal = &change.goal;
	_cleanup_json_ cJSON *intent = cJSON_Parse(mark);

	snprintf(goal->id, sizeof(goal->id), "%s", json_string_or(intent, "id", ""));
	snprintf(goal->only, sizeof(goal->only), "%s", json_string_or(intent, "only", ""));
	snprintf(goal->replaced_recovery, sizeof(goal->replaced_recovery), "%s",
	         json_string_or(intent, "recovery", ""));
	goal->has_gossip_key = json_bool_at(intent, "gossipKey", false);
	goal->paused_at = json_int_at(intent, "pausedAt", 0);
	change.phase = goal->paused_at > 0 ? UNFINISHED_PAUSED : UNFINISHED_STARTED;
	if (json_get(intent, "pause"))
		change.wants_pause = tristate_of(json_bool_at(intent, "pause", true));
	return change;
}

static char *encode_token_rotation(const struct unfinished_change *change)
{
	const struct unfinished_goal *goal = &change->goal;
	cJSON *intent = json_object("id", json_string(goal->id), "only", json_string(goal->only), "recovery",
	                            json_string(goal->replaced_recovery), NULL);

	if (goal->has_gossip_key)
		json_set(intent, "gossipKey", json_bool(true));
	if (change->wants_pause != TRISTATE_UNSET)
		json_set(intent, "pause", json_bool(change->wants_pause == TRISTATE_YES));
	if (change->phase == UNFINISHED_PAUSED)
		json_set(intent, "pausedAt", json_int(goal->paused_at));
	return json_text_take(intent);
}

char *unfinished_rotation_mark(const struct unfinished_change *change)
{
	if (change->kind == UNFINISHED_TOKEN_ROTATION)
		return encode_token_rotation(change);
	if (change->kind != UNFINISHED_CA)
		return xstrdup(MANIFEST_ROTATION_STARTED);
	if (change->phase == UNFINISHED_PAUSED)
		return xstrdup(MANIFEST_ROTATION_PAUSED);
	return json_text_take(json_object("replaces", json_string(change->goal.replaced_ca), "pause",
	                                  json_bool(change->wants_pause != TRISTATE_NO), "ownCA",
	                                  json_bool(change->goal.has_own_ca), NULL));
}

/* Without TLS, a rotation can neither continue nor affect a client. It counts again when TLS is enabled again. */
static bool was_deployed_without_tls(const cJSON *set)
{
	_cleanup_json_ cJSON *config =
	    cJSON_Parse(json_string_at(set, "spec.template.metadata.annotations|" MANIFEST_ANNOTATION_SERVER));

	return config && manifest_tls_of(config) == MANIFEST_TLS_OFF;
}

struct unfinished_changes unfinished_changes_of(const cJSON *set)
{
	const char *rotation = annotation_of(set, MANIFEST_ANNOTATION_ROTATES_CERTS);
	const char *tokens = annotation_of(set, MANIFEST_ANNOTATION_ROTATES_TOKENS);
	struct unfinished_changes changes = { 0 };

	for (enum unfinished_kind kind = 0; kind < UNFINISHED_KINDS; kind++)
		changes.of[kind].kind = kind;
	changes.of[UNFINISHED_DEPLOY] = unfinished_deploy_of(set);
	if (annotation_of(set, OWNER_ANNOTATION_HELD))
		changes.of[UNFINISHED_RESTART].phase = UNFINISHED_STARTED;
	if (rotation && !was_deployed_without_tls(set)) {
		const struct unfinished_change change = decode_rotation(rotation);

		changes.of[change.kind] = change;
	}
	if (annotation_of(set, MANIFEST_ANNOTATION_ROTATES_GOSSIP_KEY))
		changes.of[UNFINISHED_GOSSIP_KEY].phase = UNFINISHED_STARTED;
	if (tokens)
		changes.of[UNFINISHED_TOKEN_ROTATION] = decode_token_rotation(tokens);
	return changes;
}

/* ----------------------------------------------------------------------------------------------- restores */

void unfinished_observe_restore(struct cluster_state *state)
{
	const struct journal_run *run = journal_unfinished_restore(&state->runs, &state->lineage);
	struct unfinished_change *change = &state->unfinished.of[UNFINISHED_RESTORE];

	*change = (struct unfinished_change){ .kind = UNFINISHED_RESTORE };
	if (!run)
		return;
	change->phase = run->restore.is_uploaded ? UNFINISHED_UPLOADED : UNFINISHED_STARTED;
	if (run->restore.source)
		snprintf(change->goal.snapshot, sizeof(change->goal.snapshot), "%s", run->restore.source);
	if (run->restore.has_acl_option)
		change->goal.restores_acls = tristate_of(run->restore.restores_acls);
}

/* ------------------------------------------------------------------------------------------------- tokens */

/* The readiness probe of a follower needs its token. The leader is ready without it (consul/security/acl.h). */
static bool are_followers_stuck(const struct cluster_state *state, const struct server *leader)
{
	bool is_stuck = false;

	if (server_is_running(leader) && state->taken_at - leader->container->started_at < LEADER_START_S)
		return false;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct peer *peer = server_peer_in(&leader->view, server);

		if (server == leader || !server_is_running(server))
			continue;
		if (server->pod.ready)
			return false;
		is_stuck |= peer && peer->voter && state->taken_at - server->container->started_at >= UNREADY_S;
	}
	return is_stuck;
}

void unfinished_observe_tokens(struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	struct unfinished_change change = { .kind = UNFINISHED_TOKENS };

	if (leader && statefulset_is_ours(&state->set) && access_is_secured(&state->set)) {
		change.blocks_servers = are_followers_stuck(state, leader);
		change.lacks_management_token = permission_error_was_bypassed(&leader->view);
		if (change.blocks_servers || change.lacks_management_token)
			change.phase = UNFINISHED_STARTED;
	}
	state->unfinished.of[UNFINISHED_TOKENS] = change;
}
