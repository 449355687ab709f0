#include "tasks/deploy/run/wait.h"

#include <stdlib.h>

#include "tasks/advice/advice.h"
#include "tasks/deploy/run/progress.h"
#include "consul/health/assess.h"
#include "consul/health/diagnosis.h"
#include "consul/plan/unblock.h"
#include "consul/run/ops_kube.h"
#include "consul/run/poller.h"
#include "consul/run/reconcile.h"
#include "consul/security/acl.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

#define INTERVAL_MS 1000
/* If the servers' status has not changed for QUIET_MS, deploy observes them only every QUIET_INTERVAL_MS. */
#define QUIET_MS          10000
#define QUIET_INTERVAL_MS 3000
/* While the status does not change, deploy looks for the cause at this interval, as `health` would. */
#define CAUSE_INTERVAL_MS 15000
/* This is the timeout for bootstrapping ACLs and creating the servers' tokens. */
#define ACL_TIMEOUT_MS 30000
/* deploy fails if a server is stuck for this long, for example because its image cannot be pulled. */
#define STUCK_MS 60000

struct set_wait {
	const struct deploy_wait_output *output;
	struct consul_cluster *cluster;
	const char *name;
	bool acls;         /* ACLs still need to be set up. */
	bool acls_changed; /* The ACL setup has changed something since the last observation. */
	bool reset_acls;
	bool existed;
	enum finding_id omitted;
	enum verdict verdict;
	bool answered; /* A server has reported a leader in at least one observation. */
	int64_t started_ms;
	int64_t changed_ms; /* When the summary last changed. */
	/* When to look for the cause of the wait. CLOCK_NEVER if no server is awaited, or the cause has been shown. */
	int64_t cause_due_ms;
	struct poller poller; /* Its waiting_for member holds the summary of the last observation. */
	int64_t most_steps;   /* The highest progress score of any observation so far; see note_progress. */
	uint64_t least_lag;
	int64_t stuck_since_ms; /* CLOCK_NEVER if no server is stuck. */
	int64_t done_since_ms;  /* CLOCK_NEVER if the rollout is not done. */
	char *acl_failure;      /* Why the ACL setup failed although the servers are ready, or NULL. */
	char *by_hand;          /* The command that deletes the outdated pods that block the update, or NULL. */
	struct goal unblock;
	bool was_blocked; /* The update was blocked in the previous observation. */
};

struct observation {
	struct cluster_state state;
	struct assessment assessment;
	struct deploy_progress progress;
	bool is_investigated;
};

static void observation_release(struct observation *observation)
{
	deploy_progress_release(&observation->progress);
	assessment_release(&observation->assessment);
	cluster_state_release(&observation->state);
}

static int observe_set(struct set_wait *wait, struct observation *ret_observation, struct err *err)
{
	int64_t deadline_ms = clock_sooner(wait->poller.deadline_ms, CLUSTER_OBSERVE_MS);
	int status;

	wait->cluster->is_polling = true;
	status = cluster_observe(wait->cluster, OBSERVE_LOGS | OBSERVE_COMMITS | OBSERVE_DIAGNOSTICS,
	                         deadline_ms - clock_monotonic_ms(), &ret_observation->state, err);
	wait->cluster->is_polling = false;
	if (status < 0)
		return -1;
	ret_observation->is_investigated = clock_monotonic_ms() >= wait->cause_due_ms;
	if (ret_observation->is_investigated && cluster_investigate(wait->cluster, &ret_observation->state, err) < 0)
		return -1;
	advice_assess(&ret_observation->state, &ret_observation->assessment);
	deploy_progress(&ret_observation->state, &ret_observation->assessment, &ret_observation->progress);
	return deploy_explain(wait->cluster->client, &ret_observation->state, &ret_observation->progress, deadline_ms,
	                      err);
}

/* ------------------------------------------------------------------------------------------ showing */

/* Prints the causes once for each status of the servers. Call this function before show_progress. */
static void show_causes(struct set_wait *wait, const struct observation *observation)
{
	const struct deploy_progress *progress = &observation->progress;
	const bool has_changed = !str_equal(progress->summary, wait->poller.waiting_for);
	_cleanup_strv_ struct strv lines = STRV_INIT;

	if (!has_changed && !observation->is_investigated)
		return;
	if (!has_changed)
		deploy_progress_causes(progress, &observation->assessment, &lines);
	ARRAY_FOR_EACH (line, lines.items, lines.count)
		wait->output->log(wait->output->context, *line);
	if (lines.count > 0 || progress->waiting_count == 0)
		wait->cause_due_ms = CLOCK_NEVER;
	else
		wait->cause_due_ms = clock_monotonic_ms() + CAUSE_INTERVAL_MS;
}

