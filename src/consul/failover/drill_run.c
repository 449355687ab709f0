/* The loops of include/consul/failover/drill.h: before the crash, and after it. */
#include "consul/failover/drill.h"

#include "consul/plan/start_guard.h"
#include "consul/run/poller.h"
#include "util/mem.h"
#include "util/str.h"

/* No server is crashed because of an older snapshot. */
#define STALE_MS ((int64_t)3 * 1000)

struct drilling {
	const struct world *world;
	const struct drill_options *options;
	struct turns turns;
	struct snapshot snapshot; /* the last one */
	int64_t begun_ms;         /* the present loop */
	const char *pod;          /* the server that may be crashed; NULL: none. Borrowed from snapshot */
	struct drill *drill;
	int64_t crashed_ms;
	struct err doubt; /* why it is not known whether the server has crashed; empty: it has */
};

static int observe_cluster(void *context, struct err *err)
{
	struct drilling *drilling = context;

	return turns_observe(&drilling->turns, &drilling->snapshot, err);
}

static void on_wait(void *context, const char *text, bool again)
{
	const struct drilling *drilling = context;

	(void)again;
	if (drilling->options->wait)
		drilling->options->wait(drilling->options->context, text);
}

static int run_turns(struct drilling *drilling, int (*act_on)(void *context, bool *ret_over, struct err *err),
                     int64_t interval_ms, struct err *err)
{
	int status;

	drilling->turns = (struct turns){
		.world = drilling->world,
		.observe = observe_cluster,
		.act = act_on,
		.wait = on_wait,
		.context = drilling,
		.deadline_ms = drilling->options->deadline_ms,
		.interval_ms = interval_ms,
		.patience_ms = ACT_PATIENCE_MS,
	};
	drilling->begun_ms = turns_now(&drilling->turns);
	status = turns_run(&drilling->turns, err);
	turns_release(&drilling->turns);
	return status;
}

/* ----------------------------------------------------------------------------------------- before the crash */

/* A turns.act: over when a server may be crashed. */
static int choose(void *context, bool *ret_over, struct err *err)
{
	struct drilling *drilling = context;
	int64_t now_ms = turns_now(&drilling->turns);
	struct plan plan = PLAN_INIT;
	int status = 0;

	drill_check(&drilling->snapshot, drilling->options->pod, &drilling->pod, &plan);
	*ret_over = drilling->pod != NULL;
	if (plan.kind == PLAN_REFUSE && plan.may_pass && now_ms - drilling->begun_ms < ACT_PATIENCE_MS &&
	    now_ms < drilling->options->deadline_ms)
		turns_wait(&drilling->turns, plan.text);
	else if (plan.kind == PLAN_REFUSE)
		status = plan_refusal(&plan, err);
	plan_release(&plan);
	return status;
}

/* Rule 8 for the server that was chosen. */
static int check_comeback(struct drilling *drilling, struct err *err)
{
	const struct world *world = drilling->world;

	if (world->foresee && world->foresee(world->context, &drilling->snapshot, err) < 0)
		return -1;
	return comeback_guard_crash(&drilling->snapshot, snapshot_server_by_name(&drilling->snapshot, drilling->pod),
	                            err);
}

int drill_look(const struct world *world, const struct drill_options *options, struct snapshot *ret_snapshot,
               const char **ret_pod, struct err *err)
{
	struct drilling drilling = { .world = world, .options = options, .snapshot = SNAPSHOT_INIT };
	int status = run_turns(&drilling, choose, ACT_INTERVAL_MS, err);

	if (status == 0)
		status = check_comeback(&drilling, err);
	*ret_snapshot = drilling.snapshot;
	*ret_pod = status == 0 ? drilling.pod : NULL;
	return status;
}

/* The probe and the Lease may have taken long: the server is crashed only if a fresh snapshot allows it. */
static int choose_again(struct drilling *drilling, struct err *err)
{
	_cleanup_free_ char *chosen = xstrdup(drilling->pod);

	if (run_turns(drilling, choose, ACT_INTERVAL_MS, err) < 0)
		return -1;
	if (str_equal(drilling->pod, chosen))
		return 0;
	err_set(err, ERR_CONFLICT, "no server was crashed: the leader was %s, and now is %s", chosen, drilling->pod);
	return err_hint(err, "try again, or name a server with --pod");
}

