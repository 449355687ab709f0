#include "cluster_diagnostics.h"

#include "consul/observe/diagnostics.h"
#include "util/clock.h"
#include "util/mem.h"

/* For what may decide the verdict. An exec takes seconds on a busy node. */
#define SIGNAL_MS ((int64_t)12 * 1000)
/* The consul command starts three times, in a container that has too much to do. */
#define CONNECTION_LIMIT_MS ((int64_t)40 * 1000)
/* Two times that differ by less are the same deadline. */
#define SLACK_MS ((int64_t)50)

static int read_signals(struct consul_cluster *cluster, unsigned wants, struct cluster_state *state, struct err *err)
{
	static const struct {
		unsigned wants; /* 0: always */
		int64_t grace_ms;
		int (*read)(struct kube_client *client, const struct access *access, struct cluster_state *state,
		            int64_t deadline_ms, struct err *err);
	} readers[] = {
		{ 0, CONNECTION_LIMIT_MS, diagnostics_ask_connection_limit },
		{ OBSERVE_STATUS, SIGNAL_MS, diagnostics_ask_status },
		{ OBSERVE_COMMITS, SIGNAL_MS, diagnostics_watch_commits },
		{ OBSERVE_DIAGNOSTICS, SIGNAL_MS, diagnostics_ask_federation },
	};

	for (size_t i = 0; i < ARRAY_SIZE(readers); i++)
		if ((wants & readers[i].wants) == readers[i].wants &&
		    readers[i].read(cluster->client, &cluster->access, state,
		                    cluster_deadline(cluster, readers[i].grace_ms), err) < 0)
			return -1;
	return 0;
}

/* The cluster's deadline has ended the questions sooner than a server may take: its silence then says nothing. */
static bool was_cut_short(const struct consul_cluster *cluster, int64_t begun_ms, int64_t grace_ms,
                          const struct cluster_state *state)
{
	int64_t had_ms = cluster->deadline_ms - begun_ms + SLACK_MS;
	size_t answered = 0, late = 0;

	if (cluster->deadline_ms <= 0 || clock_monotonic_ms() + SLACK_MS < cluster->deadline_ms)
		return false;
	for (size_t i = 0; i < state->server_count; i++) {
		const struct server *server = &state->servers[i];

		answered += agent_view_answered(&server->view);
		late += diagnostics_can_read(server) && server->view.self_err.kind == ERR_TIMEOUT;
	}
	if (late == 0)
		return state->diagnostics.stall.is_undecided;
	return had_ms < grace_ms || (answered == 0 && had_ms < CLUSTER_OBSERVE_MS);
}

int cluster_read_diagnostics(struct consul_cluster *cluster, unsigned wants, int64_t begun_ms, int64_t grace_ms,
                             struct cluster_state *state, struct err *err)
{
	if (read_signals(cluster, wants, state, err) < 0)
		return -1;
	if (was_cut_short(cluster, begun_ms, grace_ms, state)) {
		err_set(err, ERR_TIMEOUT, "timed out before the servers had answered: their state is not known");
		return err_hint(err, "give a longer --timeout");
	}
	return wants & OBSERVE_DEEP ? cluster_observe_usage(cluster, state, err) : 0;
}

int cluster_observe_usage(struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
{
	if (state->diagnostics.is_deep)
		return 0;
	state->diagnostics.is_deep = true;
	if (diagnostics_read_usage(cluster->client, &cluster->access, state, cluster_deadline(cluster, SIGNAL_MS),
	                           err) < 0)
		return -1;
	return diagnostics_ask_mesh(cluster->client, &cluster->access, state, cluster_deadline(cluster, SIGNAL_MS),
	                            err);
}
