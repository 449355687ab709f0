/* This file implements the two loops of tasks/failover/drill.h, which run before and after the crash. */
#include "tasks/failover/drill.h"

#include "consul/plan/start_guard.h"
#include "consul/run/poller.h"
#include "util/mem.h"
#include "util/str.h"

/* If the last observation is older than this, the cluster is observed again before the crash. */
#define STALE_MS ((int64_t)3 * 1000)

struct drill_run {
	const struct cluster_ops *ops;
	const struct drill_options *options;
	struct poller poller;
	struct cluster_state state; /* The most recent observation. */
	int64_t begun_ms;           /* The time at which the current call of poller_run started. */
	const char *pod;            /* The server that is chosen for the crash, or NULL. Borrowed from state. */
	struct drill *drill;
	int64_t crashed_ms;
	struct err doubt; /* Set if it is unknown whether the crash request succeeded. */
};

static int observe_cluster(void *context, struct err *err)
{
	struct drill_run *run = context;

	return poller_observe(run->ops, &run->state, err);
}

static void on_wait(void *context, const char *text, bool again)
{
	const struct drill_run *run = context;

	(void)again;
	if (run->options->wait)
		run->options->wait(run->options->context, text);
}

static int run_poller(struct drill_run *run, poller_act_fn *act, int64_t interval_ms, struct err *err)
{
	int status;

	run->poller = poller_on_ops(run->ops, interval_ms, run->options->deadline_ms);
	run->poller.wait = on_wait;
	run->poller.context = run;
	run->poller.grace_ms = RECONCILE_GRACE_MS;
	run->begun_ms = poller_now(&run->poller);
	status = poller_run(&run->poller, observe_cluster, act, err);
	poller_release(&run->poller);
	return status;
}

/* ----------------------------------------------------------------------------------------- before the crash */

/* This poller_act_fn chooses the server to crash. It ends the polling loop once drill_check allows the crash. */
static int choose(void *context, bool *ret_over, struct err *err)
{
	struct drill_run *run = context;
	int64_t now_ms = poller_now(&run->poller);
	_cleanup_(decision_release) struct decision decision = DECISION_INIT;

	drill_check(&run->state, run->options->pod, &run->pod, &decision);
	*ret_over = run->pod != NULL;
	if (decision.kind == DECISION_REFUSE && decision.is_transient && now_ms - run->begun_ms < RECONCILE_GRACE_MS &&
	    now_ms < run->options->deadline_ms)
		poller_wait(&run->poller, decision.text);
	else if (decision.kind == DECISION_REFUSE)
		return decision_refusal(&decision, err);
	return 0;
}

/* Fails if the chosen server would not start again after the crash (safety rule 8 in consul/plan/plan.h). */
static int check_start(struct drill_run *run, struct err *err)
{
	const struct cluster_ops *ops = run->ops;

	if (ops->check_start && ops->check_start(ops->context, &run->state, err) < 0)
		return -1;
	return start_guard_guard_crash(&run->state, cluster_state_server_by_name(&run->state, run->pod), err);
}

int drill_observe(const struct cluster_ops *ops, const struct drill_options *options, struct cluster_state *ret_state,
                  const char **ret_pod, struct err *err)
{
	struct drill_run run = { .ops = ops, .options = options, .state = CLUSTER_STATE_INIT };
	int status = run_poller(&run, choose, RECONCILE_INTERVAL_MS, err);

	if (status == 0)
		status = check_start(&run, err);
	*ret_state = run.state;
	*ret_pod = status == 0 ? run.pod : NULL;
	return status;
}

/*
 * Repeats the checks on a fresh observation, because starting the probe and acquiring the Lease may have taken a long
 * time. Fails if a different server would now be chosen.
 */
static int choose_again(struct drill_run *run, struct err *err)
{
	_cleanup_free_ char *chosen = xstrdup(run->pod);

	if (run_poller(run, choose, RECONCILE_INTERVAL_MS, err) < 0)
		return -1;
	if (str_equal(run->pod, chosen))
		return 0;
	err_set(err, ERR_CONFLICT, "no server was crashed: the leader changed from %s to %s", chosen, run->pod);
	return err_hint(err, "try again, or specify a server with --pod");
}

