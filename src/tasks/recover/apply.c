#include "tasks/recover/apply.h"

#include <stdlib.h>

#include "consul/health/assess.h"
#include "consul/model/errors/not_ready_reason.h"
#include "consul/plan/start_guard.h"
#include "consul/run/poller.h"
#include "planner.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#define INTERVAL_MS ((int64_t)1000)
/*
 * This time is reserved for the last observation. An observation that the deadline cuts short would show less than the
 * previous one.
 */
#define OBSERVE_MS ((int64_t)5000)
/*
 * This is how long the servers may take to elect a leader. It allows for CrashLoopBackOff, in which the kubelet waits
 * up to five minutes before it restarts a container.
 */
#define LEADER_MS ((int64_t)7 * 60 * 1000)

/* Holds the state of one call of recovery_observe or recovery_apply. */
struct recovery_run {
	const struct cluster_ops *ops;
	const struct recovery_apply_options *options;
	struct poller poller;
	struct recovery_observation now; /* The last observation. */
	bool force;                      /* Whether to plan as with --force. */

	const struct recovery *agreed; /* The plan that the user confirmed, or NULL before the confirmation. */
	int64_t settled_ms;            /* When to stop waiting for a transient plan to change. */
	char *undone;                  /* The unfinished steps in the last observation (owned). */
	int64_t repeat_ms;             /* If those steps are still unfinished at this time, they are repeated. */
};

static void notify(const struct recovery_run *run, const struct reconcile_event *event)
{
	if (run->options->notify)
		run->options->notify(run->options->notify_context, event);
}

static void notify_done(const struct recovery_run *run, int64_t begun_ms, const char *text)
{
	int64_t took_ms = poller_now(&run->poller) - begun_ms;

	notify(run, &(struct reconcile_event){ .kind = RECONCILE_DONE, .number = 1, .took_ms = took_ms, .text = text });
}

/* ------------------------------------------------------------------------------------------- observing */

void recovery_observation_release(struct recovery_observation *observation)
{
	recovery_release(&observation->recovery);
	for (size_t i = 0; observation->dirs && i < observation->state.server_count; i++)
		data_dir_release(&observation->dirs[i]);
	free(observation->dirs);
	cluster_state_release(&observation->state);
	*observation = (struct recovery_observation)RECOVERY_OBSERVATION_INIT;
}

/* Implements poller_observe_fn. Observes the cluster and derives a new plan. */
static int observe_cluster(void *context, struct err *err)
{
	struct recovery_run *run = context;
	const struct cluster_ops *ops = run->ops;
	struct recovery_observation *now = &run->now;

	recovery_observation_release(now);
	if (poller_observe(ops, &now->state, err) < 0)
		return -1;
	now->dirs = xcalloc(now->state.server_count + 1, sizeof(*now->dirs));
	if (ops->inspect(ops->context, &now->state, now->dirs, err) < 0)
		return -1;
	recovery_take_status(&now->state, now->dirs);
	recovery_plan(&now->state, now->dirs, &(struct recovery_options){ .force = run->force }, &now->recovery);
	return 0;
}

/* Implements poller.wait. Reports what the recovery is waiting for. */
static void on_wait(void *context, const char *text, bool again)
{
	notify(context, &(struct reconcile_event){ .kind = RECONCILE_WAITING, .text = text, .again = again });
}

static int run_poller(struct recovery_run *run, poller_act_fn *act, int64_t deadline_ms, int64_t grace_ms,
                      struct err *err)
{
	int status;

	run->poller = poller_on_ops(run->ops, INTERVAL_MS, deadline_ms);
	run->poller.wait = on_wait;
	run->poller.context = run;
	run->poller.grace_ms = grace_ms;
	status = poller_run(&run->poller, observe_cluster, act, err);
	poller_release(&run->poller);
	return status;
}

/*
 * Returns a string that lists the remaining steps of a RECOVERY_TIDY plan, or "" if there are none. The string is used
 * to detect whether the steps have changed between two observations. The caller frees it.
 */
static char *undone_by(const struct recovery *recovery)
{
	struct buf text = BUF_TEXT;

	ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
		if (recovery->kind == RECOVERY_TIDY &&
		    (recovery_gets_peers(recovery, row) || recovery_loses_file(recovery, row)))
			buf_addf(&text, "%s %s\n", row->name, row->differs ? recovery->peers_json : "");
	return buf_detach(&text);
}

/*
 * Returns the time after which the plan is treated as final: RECOVERY_GRACE_MS from now, but early enough to leave time
 * for one more observation before the deadline.
 */
static int64_t settled_at(const struct recovery_run *run)
{
	int64_t settled_ms = run->ops->now_ms(run->ops->context) + RECOVERY_GRACE_MS;
	int64_t last_ms = run->options->deadline_ms - OBSERVE_MS;

	return settled_ms < last_ms ? settled_ms : last_ms;
}