static void show_progress(struct set_wait *wait, const struct deploy_progress *progress)
{
	_cleanup_free_ char *passed = clock_format_age((clock_monotonic_ms() - wait->started_ms) / 1000);
	_cleanup_free_ char *allowed = clock_format_age((wait->poller.deadline_ms - wait->started_ms) / 1000);
	_cleanup_buf_ struct buf block = BUF_TEXT;

	buf_addf(&block, "Waiting for statefulset.apps/%s: %lld/%lld servers are ready", wait->name,
	         (long long)progress->voters, (long long)progress->wanted);
	if (progress->updates)
		buf_addf(&block, ", %lld/%lld are updated", (long long)progress->updated, (long long)progress->wanted);
	if (wait->cluster->idle_ms > 0)
		buf_addf(&block, " (%s)\n", passed);
	else
		buf_addf(&block, " (%s of %s)\n", passed, allowed);
	for (size_t i = 0; i < progress->waiting_count; i++)
		buf_addf(&block, "  %s: %s\n", progress->waiting[i].server, progress->waiting[i].reason);
	wait->output->show(wait->output->context, buf_text(&block), progress->summary);
	if (poller_wait(&wait->poller, progress->summary))
		wait->changed_ms = clock_monotonic_ms();
	wait->poller.interval_ms = clock_monotonic_ms() - wait->changed_ms < QUIET_MS ? INTERVAL_MS : QUIET_INTERVAL_MS;
}

static void show_failure(struct set_wait *wait, const struct err *failure)
{
	_cleanup_free_ char *text = err_text(failure);
	_cleanup_free_ char *line = str_visible(text, 0);
	_cleanup_free_ char *block = xasprintf("%s\n", line);

	wait->output->show(wait->output->context, block, line);
	poller_wait(&wait->poller, line);
}

/* ------------------------------------------------------------------------------------------ judging */

static int hint_by_hand(const struct set_wait *wait, struct err *err)
{
	return err_hint(err, "Kubernetes does not replace these pods automatically; to recreate them: %s",
	                wait->by_hand);
}

static int give_up(struct set_wait *wait, const struct deploy_progress *progress, struct err *err)
{
	const char *server = wait->name;

	for (size_t i = 0; i < progress->waiting_count; i++)
		if (progress->waiting[i].stuck)
			server = progress->waiting[i].server;
	err_set(err, ERR_FAILED, "the servers of statefulset.apps/%s do not start: %s", wait->name, progress->summary);
	if (wait->by_hand && !progress->moving)
		return hint_by_hand(wait, err);
	return printed_hint(err, cluster_target(wait->cluster),
	                    "fix the cause, then deploy again; for details: kubectl describe %s %s {namespace}",
	                    server == wait->name ? "statefulset" : "pod", server);
}

/* ---------------------------------------------------------------------------------------- repairing */

/*
 * Sets wait->by_hand to a command with which the user can delete the pods that block the update. The command includes
 * outdated pods whose container cannot run. It also includes the pods that deploy tries to delete itself, in case the
 * user lacks permission to delete pods.
 */
static void note_by_hand(struct set_wait *wait, const struct observation *observation)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *names = NULL;

	unblock_stuck_pods(&observation->state, &pods);
	ARRAY_FOR_EACH (server, observation->progress.waiting, observation->progress.waiting_count)
		if (server->old && server->broken)
			strv_add_once(&pods, server->server);
	names = strv_join(&pods, " ", " ");
	replace_string(&wait->by_hand, pods.count == 0
	                                   ? NULL
	                                   : printed_text(cluster_target(wait->cluster),
	                                                  "kubectl delete pod %s {namespace} --wait=false", names));
}

static void notify_event(void *context, const struct reconcile_event *event)
{
	struct set_wait *wait = context;
	_cleanup_free_ char *line = str_visible(event->text, 0);

	if (event->kind == RECONCILE_STEP || event->kind == RECONCILE_NOTE)
		wait->output->log(wait->output->context, line);
}

/*
 * Deletes the pods that block the update, but only if two consecutive observations show the problem. A single
 * observation is not enough, because servers that are starting need some time to discover each other.
 */
static int unblock(struct set_wait *wait, const struct observation *observation, struct err *err)
{
	const struct reconcile_options options = { .goal = &wait->unblock,
		                                   .deadline_ms = wait->poller.deadline_ms,
		                                   .notify = notify_event,
		                                   .notify_context = wait };
	_cleanup_(reconcile_result_release) struct reconcile_result result = RECONCILE_RESULT_INIT;
	_cleanup_(decision_release) struct decision decision = DECISION_INIT;
	_cleanup_free_ char *line = NULL;
	const bool was_blocked = wait->was_blocked;
	struct cluster_ops ops;

	note_by_hand(wait, observation);
	plan_next(&observation->state, &wait->unblock, &decision);
	wait->was_blocked = decision.kind != DECISION_DONE && !was_blocked;
	if (decision.kind == DECISION_DONE || !was_blocked)
		return 0;
	ops_kube(wait->cluster, &ops);
	if (reconcile(&ops, &options, &result, err) == 0)
		return 0;
	if (err->kind == ERR_FORBIDDEN && wait->by_hand) {
		wait->unblock.cannot_delete = true;
		line = xasprintf("%s; to delete it: %s", err->message, wait->by_hand);
		wait->output->log(wait->output->context, line);
	} else if (!err_is_transient(err)) {
		return -1;
	}
	err_release(err);
	return 0;
}