/* ------------------------------------------------------------------------------------------------ the crash */

static int crash_it(struct drilling *drilling, struct err *err)
{
	const struct server *server = snapshot_server_by_name(&drilling->snapshot, drilling->pod);
	_cleanup_free_ char *data_dir = remains_data_dir(server);
	struct crash_order order = { .pod = drilling->pod, .data_dir = data_dir };
	struct err *doubt = &drilling->doubt;
	int64_t sent_ms = turns_now(&drilling->turns);
	int status;

	drill_begin(&drilling->snapshot, drilling->pod, drilling->drill);
	status = act_crash(drilling->world, &drilling->snapshot, &order, 1, doubt);
	drilling->crashed_ms = sent_ms + (turns_now(&drilling->turns) - sent_ms) / 2;
	err_release(&order.err);
	drilling->drill->in_doubt = status < 0 && err_leaves_open(doubt);
	if (status == 0 || drilling->drill->in_doubt)
		return 0;
	if (doubt->kind != ERR_INTERRUPTED)
		drill_release(drilling->drill);
	return err_move(err, doubt);
}

/* ------------------------------------------------------------------------------------------------ after it */

static void tell(const struct drilling *drilling, unsigned marks)
{
	if (drilling->options->tell)
		drilling->options->tell(drilling->options->context, drilling->drill, marks);
}

/* A crash that shows nowhere by then did not happen. */
static int64_t deadline_of(const struct drilling *drilling)
{
	int64_t doubt_ms = drilling->crashed_ms + DRILL_DOUBT_MS;

	return drilling->drill->in_doubt && doubt_ms < drilling->options->deadline_ms ? doubt_ms
	                                                                              : drilling->options->deadline_ms;
}

/* A turns.act: over when all has happened. */
static int follow(void *context, bool *ret_over, struct err *err)
{
	struct drilling *drilling = context;

	(void)err;
	tell(drilling,
	     drill_take(drilling->drill, &drilling->snapshot, turns_now(&drilling->turns) - drilling->crashed_ms));
	drilling->turns.deadline_ms = deadline_of(drilling);
	*ret_over = drill_is_over(drilling->drill);
	return 0;
}

static int explain_timeout(struct drilling *drilling, struct err *err)
{
	const struct drill *drill = drilling->drill;
	_cleanup_strv_ struct strv missing = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	err_release(err);
	if (drill->in_doubt) {
		err_move(err, &drilling->doubt);
		return err_wrap(err, "%s does not seem to have crashed", drill->victim);
	}
	drill_list_missing(drill, &missing);
	list = strv_join(&missing, "; ", "; ");
	return err_set(err, ERR_TIMEOUT, "timed out after the crash of %s; not seen yet: %s", drill->victim, list);
}

int drill_run(const struct world *world, const struct drill_options *options, struct drill *ret_drill, struct err *err)
{
	struct drilling drilling = {
		.world = world, .options = options, .snapshot = SNAPSHOT_INIT, .drill = ret_drill, .doubt = ERR_INIT
	};
	int status = run_turns(&drilling, choose, ACT_INTERVAL_MS, err);
	int64_t seen_ms = turns_now(&drilling.turns);

	if (status == 0)
		status = check_comeback(&drilling, err);
	if (status == 0 && options->prepare)
		status = options->prepare(options->context, &drilling.snapshot, drilling.pod, err);
	if (status == 0)
		status = world->keep(world->context, err);
	if (status == 0 && turns_now(&drilling.turns) - seen_ms > STALE_MS)
		status = choose_again(&drilling, err);
	if (status == 0)
		status = crash_it(&drilling, err);
	if (status == 0) {
		tell(&drilling, 0);
		status = run_turns(&drilling, follow, DRILL_INTERVAL_MS, err);
		if (status < 0 && turns_now(&drilling.turns) >= drilling.turns.deadline_ms && err->kind == ERR_TIMEOUT)
			status = explain_timeout(&drilling, err);
	}
	snapshot_release(&drilling.snapshot);
	err_release(&drilling.doubt);
	return status;
}
