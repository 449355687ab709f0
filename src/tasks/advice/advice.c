#include "tasks/advice/advice.h"

#include "consul/health/remedies/remedy.h"
#include "consul/model/journal/lineage.h"
#include "tasks/recover/recovery.h"
#include "util/mem.h"

/* Replaces the finding's command with a lookup, and records why. hint may be NULL. */
static void withdraw(struct finding *finding, const char *reason, const char *hint)
{
	finding->obstacle =
	    xasprintf("`%s` cannot run now: %s%s%s", finding->command, reason, hint ? "\n" : "", hint ? hint : "");
	if (finding->fallback)
		finding_set_lookup(finding, "%s", finding->fallback);
	else
		remedy_explain(finding);
}

/* ---------------------------------------------------------------------------------------------- recover */

/*
 * Fills `dir` with what the server reports about its volume. Returns false if only the volume can tell, because the
 * server is running but does not report its state.
 */
static bool assume_data_dir(const struct server *server, struct data_dir *dir)
{
	dir->startup_error = server->startup_error;
	dir->exit_message = xstrdup_null(server->exit_message);
	if (!server_is_running(server))
		return true;
	dir->node_id = xstrdup_null(server_node_id(server));
	dir->known = dir->has_raft = dir->writable = true;
	return dir->node_id && server->view.self_known && server->view.peers_known;
}

/* Returns whether the journal shows that the pod's remaining PVC belongs to none of the Raft peers. */
static bool has_left_cleanly(const struct cluster_state *state, const char *pod)
{
	ARRAY_FOR_EACH (claim, state->claims, state->claim_count)
		ARRAY_FOR_EACH (server, state->servers, state->server_count)
			if (server->view.peers_known && str_equal(cluster_state_claim_pod(state, claim->name), pod))
				return !lineage_may_be_peer(state, claim, &server->view);
	return false;
}

/* Suggests starting the servers that the recovery waits for, if a scale-down has removed them. */
static void start_removed_servers(const struct cluster_state *state, const struct recovery *recovery,
                                  struct finding *finding)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;

	ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
		if ((row->role == ROLE_RETURNS || row->role == ROLE_REMAINS) &&
		    cluster_state_set_of_name(state, row->name) && !cluster_state_wants_name(state, row->name) &&
		    !has_left_cleanly(state, row->name))
			strv_add(&pods, row->name);
	if (pods.count > 0)
		remedy_start_again(state, &pods, finding);
}

static void withdraw_recovery(const struct cluster_state *state, const struct recovery *recovery,
                              struct finding *finding)
{
	_cleanup_free_ char *choice =
	    printed_text(finding->target, "resolve that, or decide to lose any data that the new leader does not have: "
	                                  "kubectl consul recover --force {set}");

	/* If enough voters are alive, something else keeps them from electing a leader, and --force would not help. */
	if (recovery->forceable)
		withdraw(finding, recovery->text,
		         recovery->quorum.live_voters < recovery->quorum.quorum ? choice : NULL);
	else
		withdraw(finding, recovery->text, recovery->refers_to_health ? NULL : recovery->hint);
	start_removed_servers(state, recovery, finding);
}

static void vet_recovery(const struct cluster_state *state, struct finding *finding)
{
	_cleanup_free_ struct data_dir *dirs = xcalloc(state->server_count + 1, sizeof(*dirs));
	_cleanup_(recovery_release) struct recovery recovery = RECOVERY_INIT;
	bool is_predictable = true;

	for (size_t i = 0; i < state->server_count; i++)
		is_predictable &= assume_data_dir(&state->servers[i], &dirs[i]);
	if (is_predictable)
		recovery_plan(state, dirs, &(struct recovery_options){ .force = false }, &recovery);
	if (!is_predictable || recovery.commands.count > 0)
		finding->advice.kind = ADVICE_INSPECT;
	else if (recovery.kind == RECOVERY_REFUSED)
		withdraw_recovery(state, &recovery, finding);
	for (size_t i = 0; i < state->server_count; i++) {
		free(dirs[i].node_id);
		free(dirs[i].exit_message);
	}
}

/* -------------------------------------------------------------------------------------------------- all */

/* Returns whether `recover` prints a repair for the finding's server, which is the alternative to `replace`. */
static bool has_manual_repair(const struct cluster_state *state, const struct finding *finding)
{
	const struct server *server = cluster_state_server_by_name(state, finding->server);

	return finding->advice.kind == ADVICE_REPLACE && server && startup_error_text(server->startup_error);
}

static void vet_command(const struct cluster_state *state, struct finding *finding)
{
	const struct advice inspection = { .kind = ADVICE_INSPECT };
	_cleanup_err_ struct err refusal = ERR_INIT;

	if (request_check(state, &finding->advice, &refusal) == 0)
		return;
	if (has_manual_repair(state, finding)) {
		replace_string(&finding->command, remedy_request_text(finding->target, &inspection));
		finding_set_advice(finding, inspection);
	} else {
		withdraw(finding, refusal.message, refusal.hint);
	}
}

void advice_assess(const struct cluster_state *state, struct assessment *ret_assessment)
{
	_cleanup_err_ struct err unknown = ERR_INIT;
	const bool is_known_format = cluster_state_check_format(state, &unknown) == 0;

	assess(state, ret_assessment);
	ARRAY_FOR_EACH (finding, ret_assessment->findings.items, ret_assessment->findings.count) {
		if (!is_known_format && finding->advice.kind != ADVICE_TEXT && finding->advice.kind <= ADVICE_INSPECT)
			withdraw(finding, unknown.message, NULL);
		else if (finding->advice.kind == ADVICE_RECOVER)
			vet_recovery(state, finding);
		else if (finding->advice.kind != ADVICE_TEXT && finding->advice.kind < ADVICE_INSPECT)
			vet_command(state, finding);
	}
}
