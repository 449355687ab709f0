#include "tasks/failover/rounds.h"

#include <inttypes.h>

#include "util/clock.h"

/* Limits the time for the probe's first write and read. */
#define PROBE_START_MS ((int64_t)15 * 1000)
/* Limits the time for verifying and deleting the probe's keys. */
#define PROBE_STOP_MS ((int64_t)8 * 1000)
/* This shorter limit replaces PROBE_STOP_MS after Ctrl-C, because the user is waiting. */
#define PROBE_STOP_AT_ONCE_MS ((int64_t)3 * 1000)

void drill_rounds_release(struct drill_rounds *rounds)
{
	for (size_t i = 0; rounds->items && i < rounds->wanted; i++)
		drill_round_release(&rounds->items[i]);
	free(rounds->items);
}

static void forward_marks(void *context, const struct drill *drill, unsigned marks)
{
	const struct drill_rounds *rounds = context;

	rounds->notify(rounds->context, drill, marks);
}

static void forward_wait(void *context, const char *text)
{
	const struct drill_rounds *rounds = context;

	rounds->wait(rounds->context, text);
}

static int prepare(void *context, const struct cluster_state *state, const char *pod, struct err *err)
{
	struct drill_rounds *rounds = context;
	struct consul_cluster *cluster = rounds->cluster;

	if (rounds->count == 0 && !str_equal(pod, rounds->planned_pod)) {
		err_set(err, ERR_CONFLICT, "no server was crashed: the plan names %s, but now %s is the leader",
		        rounds->planned_pod, pod);
		return err_hint(err, "try again, or select a server with --pod");
	}
	if (!rounds->probes ||
	    kv_probe_start(cluster->client, state, &cluster->access, pod,
	                   clock_sooner(cluster->deadline_ms, PROBE_START_MS), &rounds->probe, err) == 0)
		return 0;
	return err_wrap(
	    err, "no server was crashed in this round, because the read and write probe (--probe) could not start");
}

/* Stops the probe and deletes its keys, even after Ctrl-C. */
static int stop_probe(struct drill_rounds *rounds, bool interrupted, struct drill_round *round, struct err *err)
{
	struct loop *loop = kube_client_loop(rounds->cluster->client);
	_cleanup_err_ struct err failure = ERR_INIT;
	int64_t grace_ms = interrupted ? PROBE_STOP_AT_ONCE_MS : PROBE_STOP_MS;
	int interrupt_fd = -1;

	if (!rounds->probe)
		return 0;
	if (interrupted)
		interrupt_fd = loop_set_interrupt(loop, -1);
	round->probed = true;
	if (kv_probe_stop(rounds->probe, clock_monotonic_ms() + grace_ms, &round->probe, &failure) < 0 && !interrupted)
		err_move(err, &failure);
	if (interrupted)
		loop_set_interrupt(loop, interrupt_fd);
	kv_probe_free(TAKE(rounds->probe));
	return err_is_set(err) ? -1 : 0;
}

static int run_round(struct drill_rounds *rounds, struct err *err)
{
	const struct drill_options options = { .pod = rounds->pod,
		                               .deadline_ms = clock_monotonic_ms() + rounds->round_ms,
		                               .notify = forward_marks,
		                               .wait = forward_wait,
		                               .prepare = prepare,
		                               .context = rounds };
	struct drill_round *round = &rounds->items[rounds->count];
	_cleanup_err_ struct err second = ERR_INIT;
	int status;

	rounds->cluster->deadline_ms = options.deadline_ms;
	status = drill_run(rounds->ops, &options, &round->drill, err);
	rounds->end(rounds->context);
	if (stop_probe(rounds, status < 0 && err->kind == ERR_INTERRUPTED, round, &second) < 0 && status == 0)
		status = err_move(err, &second);
	rounds->count += round->drill.victim != NULL;
	return status;
}

int drill_rounds_run(struct drill_rounds *rounds, struct err *err)
{
	rounds->items = xcalloc(rounds->wanted, sizeof(*rounds->items));
	for (size_t i = 0; i < rounds->wanted; i++)
		rounds->items[i] = (struct drill_round)DRILL_ROUND_INIT;
	while (rounds->count < rounds->wanted)
		if (run_round(rounds, err) < 0)
			return -1;
	return 0;
}

int drill_rounds_check_writes(const struct drill_rounds *rounds, struct err *err)
{
	int64_t lost = 0, acknowledged = 0;
	size_t unchecked = 0;

	for (size_t i = 0; i < rounds->count; i++) {
		lost += rounds->items[i].probe.lost;
		acknowledged += rounds->items[i].probe.writes.served;
		unchecked += rounds->items[i].probed && !rounds->items[i].probe.checked;
	}
	if (lost > 0)
		return err_set(err, ERR_FAILED,
		               "DATA WAS LOST: %" PRId64 " of %" PRId64 " acknowledged writes %s missing", lost,
		               acknowledged, lost == 1 ? "is" : "are");
	if (unchecked > 0)
		return err_set(err, ERR_FAILED,
		               "in %zu of %zu rounds, the plugin could not check whether acknowledged writes were lost",
		               unchecked, rounds->count);
	return 0;
}
