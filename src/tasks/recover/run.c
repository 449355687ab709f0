#include "tasks/recover/run.h"

#include "consul/run/poller.h"
#include "tasks/backup/storage/save_first.h"
#include "tasks/recover/catalog.h"
#include "tasks/recover/raft_copy.h"
#include "util/clock.h"

/*
 * This timeout applies to two waits. After all servers have become voters, the command waits for the verdict HEALTHY.
 * In check_log, it waits for a server to report its last Raft log index.
 */
#define SETTLES_MS          ((int64_t)30 * 1000)
#define OBSERVE_INTERVAL_MS ((int64_t)1000)

void recovery_run_release(struct recovery_run *run)
{
	recovery_observation_release(&run->observation);
	cluster_state_release(&run->outcome);
}

/*
 * Extends the deadline in proportion to the size of the Raft data, because each step of a recovery takes longer with
 * more data.
 */
static void renew_clock(struct recovery_run *run)
{
	const struct recovery_server *best = run->observation.recovery.best;
	const int64_t load_ms = best && best->dir ? RECONCILE_LOAD_MS(best->dir->raft_bytes) : 0;

	if (run->options.has_timeout)
		return;
	run->options.deadline_ms = run->cluster->deadline_ms = clock_monotonic_ms() + run->timeout_ms + load_ms;
}

static void forward_bytes(void *context, uint64_t total)
{
	const struct recovery_run *run = context;

	run->show_copied(run->context, total);
}

/* Implements raft_copy.check_log. Fails if the server's last log index or term has changed since the plan was made. */
static int check_log(void *context, struct err *err)
{
	struct recovery_run *run = context;
	const struct server *copied = run->observation.recovery.best->server;
	struct poller poller = poller_on(run->cluster, OBSERVE_INTERVAL_MS, clock_monotonic_ms() + SETTLES_MS);

	renew_clock(run);
	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
		const struct server *server;

		if (cluster_observe(run->cluster, 0, CLUSTER_OBSERVE_MS, &state, err) < 0)
			return -1;
		server = cluster_state_server_by_name(&state, copied->name);
		if (server && server->view.self_known) {
			if (server->view.self.last_log_index == copied->view.self.last_log_index &&
			    server->view.self.last_log_term == copied->view.self.last_log_term)
				return 0;
			err_set(err, ERR_CONFLICT, "the server's Raft log has changed since the plan was shown");
			return err_hint(err, "the cluster may have a leader again, because only a leader creates new "
			                     "log entries; run the command without --yes to check the plan again");
		}
		if (poller_is_late(&poller))
			return err_set(err, ERR_UNAVAILABLE,
			               "cannot check whether the server's Raft log changed during the copy: the server "
			               "does not report its state");
	}
	return -1;
}

static int save_raft(struct recovery_run *run, const char *directory, struct err *err)
{
	const struct recovery_server *best = run->observation.recovery.best;
	const struct raft_copy copy = { .server = best->server,
		                        .data_dir = best->dir->path,
		                        .directory = directory,
		                        .on_bytes = forward_bytes,
		                        .check_log = check_log,
		                        .context = run,
		                        .idle_ms = run->cluster->idle_ms };
	_cleanup_free_ char *path = NULL;
	uint64_t bytes = 0;

	renew_clock(run);
	if (raft_copy_save(run->cluster->client, &copy, run->options.deadline_ms, &path, &bytes, err) < 0)
		return err_wrap(err, "cannot save the Raft directory of %s", best->name);
	run->clear(run->context);
	run->saved = true;
	progress_print(&run->user.progress, "Raft directory of %s saved: %s (%llu bytes)", best->name, path,
	               (unsigned long long)bytes);
	return 0;
}

/*
 * Saves the snapshot for --snapshot. Without a leader, the snapshot contains only the data of the server with the
 * newest log. If that server has restarted since the quorum was lost, it has not applied its log and cannot create a
 * snapshot. In that case, its Raft directory is saved instead.
 */
static int save_snapshot(struct recovery_run *run, struct err *err)
{
	const struct recovery *recovery = &run->observation.recovery;
	const struct progress *progress = &run->user.progress;
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_free_ char *directory = NULL;

	if (!run->snapshot_path || recovery->kind != RECOVERY_GO)
		return 0;
	if (save_to_file(run->cluster, recovery->best->server, run->snapshot_path, run->options.deadline_ms, progress,
	                 &failure) < 0) {
		if (failure.kind != ERR_UNAVAILABLE && failure.kind != ERR_FORBIDDEN)
			return err_move(err, &failure);
		progress_notify(progress, "Warning: %s", failure.message);
		progress_notify(
		    progress,
		    "Warning: %s was not written; the copy of the Raft directory serves as the backup instead",
		    run->snapshot_path);
		directory = xasprintf("%s.raft", run->snapshot_path);
		if (!run->saved && save_raft(run, directory, err) < 0)
			return -1;
	}
	run->has_snapshot = true;
	return 0;
}

