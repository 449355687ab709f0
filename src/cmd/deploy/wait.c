/* The second half of `deploy`: waits until all servers vote, then shows their health. */

#include <stdlib.h>

#include "cmd/common/examine.h"
#include "cmd/common/live_progress.h"
#include "cmd/deploy/wait.h"
#include "cmd/screen/health.h"
#include "consul/deploy/deploy.h"
#include "consul/deploy/unjoined.h"
#include "consul/health/assess.h"
#include "consul/health/diagnosis.h"
#include "consul/plan/data_guard.h"
#include "consul/run/ops_kube.h"
#include "consul/run/poller.h"
#include "consul/security/acl.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

#define INTERVAL_MS 1000
/* Deleting a pod, or telling a server to join. */
#define ORDER_TIMEOUT_MS 15000
/* Bootstrapping ACLs, and making the servers' tokens. */
#define ACL_TIMEOUT_MS 30000
/* How long a server may be stuck (its image cannot be pulled) before deploy gives up. */
#define STUCK_MS 60000
/* How long to wait for HEALTHY when all servers are voting: a member that left may still show. */
#define SETTLE_MS 10000

struct set_wait {
	const struct cmd_context *context;
	struct consul_cluster *cluster;
	const char *name;
	bool acls;         /* still to be set up */
	bool acls_changed; /* since the last observation */
	bool reset_acls;
	bool existed;
	bool answered; /* in one of the observations, a server named the leader */
	int64_t started_ms;
	struct poller poller; /* waiting_for: the summary of the last observation */
	int64_t most_steps;   /* see note_progress */
	uint64_t least_lag;
	int64_t stuck_since_ms; /* CLOCK_NEVER: not stuck */
	int64_t done_since_ms;  /* CLOCK_NEVER: not done */
	struct term_live live;
	char *acl_failure;   /* why ACLs are not set up yet, although the servers are ready; NULL: they are not */
	char *by_hand;       /* the command that deletes the old pods that block the update; NULL: none do */
	bool may_not_delete; /* Kubernetes refused it */
	char *unjoined;      /* the unjoined servers of the last observation (deploy_unjoined_key); NULL: none */
};

struct observation {
	struct cluster_state state;
	struct assessment assessment;
	struct deploy_progress progress;
};

#define OBSERVATION_INIT                                                                                               \
	{                                                                                                              \
		.state = CLUSTER_STATE_INIT, .assessment = ASSESSMENT_INIT, .progress = DEPLOY_PROGRESS_INIT           \
	}

static void observation_release(struct observation *observation)
{
	deploy_progress_release(&observation->progress);
	assessment_release(&observation->assessment);
	cluster_state_release(&observation->state);
}

static int observe_set(struct set_wait *wait, struct observation *ret_observation, struct err *err)
{
	int64_t deadline_ms = clock_sooner(wait->poller.deadline_ms, CLUSTER_OBSERVE_MS);

	if (cluster_observe(wait->cluster, OBSERVE_LOGS | OBSERVE_COMMITS | OBSERVE_DIAGNOSTICS,
	                    deadline_ms - clock_monotonic_ms(), &ret_observation->state, err) < 0)
		return -1;
	assess(&ret_observation->state, &ret_observation->assessment);
	deploy_progress(&ret_observation->state, &ret_observation->assessment, &ret_observation->progress);
	return deploy_explain(wait->cluster->client, &ret_observation->state, &ret_observation->progress, deadline_ms,
	                      err);
}

/* ------------------------------------------------------------------------------------------ showing */

static void show(struct set_wait *wait, const char *block, const char *summary)
{
	live_show(&wait->live, block, summary);
	poller_wait(&wait->poller, summary);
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
	show(wait, buf_text(&block), progress->summary);
}

static void show_failure(struct set_wait *wait, const struct err *failure)
{
	_cleanup_free_ char *text = err_text(failure);
	_cleanup_free_ char *line = str_visible(text, 0);
	_cleanup_free_ char *block = xasprintf("%s\n", line);

	show(wait, block, line);
}

static void print_health(struct set_wait *wait, const struct observation *observation)
{
	const struct cmd_context *context = wait->context;
	struct health_screen_options options = { .program = context->program->name };
	_cleanup_buf_ struct buf out = BUF_TEXT;

	term_live_clear(&wait->live);
	health_screen(&observation->state, &observation->assessment, &options, &context->output_term, &out);
	fprintf(context->output, "\n%s", buf_text(&out));
}

/* ------------------------------------------------------------------------------------------ judging */

