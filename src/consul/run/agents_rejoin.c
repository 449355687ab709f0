#include "consul/run/agents_rejoin.h"

#include "consul/agent/http.h"
#include "consul/agent/operation.h"
#include "consul/model/inventory/client_modes.h"
#include "consul/model/inventory/membership.h"
#include "consul/model/node_addresses.h"
#include "consul/observe/inventory/inventory.h"
#include "consul/run/poller.h"
#include "util/clock.h"
#include "util/format.h"

#define ANSWER_MS ((int64_t)5000)
#define AGAIN_MS  ((int64_t)1000)
/* An agent that has no server this long after the server started is overdue. */
#define RETURN_S ((int64_t)120)

enum { JOIN_TRIES = 3 };

static int observe_agents(struct consul_cluster *cluster, struct cluster_state *ret_state, struct err *err)
{
	if (cluster_observe(cluster, OBSERVE_INVENTORY | OBSERVE_ANY_WORKLOAD, CLUSTER_OBSERVE_MS, ret_state, err) < 0)
		return -1;
	return inventory_read_agent_pods(cluster->client, ret_state, cluster_deadline(cluster, REQUEST_VERDICT), err);
}

/* Turns any error except an interruption into a warning. */
static int warn(const struct progress *progress, struct err *err)
{
	if (err->kind == ERR_INTERRUPTED)
		return -1;
	progress_notify(progress, "Warning: client agents may be disconnected from the servers: %s", err->message);
	err_release(err);
	return 0;
}

static void advise_restart(const char *command, const struct progress *progress)
{
	if (command)
		progress_notify(progress,
		                "To restart the agents (this invalidates sessions, and erases services that are not "
		                "stored on the node): %s",
		                command);
}

/* --------------------------------------------------------------------------------------------- waiting */

struct round {
	struct consul_cluster *cluster;
	const struct progress *progress;
	struct cluster_state state;
	struct err unasked; /* Why a member could not be asked. */
	size_t lost;        /* The number of agents without a server. */
};

static void round_release(struct round *round)
{
	cluster_state_release(&round->state);
	err_release(&round->unasked);
}

/*
 * Adds the pods whose agent has no server to `lost`. Such an agent responds with status 500, or keeps dialing the old
 * address. If an agent cannot be asked, the member list decides.
 */
static int find_lost(struct round *round, const struct server *leader, const struct inventory_workload *workload,
                     struct strv *lost, struct err *err)
{
	const size_t count = workload->pod_count;
	_cleanup_free_ struct server *agents = xcalloc(count + 1, sizeof(*agents));
	_cleanup_free_ struct agent_call *calls = xcalloc(count + 1, sizeof(*calls));
	int status = 0;

	for (size_t i = 0; status == 0 && i < count; i++) {
		const struct inventory_pod *pod = &workload->pods[i];

		if (!membership_is_expected(workload, pod) || pod->started_at > leader->container->started_at)
			continue;
		status = agent_read_pod(round->cluster->client, workload->namespace_name, pod->name,
		                        cluster_deadline(round->cluster, REQUEST_VERDICT), &agents[i], err);
		calls[i] = (struct agent_call){ .server = &agents[i], .path = "/v1/status/leader" };
	}
	if (status == 0)
		status =
		    agent_call_all(round->cluster->client, NULL, calls, count, clock_monotonic_ms() + ANSWER_MS, err);
	for (size_t i = 0; status == 0 && i < count; i++) {
		if (!calls[i].path || calls[i].http_status == 200)
			continue;
		if (calls[i].http_status == 500 || calls[i].err.kind == ERR_TIMEOUT ||
		    !membership_is_alive(&leader->view, &workload->pods[i]))
			strv_add(lost, agents[i].name);
		else if (!err_is_set(&round->unasked))
			err_set(&round->unasked, ERR_FAILED, "cannot ask %s for the leader: %s", agents[i].name,
			        err_is_set(&calls[i].err) ? calls[i].err.message : "unexpected HTTP status");
	}
	agent_calls_release(calls, count);
	ARRAY_FOR_EACH (agent, agents, count)
		cluster_state_server_release(agent);
	return status;
}

/* Asks all agents once. In the last round, names those that have no server. */
static int ask_agents(struct round *round, const struct server *leader, bool is_last, struct err *err)
{
	ARRAY_FOR_EACH (workload, round->state.inventory.workloads, round->state.inventory.count) {
		_cleanup_strv_ struct strv lost = STRV_INIT;
		_cleanup_free_ char *names = NULL, *command = NULL;

		if (find_lost(round, leader, workload, &lost, err) < 0)
			return -1;
		round->lost += lost.count;
		if (lost.count == 0 || !is_last)
			continue;
		names = list_names(&lost);
		command = membership_restart_command(workload, &lost, cluster_target(round->cluster));
		progress_notify(round->progress,
		                "Warning: requests through these client agents do not reach the server: %s", names);
		advise_restart(command, round->progress);
	}
	return 0;
}