/*
 * Implements poller_act_fn. Polling ends when the plan is not transient, when it equals the plan that the user has
 * confirmed, or at run->settled_ms.
 *
 * A change of the Raft peers takes a moment to reach all servers. Therefore, run->settled_ms is extended whenever the
 * set of servers that still lack the change differs from the previous observation.
 */
static int settle(void *context, bool *ret_over, struct err *err)
{
	struct recovery_run *run = context;
	const struct recovery *recovery = &run->now.recovery;
	_cleanup_free_ char *undone = undone_by(recovery);
	_cleanup_strv_ struct strv worse = STRV_INIT;

	(void)err;
	if (run->agreed)
		recovery_list_worse(run->agreed, recovery, &worse);
	if (*undone && !str_equal(undone, run->undone))
		run->settled_ms = settled_at(run);
	replace_string(&run->undone, TAKE(undone));
	*ret_over =
	    !recovery->is_transient || poller_now(&run->poller) >= run->settled_ms || (run->agreed && worse.count == 0);
	if (!*ret_over)
		poller_wait(&run->poller, recovery->text              ? recovery->text
		                          : recovery->notes.count > 0 ? recovery->notes.items[0]
		                                                      : "the cluster is still changing");
	return 0;
}

static int observe_settled(struct recovery_run *run, struct err *err)
{
	int status;

	run->force = run->options->recovery.force;
	run->settled_ms = settled_at(run);
	status = run_poller(run, settle, run->options->deadline_ms, RECOVERY_GRACE_MS, err);
	replace_string(&run->undone, NULL);
	return status;
}

/*
 * Checks safety rule 8, which forbids stopping a server that is known to be unable to start again. The rule matters
 * here because the recovery kills the servers that get peers.json, and they hold the only remaining data.
 */
static int check_start(const struct cluster_ops *ops, struct recovery_observation *observation, struct err *err)
{
	struct recovery *recovery = &observation->recovery;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!ops->check_start || recovery->kind == RECOVERY_REFUSED || !recovery->peers_json)
		return 0;
	/*
	 * The cluster is down, so only a confirmed problem may stop the recovery. A check that could not run becomes a
	 * note.
	 */
	if (ops->check_start(ops->context, &observation->state, &failure) < 0 && failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	if (err_is_set(&failure))
		strv_add(&recovery->notes, failure.message);
	for (size_t i = 0; i < recovery->count; i++)
		if (recovery_gets_peers(recovery, &recovery->servers[i]) &&
		    start_guard_guard_crash(&observation->state, recovery->servers[i].server, err) < 0)
			return -1;
	start_guard_crash_notes(&observation->state, &recovery->notes);
	return 0;
}

int recovery_observe(const struct cluster_ops *ops, const struct recovery_apply_options *options,
                     struct recovery_observation *ret_observation, struct err *err)
{
	struct recovery_run run = { .ops = ops, .options = options, .now = RECOVERY_OBSERVATION_INIT };
	int status = observe_settled(&run, err);

	if (status == 0)
		status = check_start(ops, &run.now, err);
	*ret_observation = run.now;
	return status;
}

/* ---------------------------------------------------------------------------------------------- doing */

static char *list_of(const struct crash_order *orders, size_t count)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < count; i++)
		strv_add(&names, orders[i].pod);
	return list_names(&names);
}

/*
 * Fills `orders` with one element for each server that gets a peers.json or, if `removing` is true, whose peers.json is
 * deleted. The server with the newest data comes first. Returns the number of elements.
 */
static size_t make_orders(const struct recovery *recovery, bool removing, struct crash_order *orders)
{
	size_t count = 0;

	ARRAY_FOR_EACH (row, recovery->servers, recovery->count)
		if (removing ? recovery_loses_file(recovery, row) : recovery_gets_peers(recovery, row))
			orders[count++] = (struct crash_order){ .pod = row->server->name,
				                                .data_dir = row->dir->path,
				                                .node_id = recovery_gets_id(recovery, row),
				                                .peers_json = removing ? NULL : recovery->peers_json };
	return count;
}

/*
 * Reports each server that could not be killed (orders[i].err). Fails only if the server with the newest data could not
 * be killed and its error is not temporary. The recovery can succeed without the other servers.
 */
static int check_orders(const struct recovery_run *run, const struct recovery *recovery, struct crash_order *orders,
                        size_t count, struct err *err)
{
	int status = 0;

	for (size_t i = 0; i < count; i++) {
		_cleanup_free_ char *text = NULL;

		if (!err_is_set(&orders[i].err))
			continue;
		text = xasprintf("%s: %s", orders[i].pod, orders[i].err.message);
		notify(run, &(struct reconcile_event){ .kind = RECONCILE_NOTE, .text = text });
		if (recovery->best && orders[i].pod == recovery->best->server->name &&
		    !err_is_transient(&orders[i].err))
			status = err_move(err, &orders[i].err);
	}
	return status;
}

