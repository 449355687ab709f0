#include "consul/observe/discovery/statefulset.h"

#include <string.h>

#include "consul/model/settings/agent_settings.h"
#include "consul/model/labels.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

bool discover_is_labelled(const struct kube_statefulset *set)
{
	if (str_equal(set->label_name, "consul") && str_equal(set->managed_by, MANIFEST_MANAGED_BY))
		return true;
	return (str_equal(set->label_app, "consul") || str_equal(set->label_name, "consul")) &&
	       (!set->label_component || str_equal(set->label_component, "server"));
}

bool discover_runs_servers(const struct kube_statefulset *set, const cJSON *config_maps)
{
	_cleanup_agent_settings_ struct agent_settings agent = AGENT_SETTINGS_INIT;

	agent_settings_of_set(set, config_maps, &agent);
	if (agent.kind == AGENT_SERVER || agent.kind == AGENT_CLIENT)
		return agent.kind == AGENT_SERVER;
	return discover_is_labelled(set);
}

/* This struct holds the names of the StatefulSets in a namespace, grouped by the kind of agent that they run. */
struct candidates {
	struct strv servers;
	struct strv agents; /* StatefulSets that run Consul, but whose role (server or client) is unknown */
	struct strv clients;
	struct strv all;
	struct strv missing; /* ConfigMaps that may have more configuration */
};

static void candidates_release(struct candidates *candidates)
{
	strv_release(&candidates->servers);
	strv_release(&candidates->agents);
	strv_release(&candidates->clients);
	strv_release(&candidates->all);
	strv_release(&candidates->missing);
}

/* Returns true if a container with a Consul image passes the -server flag to any program, as in `/start.sh -server`. */
static bool passes_server_flag(const struct kube_container *container)
{
	return container && container->image && strstr(container->image, "consul") &&
	       (strv_contains(&container->command, "-server") || strv_contains(&container->args, "-server"));
}

static void add_candidate(const struct kube_statefulset *set, const cJSON *config_maps, struct candidates *ret)
{
	_cleanup_agent_settings_ struct agent_settings agent = AGENT_SETTINGS_INIT;

	agent_settings_of_set(set, config_maps, &agent);
	strv_add(&ret->all, set->name);
	if (discover_runs_servers(set, config_maps))
		strv_add(&ret->servers, set->name);
	else if (agent.kind == AGENT_CLIENT)
		strv_add(&ret->clients, set->name);
	else if ((agent.kind == AGENT_UNKNOWN && agent.is_agent) || passes_server_flag(agent.container))
		strv_add(&ret->agents, set->name);
	for (size_t i = 0; agent.kind == AGENT_UNKNOWN && i < agent.missing.count; i++)
		strv_add(&ret->missing, agent.missing.items[i]);
}

static int list_candidates(const cJSON *list, const cJSON *config_maps, struct candidates *ret, struct err *err)
{
	const cJSON *items;

	if (kube_list_items(list, &items, err) < 0)
		return -1;
	JSON_FOR_EACH (item, items) {
		_cleanup_(kube_statefulset_release) struct kube_statefulset set = KUBE_STATEFULSET_INIT;

		if (kube_statefulset_decode(item, &set, err) < 0)
			return -1;
		add_candidate(&set, config_maps, ret);
	}
	return 0;
}

int discover_missing(const cJSON *list, struct strv *ret_names, struct err *err)
{
	_cleanup_(candidates_release) struct candidates candidates = { 0 };

	if (list_candidates(list, NULL, &candidates, err) < 0)
		return err_wrap(err, "looking for Consul servers");
	strv_add_all(ret_names, &candidates.missing);
	return 0;
}

#define FIND_ELSEWHERE "to find servers in other namespaces: kubectl consul health -A {context}"

static int none_found(const struct candidates *found, struct command_target target, bool is_explicit, struct err *err)
{
	_cleanup_free_ char *names = strv_join(&found->all, ", ", " and ");
	_cleanup_free_ char *clients = strv_join(&found->clients, ", ", " and ");

	err_set(err, ERR_NOT_FOUND, "no Consul servers in namespace \"%s\": there is no StatefulSet \"%s\"",
	        target.namespace_name, target.set_name);
	if (is_explicit && found->all.count > 0)
		return printed_hint(err, target,
		                    "the namespace has these StatefulSets: %s; choose one with --name\n" FIND_ELSEWHERE,
		                    names);
	if (found->clients.count > 0)
		return printed_hint(err, target, "%s run%s Consul client agents, not servers\n" FIND_ELSEWHERE, clients,
		                    found->clients.count == 1 ? "s" : "");
	if (found->all.count > 0)
		return printed_hint(
		    err, target,
		    "if one of the other StatefulSets (%s) runs Consul servers, select it with --name\n" FIND_ELSEWHERE,
		    names);
	return printed_hint(err, target, FIND_ELSEWHERE "\nto create a cluster here: kubectl consul deploy {set}");
}

int discover_other(const cJSON *list, const cJSON *config_maps, struct command_target target, bool is_explicit,
                   char **ret_name, struct err *err)
{
	_cleanup_(candidates_release) struct candidates found = { 0 };
	_cleanup_free_ char *text = NULL;
	const struct strv *names;

	if (list_candidates(list, config_maps, &found, err) < 0)
		return err_wrap(err, "looking for Consul servers");
	names = found.servers.count > 0 ? &found.servers : &found.agents;
	if (names->count == 0 || is_explicit)
		return none_found(&found, target, is_explicit, err);
	if (names->count == 1) {
		*ret_name = xstrdup(names->items[0]);
		return 0;
	}
	text = strv_join(names, ", ", " and ");
	err_set(err, ERR_NOT_FOUND, "several StatefulSets in namespace \"%s\" run Consul servers: %s",
	        target.namespace_name, text);
	return err_hint(err, "select one of them with --name");
}
