/* See cluster_diagnostics.h. */
#include "cluster_diagnostics.h"

#include "consul/observe/diagnostics.h"
#include "util/clock.h"
#include "util/mem.h"

/* For what may decide the verdict. An exec takes seconds on a busy node. */
#define SIGNAL_MS ((int64_t)12 * 1000)
/* The consul command starts three times, in a container that has too much to do. */
#define CROWDED_MS ((int64_t)40 * 1000)
/* Two times that differ by less are the same deadline. */
#define SLACK_MS ((int64_t)50)

static int read_signals(struct handle *handle, unsigned wants, struct snapshot *snapshot, struct err *err)
{
	static const struct {
		unsigned wants; /* 0: always */
		int64_t patience_ms;
		int (*read)(struct kube_client *client, const struct access *access, struct snapshot *snapshot,
		            int64_t deadline_ms, struct err *err);
	} readers[] = {
		{ 0, CROWDED_MS, signals_ask_crowded },
		{ OBSERVE_STATUS, SIGNAL_MS, signals_ask_status },
		{ OBSERVE_COMMITS, SIGNAL_MS, signals_watch_commits },
		{ OBSERVE_SIGNALS, SIGNAL_MS, signals_ask_federation },
	};

	for (size_t i = 0; i < ARRAY_SIZE(readers); i++)
		if ((wants & readers[i].wants) == readers[i].wants &&
		    readers[i].read(handle->client, &handle->access, snapshot,
		                    handle_in_ms(handle, readers[i].patience_ms), err) < 0)
			return -1;
	return 0;
}

/* The handle's deadline has ended the questions sooner than a server may take: its silence then says nothing. */
static bool was_cut_short(const struct handle *handle, int64_t begun_ms, int64_t patience_ms,
                          const struct snapshot *snapshot)
{
	int64_t had_ms = handle->deadline_ms - begun_ms + SLACK_MS;
	size_t answered = 0, late = 0;

	if (handle->deadline_ms <= 0 || clock_monotonic_ms() + SLACK_MS < handle->deadline_ms)
		return false;
	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct server *server = &snapshot->servers[i];

		answered += view_answered(&server->view);
		late += signals_can_read(server) && server->view.self_err.kind == ERR_TIMEOUT;
	}
	if (late == 0)
		return snapshot->signals.stall.is_undecided;
	return had_ms < patience_ms || (answered == 0 && had_ms < HANDLE_OBSERVE_MS);
}

int handle_read_signals(struct handle *handle, unsigned wants, int64_t begun_ms, int64_t patience_ms,
                        struct snapshot *snapshot, struct err *err)
{
	if (read_signals(handle, wants, snapshot, err) < 0)
		return -1;
	if (was_cut_short(handle, begun_ms, patience_ms, snapshot)) {
		err_set(err, ERR_TIMEOUT, "timed out before the servers had answered: their state is not known");
		return err_hint(err, "give a longer --timeout");
	}
	return wants & OBSERVE_DEEP ? handle_deepen(handle, snapshot, err) : 0;
}

int handle_deepen(struct handle *handle, struct snapshot *snapshot, struct err *err)
{
	if (snapshot->signals.is_deep)
		return 0;
	snapshot->signals.is_deep = true;
	if (signals_look_inside(handle->client, &handle->access, snapshot, handle_in_ms(handle, SIGNAL_MS), err) < 0)
		return -1;
	return signals_ask_mesh(handle->client, &handle->access, snapshot, handle_in_ms(handle, SIGNAL_MS), err);
}
