/* This file builds the hints and notes of a recovery plan. */
#include <inttypes.h>

#include "consul/health/remedies/remedy.h"
#include "consul/model/settings/data_volume.h"
#include "consul/model/errors/not_ready_reason.h"
#include "consul/model/errors/permission_error.h"
#include "planner.h"
#include "util/format.h"
#include "util/mem.h"

/* Adds a hint unless it is already present. format may contain the placeholders of kube/config/printed_command.h. */
__attribute__((format(printf, 2, 3))) static void add_hint(struct recovery_planner *planner, const char *format, ...)
{
	_cleanup_free_ char *hint = PRINTED_ARGUMENTS(cluster_state_target(planner->state), format);

	strv_add_once(&planner->hints, hint);
}

void recovery_hint_led(struct recovery_planner *planner, int64_t live_voters)
{
	int64_t replicas = planner->state->set.replicas;
	bool usual = replicas >= 3 && replicas % 2 == 1;

	if (planner->state->lineage.loss.evidence)
		planner->recovery->hint = printed_text(
		    cluster_state_target(planner->state),
		    "only a snapshot can bring back data that all servers have lost: kubectl consul explain CON124");
	else if (live_voters < replicas)
		planner->recovery->hint = printed_text(cluster_state_target(planner->state),
		                                       "to restore the cluster to %" PRId64
		                                       " voter%s: kubectl consul scale %" PRId64 "%s {set}",
		                                       replicas, PLURAL(replicas), replicas, usual ? "" : " --force");
}

void recovery_hint_none(struct recovery_planner *planner)
{
	const struct cluster_state *state = planner->state;
	_cleanup_free_ char *set = shell_quote(state->set.name);
	_cleanup_free_ char *command = NULL;
	_cleanup_strv_ struct strv pods = STRV_INIT;

	cluster_state_asleep(state, &pods);
	command = remedy_scale_back(state, &pods);
	if (pods.count > 0)
		planner->recovery->hint = xasprintf("start the servers that still have PVCs: %s", command);
	else
		planner->recovery->hint =
		    printed_text(cluster_state_target(planner->state),
		                 "start all servers again: kubectl scale statefulset/%s {namespace} --replicas=N, "
		                 "where N is the previous number of replicas",
		                 set);
}

void recovery_hint_scale_back(struct recovery_planner *planner)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *command = NULL;

	for (size_t i = 0; recovery_may_have_restarted(planner) && i < planner->scaled_away.count; i++)
		strv_add(&pods, planner->scaled_away.items[i]);
	ARRAY_FOR_EACH (row, planner->recovery->servers, planner->recovery->count)
		if ((row->role == ROLE_RETURNS && (row->peer || row->server)) ||
		    (row->role == ROLE_REMAINS && !cluster_state_wants(planner->state, row->server)))
			strv_add(&pods, row->name);
	command = remedy_scale_back(planner->state, &pods);
	add_hint(planner, "start the servers that are no longer in the StatefulSet: %s", command);
}

void recovery_hint_wait(struct recovery_planner *planner)
{
	add_hint(planner, "wait until the cluster is healthy: kubectl consul health --wait {set}");
}

void recovery_hint_health(struct recovery_planner *planner)
{
	add_hint(planner,
	         "the cluster does not need a recovery; to see how to fix the problem: kubectl consul health {set}");
}

void recovery_hint_broken(struct recovery_planner *planner, const struct recovery_server *row)
{
	if (row->dir->startup_error != STARTUP_CORRUPT)
		add_hint(planner, "the data of %s is intact: repair the server with the commands above", row->name);
	else if (!planner->best)
		add_hint(planner,
		         "the data of %s cannot be repaired: start it without data%s; when the cluster has a "
		         "leader, restore a snapshot: kubectl consul snapshot restore FILE {set}",
		         row->name, planner->state->set.claim_templates.count == 1 ? " with the commands above" : "");
	else
		add_hint(planner,
		         "the commands above save a copy of the data of %s, and start it without data; then: "
		         "kubectl consul recover {set}",
		         row->name);
}

/* Returns whether Kubernetes is unable to start the server's container. */
static bool is_stuck(const struct server *server)
{
	enum not_ready_kind kind = not_ready_kind_of(server->container ? server->container->waiting_reason : NULL);

	return server->pod.unscheduled_message || (kind != NOT_READY_STARTING && kind != NOT_READY_CRASHED);
}