static int hint_by_hand(const struct set_wait *wait, struct err *err)
{
	return err_hint(err, "Kubernetes does not replace these pods by itself; to have them recreated: %s",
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

/* For the user: old pods that will not run again, and those that deploy may not delete. */
static void note_by_hand(struct set_wait *wait, const struct observation *observation,
                         const struct deploy_stuck_pods *never_ran)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *names = NULL;

	for (size_t i = 0; i < never_ran->count; i++)
		strv_add(&pods, never_ran->servers[i]->name);
	for (size_t i = 0; i < observation->progress.waiting_count; i++) {
		const struct deploy_waiting *server = &observation->progress.waiting[i];

		if (server->old && server->broken && !strv_contains(&pods, server->server))
			strv_add(&pods, server->server);
	}
	names = strv_join(&pods, " ", " ");
	replace_string(&wait->by_hand, pods.count == 0 ? NULL
	                                               : printed_text(cluster_target(wait->cluster),
	                                                              "kubectl delete pod %s {namespace}", names));
}

static void notify_refusal(struct set_wait *wait, const struct server *server, const struct err *refusal)
{
	_cleanup_free_ char *text = err_text(refusal), *shown = str_visible(text, 0);
	_cleanup_free_ char *line =
	    xasprintf("pod/%s never ran and blocks the update, but cannot be deleted: %s; to delete it: %s",
	              server->name, shown, wait->by_hand);

	live_log(&wait->live, line);
}

/* One pod at a time: the next observation shows the result. */
static int delete_first(struct set_wait *wait, const struct observation *observation,
                        const struct deploy_stuck_pods *never_ran, struct err *err)
{
	const struct server *server = never_ran->servers[0];
	struct err failure = ERR_INIT;
	bool deleted = false;

	if (data_guard_pod(&observation->state, server, err) < 0 || cluster_check_lease(wait->cluster, err) < 0)
		return -1;
	if (ops_kube_delete_pod(wait->cluster->client, &observation->state, server,
	                        clock_monotonic_ms() + ORDER_TIMEOUT_MS, &deleted, &failure) < 0) {
		if (failure.kind != ERR_FORBIDDEN)
			return err_move(err, &failure);
		wait->may_not_delete = true;
		notify_refusal(wait, server, &failure);
		err_release(&failure);
	}
	if (deleted) {
		_cleanup_free_ char *line =
		    xasprintf("pod/%s deleted (it never ran, and is recreated from the new template)", server->name);

		live_log(&wait->live, line);
	}
	return 0;
}

static int join(struct set_wait *wait, const struct deploy_unjoined *unjoined, size_t index, struct err *err)
{
	const char *server = unjoined->servers[index]->name, *target = unjoined->target->name;
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_free_ char *line = NULL, *shown = NULL;

	if (cluster_check_lease(wait->cluster, err) < 0)
		return -1;
	if (deploy_join(wait->cluster->client, unjoined->servers[index], unjoined->target, &wait->cluster->access,
	                clock_monotonic_ms() + ORDER_TIMEOUT_MS, &failure) == 0) {
		line = xasprintf("%s joined to %s (they had not found each other)", server, target);
	} else if (failure.kind == ERR_INTERRUPTED) {
		return err_move(err, &failure);
	} else {
		shown = str_visible(failure.message, 0);
		line = xasprintf("%s cannot be joined to %s: %s", server, target, shown);
	}
	live_log(&wait->live, line);
	return 0;
}

/* Joins servers that are unjoined in two observations in a row; then waits for two more. */
static int join_unjoined(struct set_wait *wait, const struct observation *observation, struct err *err)
{
	struct deploy_unjoined unjoined = DEPLOY_UNJOINED_INIT;
	char *key;
	bool again;
	int status = 0;

	deploy_unjoined(&observation->state, &unjoined);
	key = deploy_unjoined_key(&unjoined);
	again = key && str_equal(key, wait->unjoined);
	for (size_t i = 0; again && status == 0 && i < unjoined.count; i++)
		status = join(wait, &unjoined, i, err);
	if (again)
		replace_string(&key, NULL);
	replace_string(&wait->unjoined, key);
	deploy_unjoined_release(&unjoined);
	return status;
}

static void notify_line(void *context, const char *line)
{
	struct set_wait *wait = context;

	wait->acls_changed = true;
	live_log(&wait->live, line);
}

static void notify_acl_failure(struct set_wait *wait, const struct err *failure)
{
	_cleanup_free_ char *text = err_text(failure), *shown = str_visible(text, 0);
	_cleanup_free_ char *line = xasprintf("ACLs are not changed: %s%s%s", shown, failure->hint ? "; " : "",
	                                      failure->hint ? failure->hint : "");

	live_log(&wait->live, line);
}

/* When there is a leader: no server is ready before its probe has a token. */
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
	/* If the servers are ready, they have their tokens: this is only a warning. */
	if (failure.kind == ERR_INTERRUPTED || !wait->existed || !observation->progress.done || wait->reset_acls)
		return err_move(err, &failure);
	notify_acl_failure(wait, &failure);
	wait->acls = false;
	return 0;
}

