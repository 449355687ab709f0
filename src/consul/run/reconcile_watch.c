/* Whether the server that a run waits for gets on with the data. */
#include <stdlib.h>

#include "consul/health/diagnosis.h"
#include "reconcile_run.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"

/* The size of a data directory costs an exec in each server. */
#define MEASURE_EVERY_MS ((int64_t)10 * 1000)

void reconcile_note_progress(struct run *run)
{
	int64_t now_ms = reconcile_now(run);

	if (run->options->idle_ms > 0 && run->poller.deadline_ms < now_ms + run->options->idle_ms)
		run->poller.deadline_ms = now_ms + run->options->idle_ms;
}

static void gets_on(struct run *run)
{
	run->since_ms = reconcile_now(run);
	if (run->refused_since_ms != CLOCK_NEVER)
		run->refused_since_ms = run->since_ms;
	reconcile_note_progress(run);
}

/* Log entries that the server has not applied. UINT64_MAX: it does not answer, or has nothing yet. */
static uint64_t lag_of(const struct cluster_state *state, const struct server *server)
{
	uint64_t own = server->view.self_known ? server->view.self.applied_index : 0, newest = own;

	for (size_t i = 0; i < state->server_count; i++)
		if (state->servers[i].view.self_known && state->servers[i].view.self.commit_index > newest)
			newest = state->servers[i].view.self.commit_index;
	return own == 0 ? UINT64_MAX : newest - own;
}

/* Raft tells nothing of a snapshot that it receives, but writes it to the data directory. */
static int measure(struct run *run, const struct server *server, struct err *err)
{
	const struct cluster_state *state = &run->result->last;
	struct data_dir *all = xcalloc(state->server_count, sizeof(*all));
	int status = run->ops->inspect(run->ops->context, state, all, err);
	uint64_t bytes = all[server - state->servers].raft_bytes;

	for (size_t i = 0; i < state->server_count; i++)
		data_dir_release(&all[i]);
	free(all);
	run->watch.measured_ms = reconcile_now(run);
	if (bytes > run->watch.most_bytes) {
		run->watch.most_bytes = bytes;
		gets_on(run);
	}
	return status;
}

int reconcile_watch(struct run *run, struct decision *decision, struct err *err)
{
	const struct server *server = cluster_state_server_by_name(&run->result->last, decision->subject);
	_cleanup_free_ char *size = NULL;
	uint64_t lag;

	if (!run->options->watches || !server || !server->container || !server->container->running ||
	    server->pod.deleting)
		return 0;
	lag = lag_of(&run->result->last, server);
	if (lag <= LAG_MAX_ENTRIES)
		return 0;
	if (lag < run->watch.least_lag) {
		run->watch.least_lag = lag;
		gets_on(run);
	}
	if (reconcile_now(run) - run->watch.measured_ms >= MEASURE_EVERY_MS && measure(run, server, err) < 0)
		return -1;
	if (run->watch.most_bytes == 0)
		return 0;
	size = size_text(run->watch.most_bytes);
	replace_string(&decision->text, xasprintf("%s; it has %s of data", decision->text, size));
	return 0;
}