static struct goal all_vote(const struct recovery_run *run)
{
	return (struct goal){ .kind = GOAL_SCALE, .replicas = run->observation.state.set.replicas, .force = true };
}

/*
 * Makes the remaining servers join the cluster after it has elected a leader, and then the catalog. The plan does not
 * show the steps of joining in advance, because they depend on the state of servers that may still be restarting.
 */
static int complete(struct recovery_run *run, struct err *err)
{
	const struct goal goal = all_vote(run);
	struct goal_run join = { .cluster = run->cluster,
		                 .goal = &goal,
		                 .user = run->user,
		                 .label = "recover",
		                 .timeout_ms = run->timeout_ms,
		                 .continues = true,
		                 .follows_step = true,
		                 .ops = *run->ops,
		                 .started_ms = run->started_ms,
		                 .deadline_ms = run->options.deadline_ms };
	_cleanup_free_ char *again = xasprintf("scale %lld --force --yes", (long long)goal.replicas);

	if (goal_run_reconcile(&join, err) < 0)
		return printed_hint_command(err, cluster_target(run->cluster), "to resume", again);
	run->options.deadline_ms = join.deadline_ms;
	return recovery_repair_catalog(run->cluster, &run->user.progress, err);
}

/*
 * Returns true if a server must join the cluster again. This can happen even after all servers have become voters,
 * because the "leave" message from a server's previous pod can arrive late through gossip.
 */
static bool must_join_again(const struct recovery_run *run, const struct cluster_state *state)
{
	_cleanup_(decision_release) struct decision decision = DECISION_INIT;
	struct goal goal = all_vote(run);

	plan_next(state, &goal, &decision);
	return decision.kind == DECISION_STEP && decision.step.kind == STEP_JOIN;
}

/*
 * Waits briefly for the verdict HEALTHY, because the pod of a new voter needs a few seconds to become ready. The wait
 * happens even if the command's deadline has passed.
 */
static int await_health(struct recovery_run *run, bool may_join, struct err *err)
{
	struct poller poller = poller_on(run->cluster, OBSERVE_INTERVAL_MS, clock_monotonic_ms() + SETTLES_MS);

	run->cluster->deadline_ms = 0;
	while (poller_next(&poller, err)) {
		_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
		bool settled;

		cluster_state_release(&run->outcome);
		if (run->ops->observe(run->ops->context, &run->outcome, err) < 0)
			return -1;
		assess(&run->outcome, &assessment);
		settled = assessment.verdict == VERDICT_HEALTHY;
		if (!settled && may_join && clock_monotonic_ms() < run->options.deadline_ms &&
		    must_join_again(run, &run->outcome)) {
			may_join = false;
			if (complete(run, err) < 0)
				return -1;
			poller.deadline_ms = clock_monotonic_ms() + SETTLES_MS;
			poller.at_once = true;
		} else if (settled || poller_is_late(&poller)) {
			return 0;
		}
	}
	return -1;
}

/* Saves the copies that the user has requested, and the history that the restarts would erase. */
static int save_first(struct recovery_run *run, struct err *err)
{
	const enum recovery_kind kind = run->observation.recovery.kind;

	renew_clock(run);
	if (run->directory && kind == RECOVERY_GO && save_raft(run, run->directory, err) < 0)
		return -1;
	if (save_snapshot(run, err) < 0)
		return -1;
	return kind == RECOVERY_TIDY ? 0 : goal_save_history(run->cluster, &run->user.progress, err);
}

int recovery_run_execute(struct recovery_run *run, struct err *err)
{
	const struct recovery *agreed = &run->observation.recovery;
	const bool adds_servers = agreed->kind != RECOVERY_TIDY;

	if (save_first(run, err) < 0)
		return -1;
	renew_clock(run);
	if (recovery_apply(run->ops, &run->options, agreed, &run->begun, err) < 0)
		return -1;
	run->has_leader = true;
	run->clear(run->context);
	if (adds_servers && complete(run, err) < 0)
		return -1;
	return await_health(run, adds_servers, err);
}