static int crash_all(const struct recovery_run *run, const struct recovery_observation *seen, bool *ret_begun,
                     struct err *err)
{
	const struct cluster_ops *ops = run->ops;
	_cleanup_free_ struct crash_order *orders = xcalloc(seen->recovery.count + 1, sizeof(*orders));
	size_t count = make_orders(&seen->recovery, false, orders);
	_cleanup_free_ char *names = list_of(orders, count);
	_cleanup_free_ char *text = xasprintf("write raft/peers.json on %s, and kill %s Consul process%s", names,
	                                      count == 1 ? "its" : "their", count == 1 ? "" : "es");
	_cleanup_err_ struct err failure = ERR_INIT;
	int status = ops->check_lease(ops->context, err);

	if (status == 0) {
		notify(run, &(struct reconcile_event){ .kind = RECONCILE_STEP, .number = 1, .text = text });
		*ret_begun = true;
		status = reconcile_crash(ops, &seen->state, orders, count, &failure);
		if (status < 0 && (failure.kind == ERR_INTERRUPTED || failure.kind == ERR_REFUSED))
			err_move(err, &failure);
		else
			status = check_orders(run, &seen->recovery, orders, count, err);
	}
	for (size_t i = 0; i < count; i++)
		err_release(&orders[i].err);
	return status;
}

static int remove_files(const struct recovery_run *run, const struct recovery_observation *seen, bool *ret_begun,
                        struct err *err)
{
	const struct cluster_ops *ops = run->ops;
	_cleanup_free_ struct crash_order *orders = xcalloc(seen->recovery.count + 1, sizeof(*orders));
	size_t count = make_orders(&seen->recovery, true, orders);
	_cleanup_free_ char *names = list_of(orders, count);
	_cleanup_free_ char *text = xasprintf("remove the leftover raft/peers.json on %s", names);
	int64_t begun_ms = poller_now(&run->poller);

	if (count == 0)
		return 0;
	notify(run, &(struct reconcile_event){ .kind = RECONCILE_STEP, .number = 1, .text = text });
	for (size_t i = 0; i < count; i++) {
		if (ops->check_lease(ops->context, err) < 0)
			return -1;
		*ret_begun = true;
		if (ops->remove_peers(ops->context, &seen->state, &orders[i], err) < 0)
			return err_wrap(err, "%s", orders[i].pod);
	}
	notify_done(run, begun_ms, text);
	return 0;
}

/*
 * Repeats the recovery steps that have not fully taken effect. First removes leftover peers.json files. Then, if any
 * servers still need peers.json, writes the file on those servers and kills their Consul processes.
 */
static int repeat_missing(const struct recovery_run *run, const struct recovery_observation *seen, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;
	bool begun;

	if (remove_files(run, seen, &begun, &failure) < 0 && !err_is_transient(&failure))
		return err_move(err, &failure);
	return seen->recovery.peers_json ? crash_all(run, seen, &begun, err) : 0;
}

/* ------------------------------------------------------------------------------------------- the leader */

/*
 * Returns a description of what this server is still missing, or NULL if it has recovered. The caller frees the string.
 */
static char *missing_of(const struct recovery_server *row, const struct cluster_state *now, const struct data_dir *dir,
                        const struct assessment *assessment)
{
	const struct server *server = cluster_state_server_by_name(now, row->name);
	const struct agent_view *view = server ? &server->view : NULL;
	const struct agent_view *peers = assessment->peers_of ? &assessment->peers_of->view : NULL;
	const char *leader = assessment->leader_name;

	if (!recovery_peer(peers, row->id))
		return xasprintf("%s is not yet listed as a Raft peer by the leader, %s", row->name, leader);
	if (!view || (!view->peers_known && row->server->view.peers_known))
		return xasprintf("%s has not reported its raft peers yet", row->name);
	if (view->peers_known && !(recovery_has_ids(view, peers) && recovery_has_ids(peers, view)))
		return xasprintf("%s does not have the same Raft peers as %s yet", row->name, leader);
	dir += server - now->servers;
	if (!dir->known)
		return xasprintf("cannot determine whether a raft/peers.json is left on %s: %s", row->name,
		                 dir->err.message ? dir->err.message : "unknown reason");
	return dir->peers_waiting ? xasprintf("a raft/peers.json is still present on %s", row->name) : NULL;
}

/*
 * Returns "no leader yet", followed by the reason why a required server is not running, or else by `summary`. The
 * caller frees the string.
 */
