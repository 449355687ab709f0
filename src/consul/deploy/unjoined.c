#include "consul/deploy/unjoined.h"

#include <stdlib.h>

#include "consul/agent/operation.h"
#include "util/buf.h"
#include "util/mem.h"
#include "util/str.h"

/* ------------------------------------------------------------------------------------------ the decision */

static bool runs(const struct server *server)
{
	return server->has_pod && !server->pod.deleting && (!server->container || server->container->running);
}

static bool is_ours(const struct cluster_state *state, const char *ip)
{
	for (size_t i = 0; i < state->server_count; i++)
		if (ip && str_equal(state->servers[i].pod.ip, ip))
			return true;
	return false;
}

static bool has_strangers(const struct cluster_state *state, const struct agent_view *view)
{
	for (size_t i = 0; i < view->member_count; i++) {
		const struct member *member = &view->members[i];

		if (member->is_server && member->status == MEMBER_ALIVE && !is_ours(state, member->address))
			return true;
	}
	return false;
}

static bool is_blank(const struct cluster_state *state, const struct server *server)
{
	const struct agent_view *view = &server->view;

	return server->container && server->pod.ip && server->pod.uid && view->members_known &&
	       view->member_count > 0 && view->peers_known && view->peer_count == 0 && view->self_known &&
	       str_is_empty(view->self.leader_address) && view->self.role != RAFT_LEADER &&
	       view->self.last_log_index == 0 && view->self.commit_index == 0 && !has_strangers(state, view);
}

static bool share_a_member(const struct agent_view *a, const struct agent_view *b)
{
	for (size_t i = 0; i < a->member_count; i++)
		if (agent_view_member_by_name(b, a->members[i].name) ||
		    agent_view_member_by_address(b, a->members[i].address))
			return true;
	return false;
}

void deploy_unjoined(const struct cluster_state *state, struct deploy_unjoined *ret_unjoined)
{
	for (size_t i = 0; i < state->server_count; i++)
		if (runs(&state->servers[i]) && !is_blank(state, &state->servers[i]))
			return;
	ret_unjoined->servers = xcalloc(state->server_count + 1, sizeof(const struct server *));
	for (size_t i = 0; i < state->server_count; i++) {
		const struct server *server = &state->servers[i];

		if (!runs(server))
			continue;
		if (!ret_unjoined->target)
			ret_unjoined->target = server;
		else if (!share_a_member(&server->view, &ret_unjoined->target->view))
			ret_unjoined->servers[ret_unjoined->count++] = server;
	}
}

void deploy_unjoined_release(struct deploy_unjoined *unjoined)
{
	free(unjoined->servers);
	*unjoined = (struct deploy_unjoined)DEPLOY_UNJOINED_INIT;
}

char *deploy_unjoined_key(const struct deploy_unjoined *unjoined)
{
	struct buf key = BUF_TEXT;

	if (unjoined->count == 0)
		return NULL;
	buf_adds(&key, unjoined->target->pod.uid);
	for (size_t i = 0; i < unjoined->count; i++)
		buf_addf(&key, " %s", unjoined->servers[i]->pod.uid);
	return buf_detach(&key);
}

/* --------------------------------------------------------------------------------------------- the edge */

int deploy_join(struct kube_client *client, const struct server *server, const struct server *target,
                const struct access *access, int64_t deadline_ms, struct err *err)
{
	const struct operation order = { .kind = OPERATION_JOIN, .argument = target->pod.ip };
	struct access as_asked = access ? *access : (struct access)ACCESS_INIT; /* borrows its tokens */

	as_asked.via = server->view.via;
	return operation_send(client, server, &order, &as_asked, deadline_ms, err);
}