static int repair(struct set_wait *wait, const struct observation *observation, struct err *err)
{
	struct deploy_stuck_pods never_ran = DEPLOY_STUCK_PODS_INIT;
	int status = 0;

	deploy_stuck_pods(&observation->state, &never_ran);
	note_by_hand(wait, observation, &never_ran);
	if (never_ran.count > 0 && !wait->may_not_delete)
		status = delete_first(wait, observation, &never_ran, err);
	deploy_stuck_pods_release(&never_ran);
	return status < 0 ? -1 : join_unjoined(wait, observation, err);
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

/* Only a new best counts: a server that crashes again and again makes no progress. */
static void note_progress(struct set_wait *wait, const struct observation *observation)
{
	const struct server *leader = observation->assessment.leader;
	uint64_t newest = leader ? leader->view.self.commit_index : 0, lag = 0;
	int64_t steps = observation->progress.voters + observation->progress.updated;

	for (size_t i = 0; i < observation->state.server_count; i++) {
		const struct agent_view *view = &observation->state.servers[i].view;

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

/* Acts on one observation. *ret_over: the wait is over. */
static int judge(struct set_wait *wait, const struct observation *observation, bool *ret_over, int *ret_exit_code,
                 struct err *err)
{
	const struct deploy_progress *progress = &observation->progress;
	bool is_unknown = observation->assessment.verdict == VERDICT_UNKNOWN;

	note_progress(wait, observation);
	wait->stuck_since_ms = since(wait->stuck_since_ms, progress->stuck);
	/* Servers that can be asked are not judged by an observation in which none of them answers. */
	wait->answered |= observation->assessment.leader_name != NULL;
	wait->done_since_ms = since(wait->done_since_ms, progress->done && !(is_unknown && wait->answered));
	wait->acls_changed = false;
	if (set_up_acls(wait, observation, err) < 0)
		return -1;
	/* What the servers answered before that is out of date. */
	if (progress->done && !wait->acls && !wait->acls_changed &&
	    (observation->assessment.verdict == VERDICT_HEALTHY || lasted(wait->done_since_ms, SETTLE_MS))) {
		print_health(wait, observation);
		*ret_exit_code = health_exit_code(observation->assessment.verdict);
		*ret_over = true;
		return 0;
	}
	show_progress(wait, progress);
	if (repair(wait, observation, err) < 0)
		return -1;
	return lasted(wait->stuck_since_ms, STUCK_MS) ? give_up(wait, progress, err) : 0;
}

/* A transient failure to observe, or to renew the Lease, is shown; the next turn tries again. */
static int take_turn(struct set_wait *wait, bool *ret_over, int *ret_exit_code, struct err *err)
{
	_cleanup_(observation_release) struct observation observation = OBSERVATION_INIT;

	if (poller_next(&wait->poller, err) && observe_set(wait, &observation, err) == 0)
		return judge(wait, &observation, ret_over, ret_exit_code, err);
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
	return err_hint(err, "what was applied stays, and Kubernetes continues; to see what is wrong: %s", health);
}

static int wait_for_set(struct set_wait *wait, int *ret_exit_code, struct err *err)
{
	bool over = false;

	do {
		if (take_turn(wait, &over, ret_exit_code, err) < 0)
			return -1;
	} while (!over && !poller_is_last(&wait->poller));
	return over ? 0 : time_is_up(wait, err);
}

/* Without ACLs no server becomes ready, and only deploy sets them up. */
static void hint_to_go_on(const struct set_wait *wait, struct err *err)
{
	const char *command = wait->reset_acls ? "deploy --reset-acls" : "deploy";
	_cleanup_free_ char *again =
	    printed_command(cluster_target(wait->cluster), wait->acls ? command : "health --wait");

	cmd_end_line(wait->context, err);
	err_hint(err, "what was applied stays, and Kubernetes continues; to go on from here: %s", again);
}

int deploy_wait(const struct cmd_context *context, struct consul_cluster *cluster,
                const struct deploy_wait_options *options, int *ret_exit_code, struct err *err)
{
	struct set_wait wait = {
		.context = context,
		.cluster = cluster,
		.name = cluster->name,
		.acls = options->acls,
		.reset_acls = options->reset_acls,
		.existed = options->exists,
		.started_ms = clock_monotonic_ms(),
		.poller = poller_on(cluster, INTERVAL_MS, clock_later(options->deadline_ms, cluster->idle_ms)),
		.stuck_since_ms = CLOCK_NEVER,
		.done_since_ms = CLOCK_NEVER,
	};
	int status;

	live_begin(&wait.live, cluster, context->messages, &context->messages_term);
	status = wait_for_set(&wait, ret_exit_code, err);
	if (status < 0 && err->kind == ERR_INTERRUPTED)
		hint_to_go_on(&wait, err);
	live_end(&wait.live, cluster);
	if (status < 0)
		(void)examine_after_failure(context, cluster, err);
	poller_release(&wait.poller);
	free(wait.acl_failure);
	free(wait.by_hand);
	free(wait.unjoined);
	return status;
}
