/* Hints and notes: see src/consul/recover/planner.h. */
#include <inttypes.h>

#include "consul/agent/permission_error.h"
#include "consul/health/diagnosis.h"
#include "consul/health/remedy.h"
#include "consul/model/data_volume.h"
#include "consul/observe/not_ready_reason.h"
#include "consul/run/progress.h"
#include "planner.h"
#include "util/format.h"
#include "util/mem.h"

static void add_hint(struct recovering *recovering, char *hint)
{
	if (strv_contains(&recovering->hints, hint))
		free(hint);
	else
		strv_take(&recovering->hints, hint);
}

void recovery_hint_led(struct recovering *recovering, int64_t live_voters)
{
	int64_t replicas = recovering->snapshot->set.replicas;
	bool usual = replicas >= 3 && replicas % 2 == 1;
	_cleanup_free_ char *scale = xasprintf("scale %" PRId64 "%s", replicas, usual ? "" : " --force");
	_cleanup_free_ char *command = where_command(snapshot_where(recovering->snapshot), scale);

	if (live_voters < replicas)
		recovering->recovery->hint =
		    xasprintf("complete the cluster to %" PRId64 " voters: %s", replicas, command);
}

void recovery_hint_none(struct recovering *recovering)
{
	const struct snapshot *snapshot = recovering->snapshot;
	_cleanup_free_ char *set = shell_word(snapshot->set.name);
	_cleanup_free_ char *command = NULL;
	_cleanup_strv_ struct strv pods = STRV_INIT;

	snapshot_asleep(snapshot, &pods);
	command = remedy_scale_back(snapshot, &pods);
	if (pods.count > 0)
		recovering->recovery->hint = xasprintf("start the servers that still have claims: %s", command);
	else
		recovering->recovery->hint = where_text(snapshot_where(recovering->snapshot),
		                                        "start all servers again: kubectl scale statefulset/%s "
		                                        "{namespace} --replicas=N, with the N it had before",
		                                        set);
}

void recovery_hint_scale_back(struct recovering *recovering)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *command = NULL;

	for (size_t i = 0; recovery_may_have_restarted(recovering) && i < recovering->scaled_away.count; i++)
		strv_add(&pods, recovering->scaled_away.items[i]);
	for (size_t i = 0; i < recovering->recovery->count; i++) {
		const struct recovery_server *row = &recovering->recovery->servers[i];

		if ((row->fate == FATE_RETURNS && (row->peer || row->server)) ||
		    (row->fate == FATE_REMAINS && !snapshot_wants(recovering->snapshot, row->server)))
			strv_add(&pods, row->name);
	}
	command = remedy_scale_back(recovering->snapshot, &pods);
	add_hint(recovering, xasprintf("start the servers that were scaled away: %s", command));
}

/* The permission that is missing to list claims. */
static void hint_claims(struct recovering *recovering)
{
	const struct snapshot *snapshot = recovering->snapshot;

	if (!snapshot->claims_known && snapshot->claims_err.hint)
		add_hint(recovering, xstrdup(snapshot->claims_err.hint));
}

void recovery_hint_wait(struct recovering *recovering)
{
	_cleanup_free_ char *command = where_command(snapshot_where(recovering->snapshot), "health --wait");

	add_hint(recovering, xasprintf("wait until the cluster is healthy: %s", command));
}

void recovery_hint_broken(struct recovering *recovering, const struct recovery_server *row)
{
	_cleanup_free_ char *again = where_command(snapshot_where(recovering->snapshot), "recover");

	if (row->remains->trouble != REMAINS_CORRUPT)
		add_hint(recovering,
		         xasprintf("the data of %s is intact: repair it with the commands above", row->name));
	else if (!recovering->best)
		add_hint(
		    recovering,
		    where_text(snapshot_where(recovering->snapshot),
		               "the data of %s cannot be repaired: start it without data%s; when the cluster has a "
		               "leader, restore a snapshot: kubectl consul snapshot restore FILE {set}",
		               row->name,
		               recovering->snapshot->set.claim_templates.count == 1 ? " with the commands above" : ""));
	else
		add_hint(
		    recovering,
		    xasprintf("the commands above save a copy of the data of %s, and start it without data; then: %s",
		              row->name, again));
}

/* Kubernetes cannot start it. */
static bool is_stuck(const struct server *server)
{
	enum waiting_kind kind = waiting_kind_of(server->container ? server->container->waiting_reason : NULL);

	return server->pod.unscheduled_message || (kind != WAITING_STARTING && kind != WAITING_CRASHED);
}

