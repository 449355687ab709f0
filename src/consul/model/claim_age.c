#include "consul/model/claim_age.h"

#include "util/spans.h"

/* This is the clock skew that is allowed between machines. */
#define CLOCK_SLACK_S ((int64_t)30)

static bool clock_is_behind(const struct cluster_state *state)
{
	int64_t latest = 0;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		latest = later(latest, server->pod.created_at);
		if (server->container)
			latest = later(latest, server->container->started_at);
	}
	for (size_t i = 0; i < state->claim_count; i++)
		latest = later(latest, state->claims[i].created_at);
	return latest > state->taken_at + CLOCK_SLACK_S;
}

/* Returns true if the server is running and reports Raft log entries or peers. */
static bool reports_data(const struct server *server)
{
	const struct agent_view *view = &server->view;

	if (!server_is_running(server))
		return false;
	return (view->peers_known && view->peer_count > 0) || (view->self_known && view->self.last_log_index > 0);
}

int64_t claim_age_heard_at(const struct cluster_state *state)
{
	int64_t heard_at = CLAIM_AGE_UNKNOWN;

	if (clock_is_behind(state))
		return CLAIM_AGE_UNKNOWN;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct self *self = &server->view.self;
		int64_t at;

		if (!reports_data(server))
			continue;
		at = server->view.self_known && self->last_contact_ms >= 0
		         ? state->taken_at - self->last_contact_ms / 1000
		         : server->container->started_at;
		if (at <= 0)
			return CLAIM_AGE_UNKNOWN;
		heard_at = later(heard_at, at);
	}
	return heard_at;
}

bool claim_age_is_newer(int64_t created_at, int64_t heard_at)
{
	return heard_at != CLAIM_AGE_UNKNOWN && created_at > heard_at + CLOCK_SLACK_S;
}