int agents_await(struct consul_cluster *cluster, bool is_required, int64_t deadline_ms, const struct progress *progress,
                 struct err *err)
{
	struct poller poller = poller_on_client(cluster->client, AGAIN_MS, deadline_ms - 2 * ANSWER_MS);

	for (bool is_first = true; poller_next(&poller, err); is_first = false) {
		_cleanup_(round_release) struct round round = { cluster, progress, .state = CLUSTER_STATE_INIT };
		bool is_last = poller_is_last(&poller);
		int status = observe_agents(cluster, &round.state, err);
		const struct server *leader = cluster_state_claimed_leader(&round.state);

		if (status == 0 && !leader && !is_first)
			status = err_set(err, ERR_UNAVAILABLE, "no server reports that it is the leader");
		if (status == 0 && leader && leader->container && cluster_state_size(&round.state) == 1) {
			is_last |= !is_required && !is_first &&
			           round.state.taken_at - leader->container->started_at > RETURN_S;
			status = ask_agents(&round, leader, is_last, err);
		}
		if (status < 0 && poller_retries(&poller, err))
			continue;
		if (status < 0)
			return is_required && err_is_transient(err) ? -1 : warn(progress, err);
		if (round.lost == 0)
			return err_is_set(&round.unasked) ? warn(progress, &round.unasked) : 0;
		if (is_last)
			return is_required ? err_set(err, ERR_TIMEOUT, "timed out waiting for the client agents") : 0;
		if (is_first)
			progress_notify(progress, "waiting for %zu client agent%s to reach the server", round.lost,
			                PLURAL(round.lost));
	}
	return -1;
}

/* --------------------------------------------------------------------------------------------- joining */

/*
 * Tells every server to join the agent, twice. One join is not enough, because the agent still gossips that the servers
 * have left. Gossip orders messages by a logical clock (Lamport time). The clocks of the restarted servers are behind,
 * so the old "left" message counts as newer than their first join. That join advances each server's clock, so the
 * second join overrides the message.
 */
static int join_all(const struct consul_cluster *cluster, const struct cluster_state *state, const char *ip, int port,
                    struct err *err)
{
	for (int pass = 0; pass < 2; pass++) {
		ARRAY_FOR_EACH (server, state->servers, state->server_count) {
			_cleanup_free_ char *address = node_addresses_join_argument(server, ip, port);
			const struct operation order = { OPERATION_JOIN, address };

			if (server->view.self_known &&
			    operation_send(cluster->client, server, &order, &cluster->access,
			                   cluster_deadline(cluster, REQUEST_VERDICT), err) < 0)
				return -1;
		}
	}
	return 0;
}

/*
 * Makes the servers join one missing agent of the workload. One is enough, because the agents still know each other. An
 * agent that also joins other addresses is skipped, because the join could merge two clusters.
 */
static int join_workload(const struct consul_cluster *cluster, const struct cluster_state *state,
                         const struct inventory_workload *workload, const struct progress *progress, struct err *err)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	int tries = 0;

	if (!leader || !(workload->is_ours || (workload->joins_only_here && cluster_state_size(state) == 1)))
		return 0;
	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count) {
		_cleanup_(cluster_state_server_release) struct server agent = { 0 };

		if (!membership_is_expected(workload, pod) || membership_is_alive(&leader->view, pod) ||
		    tries++ >= JOIN_TRIES)
			continue;
		err_release(err);
		if (agent_read_pod(cluster->client, workload->namespace_name, pod->name,
		                   cluster_deadline(cluster, REQUEST_VERDICT), &agent, err) == 0 &&
		    join_all(cluster, state, pod->ip, node_addresses_ports_of(agent.container).gossip, err) == 0) {
			progress_notify(progress,
			                "the client agent %s was missing from the servers' member list, so the plugin "
			                "reconnected the servers to it",
			                pod->name);
			return 0;
		}
		if (err->kind == ERR_INTERRUPTED)
			break;
	}
	return err_is_set(err) ? -1 : 0;
}

int agents_rejoin(struct consul_cluster *cluster, bool waits, const struct progress *progress, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (observe_agents(cluster, &state, err) < 0)
		return warn(progress, err);
	ARRAY_FOR_EACH (workload, state.inventory.workloads, state.inventory.count) {
		_cleanup_free_ char *command = NULL;

		if (join_workload(cluster, &state, workload, progress, err) == 0)
			continue;
		if (warn(progress, err) < 0)
			return -1;
		/* Our own agents reject a join if their manifest is outdated, so waiting would not help. */
		command = workload->is_ours ? client_agents_reset_command(cluster_target(cluster)) : NULL;
		advise_restart(command, progress);
		waits &= !workload->is_ours;
	}
	if (!waits || !inventory_first(&state.inventory, COMPONENT_AGENT))
		return 0;
	return agents_await(cluster, false, cluster_wait_end(cluster, RETURN_S * 1000), progress, err);
}
