/* The clients in the simulation of `deploy`: client agents, an application, a snapshot schedule and a machine. */
#include "consul/manifest/clients.h"
#include "consul/model/inventory/collect.h"
#include "consul/model/tls/client_copy.h"
#include "consul/observe/observe.h"
#include "deploy_state.h"

static const struct {
	const char *name, *command;
} texts[SIM_CLIENTS] = {
	[SIM_AGENTS] = { "daemonset/consul-agent", "client agent -" },
	[SIM_SECRET] = { "secret/consul-app-web", "client app web " },
	[SIM_SCHEDULE] = { "cronjob/consul-snapshot", "snapshot schedule -" },
	[SIM_MACHINE] = { "machine vm", "client machine vm " },
};

void deploy_clients_choose(struct deploy_story *deploy)
{
	struct random *random = &deploy->story->model.random;

	ARRAY_FOR_EACH (client, deploy->clients, SIM_CLIENTS) {
		client->exists = random_chance(random, 500);
		client->uses_tls = deploy->old.tls;
		client->has_token =
		    deploy->old.acls == MANIFEST_ACLS_DENY || (deploy->old.acls && random_chance(random, 500));
	}
}

/* The DaemonSet is the one that `client agent` prints. */
static void view_agents(const struct sim_client *client, struct cluster_state *state)
{
	const struct manifest_settings settings = { .namespace_name = "sim",
		                                    .name = "consul",
		                                    .image = "consul",
		                                    .datacenter = "dc1",
		                                    .tls = client->uses_tls ? MANIFEST_TLS_ON : MANIFEST_TLS_OFF,
		                                    .acls =
		                                        client->has_token ? MANIFEST_ACLS_DENY : MANIFEST_ACLS_OFF };
	_cleanup_json_ cJSON *objects = clients_agent(&settings, NULL);
	cJSON *daemon_set = cJSON_DetachItemFromArray(objects, cJSON_GetArraySize(objects) - 1);
	_cleanup_json_ cJSON *list = json_object("items", json_array(daemon_set), NULL);
	_cleanup_collector_ struct collector collector = { 0 };

	json_set(json_member(daemon_set, "metadata"), "uid", json_string("agents"));
	collector_init(&collector, state);
	collect_controllers(&collector, KUBE_DAEMONSET, list);
}

static cJSON *secret_of(const struct sim_client *client)
{
	cJSON *metadata = json_object("name", json_string("consul-app-web"), "namespace", json_string("shop"), NULL);

	json_set(metadata, "labels", json_object(CLIENT_LABEL_KIND, json_string("app"), NULL));
	json_set(metadata, "annotations", json_object(CLIENT_ANNOTATION_NAME, json_string("web"), NULL));
	return json_object("metadata", metadata, "data",
	                   json_object("ca.crt", json_string(client->uses_tls ? "eA==" : NULL), "CONSUL_HTTP_TOKEN",
	                               json_string(client->has_token ? "eA==" : NULL), NULL),
	                   NULL);
}

static void view_machine(const struct sim_client *client, struct machines *machines)
{
	struct machine *machine = ARRAY_PUSH(machines->items, machines->count);

	machine->name = xstrdup("vm");
	machine->has_token = client->has_token;
	if (client->uses_tls)
		strv_add(&machine->trusted_cas, "fingerprint");
}

void deploy_clients_view(const struct deploy_story *deploy, unsigned wants, struct cluster_state *state)
{
	const struct sim_client *clients = deploy->clients, *jobs = &clients[SIM_SCHEDULE];

	if (wants & OBSERVE_SCHEDULE)
		state->schedule = (struct schedule_state){ .exists = jobs->exists,
			                                   .file = state->schedule.file,
			                                   .uses_tls = jobs->uses_tls,
			                                   .has_token = jobs->has_token };
	if (!(wants & OBSERVE_HOLDERS))
		return;
	state->inventory.has_holders = true;
	if (clients[SIM_AGENTS].exists)
		view_agents(&clients[SIM_AGENTS], state);
	if (clients[SIM_SECRET].exists && (wants & OBSERVE_PLAIN_CLIENTS))
		state->inventory.secrets = json_array(secret_of(&clients[SIM_SECRET]));
	if (clients[SIM_MACHINE].exists)
		view_machine(&clients[SIM_MACHINE], &state->inventory.machines);
}

static bool mentions(const struct strv *lines, const char *text)
{
	ARRAY_FOR_EACH (line, lines->items, lines->count)
		if (strstr(*line, text))
			return true;
	return false;
}

static bool works(const struct deploy_story *deploy, enum sim_client_kind kind, const struct api_revision *servers)
{
	const struct sim_client *client = &deploy->clients[kind];

	if (!client->exists || servers->tls == (client->uses_tls ? MANIFEST_TLS_OFF : MANIFEST_TLS_ON))
		return false;
	return client->has_token || !servers->acls || (servers->acls == MANIFEST_ACLS_ALLOW && kind != SIM_SCHEDULE);
}

void deploy_clients_follow(struct deploy_story *deploy, const struct strv *lines)
{
	const struct model *model = &deploy->story->model;
	const struct api_revision *servers = api_revision(&deploy->api, model->set.template);

	for (enum sim_client_kind kind = 0; kind < SIM_CLIENTS; kind++) {
		if (!mentions(lines, texts[kind].command))
			continue;
		trace(model, "the user updates %s", texts[kind].name);
		deploy->clients[kind].uses_tls =
		    servers->tls && !unfinished_deploy_of(api_get(&deploy->api, API_SET_PATH)).goal.ends_without_tls;
		deploy->clients[kind].has_token = deploy->has_tokens;
		if (!works(deploy, kind, servers))
			rules_violation(model->rules, "clients", "%s does not work after its update", texts[kind].name);
	}
}

void deploy_clients_check(struct deploy_story *deploy, const struct api_revision *from, const struct api_revision *to)
{
	struct rules *rules = &deploy->story->rules;

	for (enum sim_client_kind kind = 0; kind < SIM_CLIENTS && !deploy->trail.is_unchecked; kind++) {
		const bool needs_first_token = kind == SIM_SCHEDULE && !from->acls && to->acls;

		if (!works(deploy, kind, from) || works(deploy, kind, to))
			continue;
		if (!mentions(&deploy->trail.stage->losses, texts[kind].name))
			rules_violation(rules, "clients", "%s is cut off, but the plan does not name it",
			                texts[kind].name);
		if (deploy->request.pause == PAUSE_ASKED && !needs_first_token)
			rules_violation(rules, "clients", "%s is cut off without a pause", texts[kind].name);
	}
}
