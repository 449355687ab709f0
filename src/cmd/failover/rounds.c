#include "cmd/common/live_progress.h"
#include "cmd/failover/rounds.h"
#include "cmd/screen/failover.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

/* Time for the probe's first write and read. */
#define PROBE_START_MS ((int64_t)15 * 1000)
/* Time to look up and remove its keys. */
#define PROBE_STOP_MS ((int64_t)8 * 1000)
/* The same after Ctrl-C, while the user waits. */
#define PROBE_STOP_AT_ONCE_MS ((int64_t)3 * 1000)

void failover_begin_clock(struct failover *failover)
{
	change_begin_clock(&failover->base);
	failover->drill.deadline_ms = failover->base.deadline_ms;
}

/* --------------------------------------------------------------------------------------------------- telling */

static void show_wait(void *context, const char *text)
{
	struct failover *failover = context;
	_cleanup_free_ char *visible = str_visible(text, 0);
	_cleanup_free_ char *line = xasprintf("waiting: %s", visible);
	_cleanup_free_ char *block = xasprintf("%s\n", line);

	live_show(&failover->base.live, block, line);
}

/* One line for each event; a terminal also shows in a block what is still missing. */
static void notify(void *context, const struct drill *drill, unsigned marks)
{
	struct failover *failover = context;
	struct term_live *live = &failover->base.live;
	_cleanup_buf_ struct buf block = BUF_TEXT;

	if (drill->observations == 0) {
		int64_t number = failover->wanted > 1 ? (int64_t)failover->count + 1 : 0;
		_cleanup_free_ char *line = failover_screen_crashed(drill, number);

		live_log(live, line);
	}
	for (size_t i = 0; i < DRILL_MARKS; i++) {
		_cleanup_free_ char *line = NULL;

		if (!(marks & (1U << i)))
			continue;
		line = failover_screen_mark(drill, (enum drill_mark_kind)i);
		live_log(live, line);
	}
	if (!live->term.is_tty || live->term.dumb || drill_is_over(drill))
		return;
	term_live_refresh(live);
	failover_screen_now(drill, &live->term, &block);
	term_live_show(live, "", buf_text(&block), "");
}

/* ------------------------------------------------------------------------------------------------- the probe */

/* Leadership may have moved while the user thought about the answer: the yes was for the pod that was named. */
static int check_agreed(const struct failover *failover, const char *pod, struct err *err)
{
	if (failover->count > 0 || !failover->agreed || str_equal(pod, failover->agreed))
		return 0;
	err_set(err, ERR_CONFLICT, "no server was crashed: you confirmed %s, but now %s is the leader",
	        failover->agreed, pod);
	return err_hint(err, "try again, or name a server with --pod");
}

static int prepare(void *context, const struct cluster_state *state, const char *pod, struct err *err)
{
	struct failover *failover = context;
	struct consul_cluster *cluster = failover->base.cluster;

	if (check_agreed(failover, pod, err) < 0)
		return -1;
	if (!failover->probes ||
	    kv_probe_start(cluster->client, state, &cluster->access, pod,
	                   clock_sooner(failover->drill.deadline_ms, PROBE_START_MS), &failover->probe, err) == 0)
		return 0;
	return err_wrap(err, "no server was crashed: the probe cannot start");
}

/* Its keys are removed after Ctrl-C, too. */
static int stop_probe(struct failover *failover, bool interrupted, struct drill_round *round, struct err *err)
{
	struct loop *loop = kube_client_loop(failover->base.cluster->client);
	_cleanup_err_ struct err failure = ERR_INIT;
	int64_t grace_ms = interrupted ? PROBE_STOP_AT_ONCE_MS : PROBE_STOP_MS;

	if (!failover->probe)
		return 0;
	if (interrupted)
		loop_set_interrupt(loop, -1);
	round->probed = true;
	if (kv_probe_stop(failover->probe, clock_monotonic_ms() + grace_ms, &round->probe, &failure) < 0 &&
	    !interrupted)
		err_move(err, &failure);
	if (interrupted)
		loop_set_interrupt(loop, failover->base.context->interrupt_fd);
	kv_probe_free(TAKE(failover->probe));
	return err_is_set(err) ? -1 : 0;
}

/* ------------------------------------------------------------------------------------------------ the rounds */

void failover_begin(struct failover *failover, const char *pod)
{
	failover->drill = (struct drill_options){
		.pod = pod, .notify = notify, .wait = show_wait, .prepare = prepare, .context = failover
	};
	failover_begin_clock(failover);
}

static int run_round(struct failover *failover, struct err *err)
{
	struct drill_round *round = &failover->rounds[failover->count];
	_cleanup_err_ struct err second = ERR_INIT;
	int status;

	failover_begin_clock(failover);
	status = drill_run(&failover->base.ops, &failover->drill, &round->drill, err);
	term_live_clear(&failover->base.live);
	if (stop_probe(failover, status < 0 && err->kind == ERR_INTERRUPTED, round, &second) < 0 && status == 0)
		status = err_move(err, &second);
	failover->count += round->drill.victim != NULL;
	return status;
}

int failover_run(struct failover *failover, struct err *err)
{
	while ((int64_t)failover->count < failover->wanted)
		if (run_round(failover, err) < 0)
			return -1;
	return 0;
}