static void notify_line(void *context, const char *line)
{
	struct set_wait *wait = context;

	wait->acls_changed = true;
	wait->output->log(wait->output->context, line);
}

static void notify_acl_failure(struct set_wait *wait, const struct err *failure)
{
	_cleanup_free_ char *text = err_text(failure), *shown = str_visible(text, 0);
	_cleanup_free_ char *line = xasprintf("ACLs were not changed: %s%s%s", shown, failure->hint ? "; " : "",
	                                      failure->hint ? failure->hint : "");

	wait->output->log(wait->output->context, line);
}

/*
 * A user without a usable management token may still deploy an existing cluster whose servers are ready. With the
 * default policy allow, they are ready without their tokens, so a failed request or a half-finished setup is an error.
 */
static bool may_skip_acls(const struct set_wait *wait, const struct observation *observation, const struct err *failure)
{
	if (failure->kind == ERR_INTERRUPTED || failure->kind == ERR_FAILED || wait->acls_changed)
		return false;
	return wait->existed && observation->progress.done && !wait->reset_acls;
}

/*
 * Tries to set up ACLs, which succeeds once there is a leader. The setup must run before the servers are ready, because
 * their readiness probe needs a token that the setup creates.
 */
static int set_up_acls(struct set_wait *wait, const struct observation *observation, struct err *err)
{
	const struct progress progress = { .notify = notify_line, .context = wait, .lease = wait->poller.lease };
	_cleanup_err_ struct err failure = ERR_INIT;

	replace_string(&wait->acl_failure, NULL);
	if (!wait->acls)
		return 0;
	if (acl_setup(wait->cluster->client, &observation->state, &wait->cluster->access, &wait->reset_acls, &progress,
	              clock_monotonic_ms() + ACL_TIMEOUT_MS, &failure) == 0) {
		wait->acls = false;
		return 0;
	}
	if (err_is_transient(&failure)) {
		wait->acl_failure = observation->progress.done ? xstrdup(failure.message) : NULL;
		return 0;
	}
	if (!may_skip_acls(wait, observation, &failure))
		return err_move(err, &failure);
	notify_acl_failure(wait, &failure);
	wait->acls = false;
	return 0;
}

/* ---------------------------------------------------------------------------------- observations */

static int64_t since(int64_t since_ms, bool holds)
{
	if (!holds)
		return CLOCK_NEVER;
	return since_ms == CLOCK_NEVER ? clock_monotonic_ms() : since_ms;
}

static bool lasted(int64_t since_ms, int64_t milliseconds)
{
	return since_ms != CLOCK_NEVER && clock_monotonic_ms() - since_ms >= milliseconds;
}

/*
 * Extends the deadline if the servers have made more progress than in any earlier observation. Progress is compared
 * with the best observation, not with the previous one, so that a server that keeps crashing and recovering does not
 * extend the deadline.
 */
static void note_progress(struct set_wait *wait, const struct observation *observation)
{
	const struct server *leader = observation->assessment.leader;
	uint64_t newest = leader ? leader->view.self.commit_index : 0, lag = 0;
	int64_t steps = observation->progress.voters + observation->progress.updated;

	for (size_t i = 0; i < observation->state.server_count; i++) {
		const struct agent_view *view = &observation->state.servers[i].view;

		/* A pod may have had to wait for a new node, and still needs the usual time to start. */
		steps += observation->state.servers[i].pod.node != NULL;
		steps += view->self_known;
		if (view->self.applied_index + LAG_MAX_ENTRIES < newest)
			lag += newest - view->self.applied_index;
	}
	if (steps > wait->most_steps) {
		wait->most_steps = steps;
		wait->least_lag = UINT64_MAX;
	} else if (newest > 0 && lag < wait->least_lag) {
		wait->least_lag = lag;
	} else {
		return;
	}
	wait->poller.deadline_ms = clock_later(wait->poller.deadline_ms, wait->cluster->idle_ms);
}

