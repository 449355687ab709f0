#include "consul/observe/inventory/datacenters.h"

#include <string.h>

#include "consul/agent/query_transport.h"
#include "consul/model/parse.h"
#include "consul/observe/diagnostics/diagnostics.h"

/* Cluster peering is enabled by default since Consul 1.14. */
enum { PEERING_MINOR = 14 };

bool datacenters_expect_peering(const struct server *server)
{
	_cleanup_free_ char *version = parse_image_version(server->container->image);
	const int64_t minor = version ? parse_version_minor(version) : -1;

	return minor < 0 || minor >= PEERING_MINOR;
}

/* Fails with the reason if the server has not sent the response. */
static int check_response(const struct server *server, const struct kept_response *response, struct err *err)
{
	if (response->known)
		return 0;
	if (err_is_set(&response->err)) {
		err_copy(err, &response->err);
		return -1;
	}
	if (server->view.via != VIA_TUNNEL)
		return err_set(err, ERR_FORBIDDEN,
		               "reading them requires port forwarding, but %s responded only through exec",
		               server->name);
	return err_set(err, ERR_TIMEOUT, "%s did not respond in time", server->name);
}

/*
 * `consul info` reports neither the node name nor whether peering is enabled. In that case, the pod spec decides. A
 * peering cannot be created without the service mesh.
 */
static bool may_have_peerings(const struct cluster_state *state, const struct server *server)
{
	if (server->view.self.name)
		return server->view.self.has_peering;
	return server->container && datacenters_expect_peering(server) && diagnostics_expects_mesh(state, server);
}

static void take_peerings(const struct cluster_state *state, struct datacenters *datacenters)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	struct err *err = &datacenters->peerings_err;
	const char *json;

	if (!leader) {
		ARRAY_FOR_EACH (server, state->servers, state->server_count)
			if (!err_is_set(err) && may_have_peerings(state, server) &&
			    diagnostics_expects_mesh(state, server))
				err_set(err, ERR_REFUSED, "only a leader can list them, and none has responded");
		return;
	}
	if (!may_have_peerings(state, leader) || check_response(leader, &leader->view.peerings, err) < 0)
		return;
	json = leader->view.peerings.json;
	if (peerings_decode(json, strlen(json), &datacenters->peerings, err) < 0)
		peerings_release(&datacenters->peerings);
}

/* Returns the leader, or else a server that knows other datacenters, preferring one that has listed them. */
static const struct server *find_wan_source(const struct cluster_state *state)
{
	const struct server *source = cluster_state_claimed_leader(state);

	if (source)
		return source;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (query_is_federated(&server->view) && (!source || server->view.wan.known))
			source = server;
	return source;
}

static void take_wan(const struct cluster_state *state, struct datacenters *datacenters)
{
	const struct server *source = find_wan_source(state);
	_cleanup_(agent_view_release) struct agent_view wan = AGENT_VIEW_INIT;
	struct err *err = &datacenters->federated_err;
	const char *json;

	if (!source || !query_is_federated(&source->view) || check_response(source, &source->view.wan, err) < 0)
		return;
	json = source->view.wan.json;
	if (query_questions[QUERY_MEMBERS].decode_json(json, strlen(json), &wan, err) == 0)
		datacenters_take_wan(datacenters, &source->view, &wan);
}

void datacenters_take(struct cluster_state *state)
{
	take_peerings(state, &state->inventory.datacenters);
	take_wan(state, &state->inventory.datacenters);
}