/* The cluster may not heal by itself: too few servers may return, or the token is refused. */
static void hint_come_back(struct recovering *recovering, const struct recovery_server *row)
{
	_cleanup_free_ char *health = where_command(snapshot_where(recovering->snapshot), "health");
	_cleanup_free_ char *watch = where_command(snapshot_where(recovering->snapshot), "health --watch");
	_cleanup_free_ char *recover = where_command(snapshot_where(recovering->snapshot), "recover");

	if (row->server && recovery_is_running(row->server) && refusal_first(&row->server->view))
		add_hint(recovering, xasprintf("find out what the ACL token lacks: %s", health));
	else
		add_hint(recovering,
		         xasprintf("watch whether the servers return: %s; then try again: %s", watch, recover));
}

void recovery_hint_return(struct recovering *recovering, const struct recovery_server *row)
{
	const struct snapshot *snapshot = recovering->snapshot;
	_cleanup_free_ char *name = shell_word(row->name);

	hint_claims(recovering);
	if (snapshot_set_of_name(snapshot, row->name) && !snapshot_wants_name(snapshot, row->name))
		recovery_hint_scale_back(recovering);
	else if (row->server && is_stuck(row->server))
		add_hint(recovering, where_text(snapshot_where(recovering->snapshot),
		                                "details: kubectl describe pod %s {namespace}", name));
	else
		hint_come_back(recovering, row);
}

/* ----------------------------------------------------------------------------------------------- notes */

static char *names_of(const struct recovery *recovery, enum fate fate)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < recovery->count; i++)
		if (recovery->servers[i].fate == fate)
			strv_add(&names, recovery->servers[i].name);
	return names.count > 0 ? list_names(&names) : NULL;
}

static void note_behind(struct recovery *recovery, const struct recovery_server *row)
{
	const struct recovery_server *best = recovery->best;

	if (row->fate != FATE_REMAINS || row == best || !row->log_known || !recovery_is_ahead(best, row))
		return;
	if (row->last_term == best->last_term)
		strv_addf(&recovery->notes,
		          "%s is %" PRIu64 " log entries behind %s, and gets its vote when it has copied them",
		          row->name, row->behind, best->name);
	else
		strv_addf(&recovery->notes,
		          "the data of %s is older than that of %s: it gets its vote when it has copied the newer "
		          "data, and loses what only it has",
		          row->name, best->name);
}

/*
 * If such a server returned, raft would cut its log, but it would still answer with the dropped data until it restarts.
 */
static void note_left_out(struct recovering *recovering, const struct recovery_server *row)
{
	if (row->fate == FATE_RETURNS || row->fate == FATE_BROKEN)
		strv_addf(&recovering->recovery->notes,
		          "%s must not return with its old data: delete its claim, if it has one, before it starts",
		          row->name);
}

static void note_second_leader(struct recovery *recovery)
{
	int64_t voters = 0;

	for (size_t i = 0; i < recovery->count; i++)
		voters += recovery->servers[i].fate == FATE_RETURNS && recovery->servers[i].voter;
	if (voters >= recovery->quorum.quorum)
		strv_add(&recovery->notes,
		         "the servers that may return are a quorum: if they start with their old data, "
		         "they elect a second leader, and later writes can be lost");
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

void recovery_note(struct recovering *recovering)
{
	struct recovery *recovery = recovering->recovery;
	const struct quorum *quorum = &recovery->quorum;
	_cleanup_free_ char *empty = names_of(recovery, FATE_EMPTY), *losses = NULL;
	_cleanup_free_ char *warning = data_home_warning(recovering->snapshot), *whose = whose_data(recovery);
	int64_t lost = quorum->voters - quorum->live_voters;

	for (size_t i = 0; i < recovering->objections.count; i++)
		strv_addf(&recovery->notes, "--force ignores this: %s", recovering->objections.items[i]);
	for (size_t i = 0; i < recovering->doubts.count; i++)
		strv_add(&recovery->notes, recovering->doubts.items[i]);
	if (lost > 0)
		losses = xasprintf("; data that only the lost voters had (%" PRId64 " of %" PRId64 ") is lost", lost,
		                   quorum->voters);
	strv_addf(&recovery->notes,
	          "all servers will have the data of %s, including writes that were never committed%s", whose,
	          losses ? losses : "");
	for (size_t i = 0; i < recovery->count; i++)
		note_behind(recovery, &recovery->servers[i]);
	for (size_t i = 0; i < recovery->count; i++)
		note_left_out(recovering, &recovery->servers[i]);
	note_second_leader(recovery);
	if (warning)
		strv_add(&recovery->notes, warning);
	if (empty)
		strv_addf(&recovery->notes, "these servers have no data, and join by themselves: %s", empty);
}
