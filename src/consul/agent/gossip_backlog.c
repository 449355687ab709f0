#include "consul/agent/gossip_backlog.h"

#include "util/clock.h"
#include "util/mem.h"

/* A harmful queue installs and uses at least two keys. A queue that exceeds QUERY_BUFFER has been expired already. */
enum { HARMFUL_MIN = 4, QUERY_BUFFER = 512 };
/* With client agents, each request waits for a round of gossip, so several tunnels are used. */
enum { TUNNELS = 12, CALLS_PER_TUNNEL = 11, CALLS = TUNNELS * CALLS_PER_TUNNEL };
/* A round does not wait for a lost gossip response, which blocks its tunnel for up to 8 seconds. */
enum { ROUND_MS = 4000 };

static bool has_clients(const struct agent_view *view)
{
	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if (!member->is_server && member->status == MEMBER_ALIVE)
			return true;
	return false;
}

static bool is_needed(const struct agent_view *view, enum backlog_occasion occasion)
{
	if (has_clients(view)) /* Only the WAN pool has a queue then, and only a server can join that pool. */
		return occasion == BACKLOG_BEFORE_SERVER && view->self.queued_queries >= HARMFUL_MIN;
	if (occasion == BACKLOG_AFTER_ROTATION)
		return view->self.queued_queries > 0;
	return view->self.queued_queries >= HARMFUL_MIN && view->self.queued_queries <= QUERY_BUFFER;
}

int gossip_backlog_expire(struct kube_client *client, const struct access *access, const struct cluster_state *state,
                          enum backlog_occasion occasion, int64_t deadline_ms, struct err *err)
{
	const struct server *server = cluster_state_claimed_leader(state);
	_cleanup_free_ struct server *copies = xcalloc(TUNNELS, sizeof(*copies)); /* Each gets its own tunnel. */
	_cleanup_free_ struct agent_call *calls = xcalloc(CALLS, sizeof(*calls));
	int status = 0;

	if (!server || cluster_state_size(state) != 1 || !is_needed(&server->view, occasion))
		return 0;
	for (size_t i = 0; i < CALLS; i++) {
		copies[i / CALLS_PER_TUNNEL] = *server;
		calls[i].server = has_clients(&server->view) ? &copies[i / CALLS_PER_TUNNEL] : server;
		calls[i].path = "/v1/operator/keyring";
	}
	for (int answered = 0, before = -1; status == 0 && before < answered && answered <= QUERY_BUFFER;) {
		before = answered;
		status = agent_call_all(client, access, calls, CALLS, clock_sooner(deadline_ms, ROUND_MS), err);
		for (size_t i = 0; i < CALLS; i++)
			answered += calls[i].http_status == 200;
	}
	agent_calls_release(calls, CALLS);
	return status;
}