/* Acts on one observation. Sets *ret_over to true when the wait has finished. */
static int judge(struct set_wait *wait, const struct observation *observation, bool *ret_over, struct err *err)
{
	const struct deploy_progress *progress = &observation->progress;
	bool is_unknown = observation->assessment.verdict == VERDICT_UNKNOWN;

	note_progress(wait, observation);
	wait->stuck_since_ms = since(wait->stuck_since_ms, progress->stuck);
	/*
	 * When the rollout is done, deploy waits up to settle_ms for the verdict HEALTHY. That period starts again if
	 * no server responds (the verdict UNKNOWN) although an earlier observation showed a leader.
	 */
	wait->answered |= observation->assessment.leader_name != NULL;
	wait->done_since_ms = since(wait->done_since_ms, progress->done && !(is_unknown && wait->answered));
	wait->acls_changed = false;
	if (set_up_acls(wait, observation, err) < 0)
		return -1;
	/* If the ACL setup has just changed something, the observation is out of date and is not printed. */
	if (progress->done && !wait->acls && !wait->acls_changed &&
	    (observation->assessment.verdict == VERDICT_HEALTHY || lasted(wait->done_since_ms, progress->settle_ms))) {
		wait->output->finished(wait->output->context, &observation->state, &observation->assessment,
		                       wait->omitted);
		wait->verdict = observation->assessment.verdict;
		*ret_over = true;
		return 0;
	}
	show_causes(wait, observation);
	show_progress(wait, progress);
	if (unblock(wait, observation, err) < 0)
		return -1;
	return lasted(wait->stuck_since_ms, STUCK_MS) ? give_up(wait, progress, err) : 0;
}

/*
 * Observes the servers once, and acts on the result. A transient failure to observe or to renew the Lease is only
 * displayed, and the next iteration tries again.
 */
static int take_turn(struct set_wait *wait, bool *ret_over, struct err *err)
{
	_cleanup_(observation_release) struct observation observation = { .state = CLUSTER_STATE_INIT,
		                                                          .assessment = ASSESSMENT_INIT,
		                                                          .progress = DEPLOY_PROGRESS_INIT };

	if (poller_next(&wait->poller, err) && observe_set(wait, &observation, err) == 0)
		return judge(wait, &observation, ret_over, err);
	if (!err_is_transient(err))
		return -1;
	show_failure(wait, err);
	err_release(err);
	return 0;
}

static int time_is_up(struct set_wait *wait, struct err *err)
{
	_cleanup_free_ char *health = printed_command(cluster_target(wait->cluster), "health");
	const char *summary = wait->poller.waiting_for;

	err_set(err, ERR_TIMEOUT, "timed out waiting for statefulset.apps/%s%s%s%s%s", wait->name, summary ? ": " : "",
	        summary ? summary : "", wait->acl_failure ? "; ACLs are not set up: " : "",
	        wait->acl_failure ? wait->acl_failure : "");
	if (wait->by_hand)
		return hint_by_hand(wait, err);
	return err_hint(
	    err, "the applied changes remain, and Kubernetes continues the rollout; to see what is wrong: %s", health);
}

/*
 * Adds a hint with the command that resumes the run. If ACLs are not set up yet, that command is deploy, because no
 * server becomes ready until deploy has set them up.
 */
static void hint_to_go_on(const struct set_wait *wait, struct err *err)
{
	const char *command = wait->reset_acls ? "deploy --reset-acls" : "deploy";
	_cleanup_free_ char *again =
	    printed_command(cluster_target(wait->cluster), wait->acls ? command : "health --wait");

	err_hint(err, "the applied changes remain, and Kubernetes continues the rollout; to resume: %s", again);
}

int deploy_wait(struct consul_cluster *cluster, const struct deploy_wait_options *options,
                const struct deploy_wait_output *output, enum verdict *ret_verdict, struct err *err)
{
	struct set_wait wait = {
		.output = output,
		.cluster = cluster,
		.name = cluster->name,
		.acls = options->acls,
		.reset_acls = options->reset_acls,
		.existed = options->exists,
		.omitted = options->omitted,
		.started_ms = clock_monotonic_ms(),
		.poller = poller_on(cluster, INTERVAL_MS, clock_later(options->deadline_ms, cluster->idle_ms)),
		.cause_due_ms = CLOCK_NEVER,
		.stuck_since_ms = CLOCK_NEVER,
		.done_since_ms = CLOCK_NEVER,
		.unblock = { .kind = GOAL_UNBLOCK },
	};
	bool over = false;
	int status;

	output->begin(output->context, cluster);
	do
		status = take_turn(&wait, &over, err);
	while (status == 0 && !over && !poller_is_last(&wait.poller));
	if (status == 0 && !over)
		status = time_is_up(&wait, err);
	if (status < 0 && err->kind == ERR_INTERRUPTED)
		hint_to_go_on(&wait, err);
	output->end(output->context, cluster, status < 0 ? err : NULL);
	*ret_verdict = wait.verdict;
	poller_release(&wait.poller);
	free(wait.acl_failure);
	free(wait.by_hand);
	return status;
}