void recovery_hint_return(struct recovery_planner *planner, const struct recovery_server *row)
{
	const struct cluster_state *state = planner->state;
	_cleanup_free_ char *name = shell_quote(row->name);
	const struct err *unlisted = gaps_error(&state->gaps, GAP_KEY_CLAIMS);

	/* If the PVCs could not be listed, pass on that error's hint, which shows the missing permission. */
	if (!state->claims_known && unlisted->hint)
		add_hint(planner, "%s", unlisted->hint);
	if (cluster_state_set_of_name(state, row->name) && !cluster_state_wants_name(state, row->name))
		recovery_hint_scale_back(planner);
	else if (row->server && is_stuck(row->server))
		add_hint(planner, "details: kubectl describe pod %s {namespace}", name);
	/*
	 * Waiting might not be enough. If the server rejects the ACL token, suggest checking the token's permissions.
	 * Otherwise, suggest watching the servers and running `recover` again, because too few servers might return.
	 */
	else if (row->server && server_is_running(row->server) && permission_error_first(&row->server->view))
		add_hint(planner, "find out which permission the ACL token is missing: kubectl consul health {set}");
	else
		add_hint(planner, "watch whether the servers return: kubectl consul health --watch {set}; "
		                  "then try again: kubectl consul recover {set}");
}

/* ----------------------------------------------------------------------------------------------- notes */

static char *names_of(const struct recovery *recovery, enum recovery_role role)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < recovery->count; i++)
		if (recovery->servers[i].role == role)
			strv_add(&names, recovery->servers[i].name);
	return names.count > 0 ? list_names(&names) : NULL;
}

static void note_behind(struct recovery *recovery, const struct recovery_server *row)
{
	const struct recovery_server *best = recovery->best;

	if (row->role != ROLE_REMAINS || row == best || !row->log_known || !recovery_is_ahead(best, row))
		return;
	if (row->last_term == best->last_term)
		strv_addf(&recovery->notes,
		          "%s is %" PRIu64 " log %s behind %s, and becomes a voter when it has caught up", row->name,
		          row->behind, row->behind == 1 ? "entry" : "entries", best->name);
	else
		strv_addf(&recovery->notes,
		          "%s has older data than %s. It becomes a voter after it has copied the newer data. Any "
		          "writes that exist only in the older data will be lost",
		          row->name, best->name);
}

/*
 * Warns about a server that the recovery excludes. If such a server returned, Raft would truncate its log, but the
 * server would still serve the discarded data until it restarts.
 */
static void note_left_out(struct recovery_planner *planner, const struct recovery_server *row)
{
	if (row->role == ROLE_RETURNS || row->role == ROLE_BROKEN)
		strv_addf(&planner->recovery->notes,
		          "%s must not return with its old data: delete its PVC, if it has one, before it starts",
		          row->name);
}

static void note_second_leader(struct recovery *recovery)
{
	int64_t voters = 0;

	for (size_t i = 0; i < recovery->count; i++)
		voters += recovery->servers[i].role == ROLE_RETURNS && recovery->servers[i].voter;
	if (voters >= recovery->quorum.quorum)
		strv_add(&recovery->notes,
		         "the servers that may come back could form their own quorum: if they start with their old "
		         "data, they will elect a second leader, and writes made after the recovery can be lost");
}

static char *whose_data(const struct recovery *recovery)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	for (size_t i = 0; i < recovery->count; i++)
		if (recovery_may_be_newest(recovery, &recovery->servers[i]))
			strv_add(&names, recovery->servers[i].name);
	list = strv_join(&names, ", ", " or ");
	return xasprintf("%s%s", list, names.count > 1 ? ", whichever is elected" : "");
}

void recovery_note(struct recovery_planner *planner)
{
	struct recovery *recovery = planner->recovery;
	const struct quorum *quorum = &recovery->quorum;
	_cleanup_free_ char *empty = names_of(recovery, ROLE_EMPTY), *losses = NULL;
	_cleanup_free_ char *warning = data_volume_warning(planner->state), *whose = whose_data(recovery);
	int64_t lost = quorum->voters - quorum->live_voters;

	for (size_t i = 0; i < planner->objections.count; i++)
		strv_addf(&recovery->notes, "--force ignores this: %s", planner->objections.items[i]);
	strv_add_all(&recovery->notes, &planner->doubts);
	if (lost > 0)
		losses = xasprintf("; any data that exists only on the lost voters (%" PRId64 " of %" PRId64
		                   ") will be lost",
		                   lost, quorum->voters);
	strv_addf(&recovery->notes,
	          "all servers will have the data of %s, including writes that were never committed%s", whose,
	          losses ? losses : "");
	for (size_t i = 0; i < recovery->count; i++)
		note_behind(recovery, &recovery->servers[i]);
	for (size_t i = 0; i < recovery->count; i++)
		note_left_out(planner, &recovery->servers[i]);
	note_second_leader(recovery);
	if (warning)
		strv_add(&recovery->notes, warning);
	if (empty)
		strv_addf(&recovery->notes, "these servers have no data, and will join automatically: %s", empty);
}
