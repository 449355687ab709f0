#include "agents.h"

#include "consul/discovery/statefulset.h"
#include "consul/model/labels.h"
#include "util/mem.h"

static void add_missing(const struct agent_settings *agent, struct strv *names)
{
	for (size_t i = 0; i < agent->missing.count; i++)
		strv_add_once(names, agent->missing.items[i]);
}

/* Adds the ConfigMaps that may have more configuration to names. */
static void read_all(struct cluster_state *state, const cJSON *config_maps, struct strv *names)
{
	agent_settings_release(&state->agent);
	agent_settings_of_set(&state->set, config_maps, &state->agent);
	add_missing(&state->agent, names);
	for (size_t i = 0; i < state->server_count; i++) {
		struct server *server = &state->servers[i];

		if (!server->has_pod)
			continue;
		agent_settings_release(&server->agent);
		agent_settings_of_pod(&server->pod, config_maps, &server->agent);
		server->container = server->agent.container;
		add_missing(&server->agent, names);
	}
}

int agents_read(struct kube_client *client, struct cluster_state *state, struct config_maps *maps, int64_t deadline_ms,
                struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT, rest = STRV_INIT;

	read_all(state, maps->list, &names);
	if (names.count == 0 || str_equal(state->set.managed_by, MANIFEST_MANAGED_BY))
		return 0;
	if (config_maps_read(client, state->namespace_name, &names, deadline_ms, maps, err) < 0)
		return -1;
	read_all(state, maps->list, &rest);
	return 0;
}

/* -------------------------------------------------------------------------------------------- clients */

enum answer { ANSWER_NONE, ANSWER_CLIENT, ANSWER_SERVER };

static enum answer answer_of(const struct server *server)
{
	if (server->view.is_other_agent)
		return server->agent.kind == AGENT_SERVER ? ANSWER_NONE : ANSWER_CLIENT;
	if (!server->view.self_known)
		return ANSWER_NONE;
	return server->view.self.is_server ? ANSWER_SERVER : ANSWER_CLIENT;
}

/* The agents' answers count; if no agent answered, their configuration does. */
static bool are_clients(const struct cluster_state *state)
{
	size_t clients = 0;

	for (size_t i = 0; i < state->server_count; i++) {
		enum answer answer = answer_of(&state->servers[i]);

		if (answer == ANSWER_SERVER)
			return false;
		clients += answer == ANSWER_CLIENT;
	}
	return clients > 0 || (state->agent.kind == AGENT_CLIENT && !discover_is_labelled(&state->set));
}

int agents_check(const struct cluster_state *state, struct err *err)
{
	if (!are_clients(state))
		return 0;
	err_set(err, ERR_NOT_FOUND, "StatefulSet \"%s\" runs Consul client agents, not servers", state->set.name);
	return printed_hint(err, cluster_state_target(state),
	                    "choose the StatefulSet of the servers with -n NAMESPACE and --name NAME; kubectl get "
	                    "statefulsets -A {context} shows all");
}