static char *no_leader(const struct recovery *recovery, const struct cluster_state *now, const char *summary)
{
	ARRAY_FOR_EACH (row, recovery->servers, recovery->count) {
		const struct server *server = cluster_state_server_by_name(now, row->name);
		_cleanup_(not_ready_release) struct not_ready not_ready = NOT_READY_INIT;

		if (!recovery_gets_peers(recovery, row) || !server || (server->container && server->container->running))
			continue;
		not_ready_explain(server, true, true, &not_ready);
		return xasprintf("no leader yet; %s: %s", server->name, not_ready.reason);
	}
	return xasprintf("no leader yet: %s", summary);
}

/*
 * Returns a description of what the recovery is still waiting for, or NULL if it is complete. The caller frees the
 * string.
 */
static char *missing(const struct recovery *recovery, const struct recovery_observation *now)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	char *text = NULL;

	assess(&now->state, &assessment);
	if (!assessment.leader)
		text = no_leader(recovery, &now->state, assessment.summary);
	for (size_t i = 0; !text && i < recovery->count; i++)
		if (recovery_gets_peers(recovery, &recovery->servers[i]))
			text = missing_of(&recovery->servers[i], &now->state, now->dirs, &assessment);
	return text;
}

/*
 * Implements poller_act_fn. Polling ends when the function `missing` finds no unmet condition of the recovery. A step
 * of the recovery is repeated only if it remains unfinished for RECOVERY_GRACE_MS.
 */
static int wait_for_leader(void *context, bool *ret_over, struct err *err)
{
	struct recovery_run *run = context;
	int64_t now_ms = poller_now(&run->poller);
	_cleanup_free_ char *text = missing(run->agreed, &run->now);
	_cleanup_free_ char *undone = undone_by(&run->now.recovery);
	bool lasts = str_equal(undone, run->undone);

	*ret_over = !text;
	if (!text)
		return 0;
	if (lasts && *undone && now_ms >= run->repeat_ms && repeat_missing(run, &run->now, err) < 0)
		return -1;
	if (!lasts || now_ms >= run->repeat_ms)
		run->repeat_ms = now_ms + RECOVERY_GRACE_MS;
	replace_string(&run->undone, TAKE(undone));
	poller_wait(&run->poller, text);
	return 0;
}

/* -------------------------------------------------------------------------------------------------- all */

static int recover(struct recovery_run *run, const struct recovery_observation *seen, bool *ret_begun, struct err *err)
{
	const struct recovery_server *best = seen->recovery.best;
	int64_t begun_ms = poller_now(&run->poller);
	int64_t until_ms = begun_ms + LEADER_MS + (best && best->dir ? RECONCILE_LOAD_MS(best->dir->raft_bytes) : 0);

	if (run->options->has_timeout || run->options->deadline_ms < until_ms)
		until_ms = run->options->deadline_ms;
	run->agreed = &seen->recovery;
	run->force = run->force || seen->recovery.kind == RECOVERY_GO;
	if (crash_all(run, seen, ret_begun, err) < 0 || run_poller(run, wait_for_leader, until_ms, LEADER_MS, err) < 0)
		return -1;
	notify_done(run, begun_ms, "the cluster has a leader");
	return 0;
}

/* Saving the copies can take minutes, so the plan is made once more directly before the first change. */
static int check_agreed(const struct recovery *agreed, const struct recovery *now, struct err *err)
{
	_cleanup_strv_ struct strv worse = STRV_INIT;

	recovery_list_worse(agreed, now, &worse);
	if (worse.count == 0)
		return 0;
	err_set(err, ERR_CONFLICT, "the cluster has changed since the plan was shown: %s",
	        now->text ? now->text : worse.items[0]);
	return err_hint(err, "check the new plan first: run the same command without --yes");
}

int recovery_apply(const struct cluster_ops *ops, const struct recovery_apply_options *options,
                   const struct recovery *agreed, bool *ret_begun, struct err *err)
{
	struct recovery_run run = {
		.ops = ops, .options = options, .now = RECOVERY_OBSERVATION_INIT, .agreed = agreed
	};
	int status = observe_settled(&run, err);
	_cleanup_(recovery_observation_release) struct recovery_observation seen = run.now;

	*ret_begun = false;
	run.now = (struct recovery_observation)RECOVERY_OBSERVATION_INIT;
	if (status == 0)
		status = check_agreed(agreed, &seen.recovery, err);
	if (status == 0)
		status = check_start(ops, &seen, err);
	if (status == 0 && seen.recovery.kind == RECOVERY_TIDY)
		status = remove_files(&run, &seen, ret_begun, err);
	if (status == 0 && seen.recovery.peers_json)
		status = recover(&run, &seen, ret_begun, err);
	free(run.undone);
	recovery_observation_release(&run.now);
	return status;
}
