#include "query_targets.h"

#include <stdlib.h>

#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "util/mem.h"
#include "util/str.h"

/* -1, with the reason: the server cannot be asked now. */
static int cannot_ask(const struct server *server, struct err *err)
{
	if (!server->has_pod)
		return err_set(err, ERR_NOT_FOUND, "there is no pod %s", server->name);
	if (!server->container)
		return err_set(err, ERR_FAILED,
		               "pod %s has several containers, and it is not known which one runs Consul",
		               server->name);
	if (!str_equal(server->pod.phase, "Running"))
		return err_set(err, ERR_UNAVAILABLE, "pod %s is %s", server->name,
		               server->pod.phase ? server->pod.phase : "in no phase");
	if (!server->container->running)
		return err_set(err, ERR_UNAVAILABLE, "container %s of pod %s is not running%s%s",
		               server->container->name, server->name, server->container->waiting_reason ? ": " : "",
		               server->container->waiting_reason ? server->container->waiting_reason : "");
	return 0;
}

/* With TLS, the servers of deploy keep their plain port on the loopback address. */
static uint16_t plain_port_of(const struct cluster_state *state, const struct server *server)
{
	return str_equal(cluster_state_set_of(state, server)->managed_by, MANIFEST_MANAGED_BY) ? PORT_HTTP : 0;
}

struct query_target *targets_of(struct cluster_state *state, size_t first, size_t *ret_count)
{
	struct query_target *targets = xcalloc(state->server_count, sizeof(*targets));

	*ret_count = 0;
	for (size_t i = first; i < state->server_count; i++) {
		struct server *server = &state->servers[i];

		if (cannot_ask(server, &server->view.members_err) < 0) {
			err_copy(&server->view.peers_err, &server->view.members_err);
			err_copy(&server->view.self_err, &server->view.members_err);
			continue;
		}
		targets[(*ret_count)++] = (struct query_target){ .pod = &server->pod,
			                                         .container = server->container,
			                                         .agent = &server->agent,
			                                         .plain_port = plain_port_of(state, server),
			                                         .view = &server->view };
	}
	return targets;
}

int targets_ask(struct kube_client *client, struct cluster_state *state, size_t first, const struct access *access,
                int64_t deadline_ms, struct err *err)
{
	size_t count;
	struct query_target *targets = targets_of(state, first, &count);
	int status = query_servers(client, targets, count, access, deadline_ms, err);

	free(targets);
	return status;
}

int targets_find_token(struct kube_client *client, struct cluster_state *state, struct access *access,
                       int64_t deadline_ms, struct err *err)
{
	struct token_state *token = &state->token;

	if (!access)
		return 0;
	if (access_find_token(access, client, state->namespace_name, &state->set, &state->owner, deadline_ms, err) < 0)
		return -1;
	if (access->given)
		token->source = TOKEN_GIVEN;
	else if (access->found)
		token->source = TOKEN_FOUND;
	else
		err_copy(&token->err, &access->err);
	return 0;
}