/* ------------------------------------------------------------------------------------------------ the crash */

static int crash_it(struct drill_run *run, struct err *err)
{
	const struct server *server = cluster_state_server_by_name(&run->state, run->pod);
	_cleanup_free_ char *data_dir = data_volume_path(server);
	struct crash_order order = { .pod = run->pod, .data_dir = data_dir };
	struct err *doubt = &run->doubt;
	int64_t sent_ms = poller_now(&run->poller);
	int status;

	drill_begin(&run->state, run->pod, run->drill);
	status = reconcile_crash(run->ops, &run->state, &order, 1, doubt);
	run->crashed_ms = sent_ms + (poller_now(&run->poller) - sent_ms) / 2;
	err_release(&order.err);
	run->drill->in_doubt = status < 0 && err_is_transient(doubt);
	if (status == 0 || run->drill->in_doubt)
		return 0;
	if (doubt->kind != ERR_INTERRUPTED)
		drill_release(run->drill);
	return err_move(err, doubt);
}

/* ------------------------------------------------------------------------------------------------ after it */

static void notify(const struct drill_run *run, unsigned marks)
{
	if (run->options->notify)
		run->options->notify(run->options->context, run->drill, marks);
}

/*
 * Returns the deadline of the polling loop. If it is unknown whether the crash request took effect (drill->in_doubt),
 * the loop ends at most DRILL_DOUBT_MS after the request, and assumes that no crash happened.
 */
static int64_t deadline_of(const struct drill_run *run)
{
	int64_t doubt_ms = run->crashed_ms + DRILL_DOUBT_MS;

	return run->drill->in_doubt && doubt_ms < run->options->deadline_ms ? doubt_ms : run->options->deadline_ms;
}

/* This poller_act_fn finishes the loop when all expected events have happened. */
static int follow(void *context, bool *ret_over, struct err *err)
{
	struct drill_run *run = context;

	(void)err;
	notify(run, drill_take(run->drill, &run->state, poller_now(&run->poller) - run->crashed_ms));
	run->poller.deadline_ms = deadline_of(run);
	*ret_over = drill_is_over(run->drill);
	return 0;
}

static int explain_timeout(struct drill_run *run, struct err *err)
{
	const struct drill *drill = run->drill;
	_cleanup_strv_ struct strv missing = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	err_release(err);
	if (drill->in_doubt) {
		err_move(err, &run->doubt);
		return err_wrap(err, "%s does not seem to have crashed", drill->victim);
	}
	drill_list_missing(drill, &missing);
	list = strv_join(&missing, "; ", "; ");
	return err_set(err, ERR_TIMEOUT, "timed out after the crash of %s; these events have not been observed yet: %s",
	               drill->victim, list);
}

int drill_run(const struct cluster_ops *ops, const struct drill_options *options, struct drill *ret_drill,
              struct err *err)
{
	struct drill_run run = {
		.ops = ops, .options = options, .state = CLUSTER_STATE_INIT, .drill = ret_drill, .doubt = ERR_INIT
	};
	int status = run_poller(&run, choose, RECONCILE_INTERVAL_MS, err);
	int64_t seen_ms = poller_now(&run.poller);

	if (status == 0)
		status = check_start(&run, err);
	if (status == 0 && options->prepare)
		status = options->prepare(options->context, &run.state, run.pod, err);
	if (status == 0)
		status = ops->check_lease(ops->context, err);
	if (status == 0 && poller_now(&run.poller) - seen_ms > STALE_MS)
		status = choose_again(&run, err);
	if (status == 0)
		status = crash_it(&run, err);
	if (status == 0) {
		notify(&run, 0);
		status = run_poller(&run, follow, DRILL_INTERVAL_MS, err);
		if (status < 0 && poller_is_late(&run.poller) && err->kind == ERR_TIMEOUT)
			status = explain_timeout(&run, err);
	}
	cluster_state_release(&run.state);
	err_release(&run.doubt);
	return status;
}
