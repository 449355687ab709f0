/* This file checks whether other pods use the host ports that the servers and the client agents are about to get. */
#include <inttypes.h>

#include "consul/manifest/host_ports.h"
#include "consul/manifest/values.h"
#include "consul/model/tls/client_copy.h"
#include "input.h"
#include "kube/objects/host_ports.h"
#include "kube/objects/scheduling.h"
#include "util/format.h"
#include "util/json.h"

#define CHOOSE_OTHER_PORTS "choose other ports under " VALUES_HOST_PORTS " in the values file"

static struct host_ports host_ports_of_set(const cJSON *set)
{
	_cleanup_json_ cJSON *values = values_of(set);

	return host_ports_of(values);
}

const struct apply_object *preflight_new_host_ports(const struct preflight_request *request)
{
	const struct apply_object *set = apply_list_find(request->objects, "StatefulSet", request->name);
	const struct host_ports wanted = host_ports_of_set(set ? set->json : NULL);
	const struct host_ports live = host_ports_of_set(set ? set->live : NULL);
	_cleanup_strv_ struct strv wanted_list = STRV_INIT, live_list = STRV_INIT, added = STRV_INIT;

	host_ports_list(&wanted, &wanted_list);
	host_ports_list(&live, &live_list);
	strv_add_except(&added, &wanted_list, &live_list);
	return added.count > 0 ? set : NULL;
}

/*
 * Returns a new string that describes the first host port conflict on a node where the pod could otherwise be
 * scheduled. Returns NULL if there is no such conflict.
 */
static char *describe_conflicts(const cJSON *conflicts, const cJSON *nodes, const cJSON *spec)
{
	const cJSON *first = NULL;
	_cleanup_free_ char *more = NULL;
	int64_t others = 0;

	JSON_FOR_EACH (node, nodes) {
		if (!kube_host_port_conflict_on(conflicts, node) || kube_node_refuses(node, spec))
			continue;
		if (first)
			others++;
		else
			first = node;
	}
	if (!first)
		return NULL;
	more = others > 0 ? xasprintf(" (%" PRId64 " more node%s a conflict)", others, others == 1 ? " has" : "s have")
	                  : xstrdup("");
	return xasprintf("on node %s, %s%s", json_string_at(first, "metadata.name"),
	                 kube_host_port_conflict_on(conflicts, first), more);
}

static void judge_servers(const struct preflight_input *input, const struct apply_object *set, const cJSON *pods,
                          const cJSON *nodes, struct preflight_check *check)
{
	const cJSON *template = preflight_template(set);
	const int64_t servers = preflight_ordinals(set).count;
	_cleanup_strv_ struct strv ports = STRV_INIT;
	_cleanup_json_ cJSON *conflicts = NULL, *free_nodes = NULL;
	_cleanup_free_ char *text = NULL, *shortage = NULL;
	int64_t room;

	kube_host_ports_of(template, &ports);
	conflicts =
	    kube_host_port_conflicts(pods, &ports, input->request->namespace_name, json_at(set->json, "spec.selector"));
	text = describe_conflicts(conflicts, nodes, json_get(template, "spec"));
	if (!text)
		return;
	free_nodes = kube_nodes_without_conflicts(nodes, conflicts);
	room = kube_capacity_for(free_nodes, template, NULL).nodes;
	if (room >= servers || start_facts_list(&input->facts, START_NODES).is_cut) {
		check_say(check, PREFLIGHT_NOTE, "%s, so no server can run there", text);
		check_hint(check, PREFLIGHT_NOTE, CHOOSE_OTHER_PORTS);
		return;
	}
	shortage = xasprintf("%s; this leaves only %" PRId64 " usable node%s for %" PRId64 " server%s", text, room,
	                     PLURAL(room), servers, PLURAL(servers));
	check_node_shortage(input, shortage, CHOOSE_OTHER_PORTS, check);
}

/*
 * Checks the gossip port of the client agents. The cluster may never have client agents, so a conflict is only a note.
 */
static void judge_agents(const struct preflight_input *input, const struct apply_object *set, const cJSON *pods,
                         const cJSON *nodes, struct preflight_check *check)
{
	const int port = host_ports_of_set(set->json).agent_gossip;
	_cleanup_json_ cJSON *agents =
	    json_object("matchLabels",
	                json_object("app.kubernetes.io/name", json_string(CLIENT_AGENT_NAME),
	                            "app.kubernetes.io/instance", json_string(input->request->name), NULL),
	                NULL);
	_cleanup_strv_ struct strv ports = STRV_INIT;
	_cleanup_json_ cJSON *conflicts = NULL;
	_cleanup_free_ char *text = NULL;

	strv_addf(&ports, "%d/TCP", port);
	strv_addf(&ports, "%d/UDP", port);
	conflicts = kube_host_port_conflicts(pods, &ports, input->request->namespace_name, agents);
	text = describe_conflicts(conflicts, nodes, NULL);
	if (!text)
		return;
	check_say(check, PREFLIGHT_NOTE, "%s, so no client agent can run there", text);
	check_hint(check, PREFLIGHT_NOTE, CHOOSE_OTHER_PORTS);
}

void check_host_ports(const struct preflight_input *input, struct preflight_check *check)
{
	const struct apply_object *set = preflight_new_host_ports(input->request);
	struct start_list pods, nodes;

	if (!set)
		return;
	pods = start_facts_list(&input->facts, START_ALL_PODS);
	nodes = start_facts_list(&input->facts, START_NODES);
	start_facts_require(&input->facts, START_ALL_PODS, input->start);
	if (pods.err || nodes.err) {
		check_unknown(check, pods.err ? "the pods of all namespaces" : "nodes",
		              pods.err ? pods.err : nodes.err);
		return;
	}
	judge_servers(input, set, pods.items, nodes.items, check);
	judge_agents(input, set, pods.items, nodes.items, check);
	check->is_warning = check->outcome == PREFLIGHT_NOTE;
	if (check->text)
		return;
	if (pods.is_cut || nodes.is_cut)
		check_say(check, PREFLIGHT_UNKNOWN, "too many pods or nodes to check them all");
	else
		check_say(check, PREFLIGHT_FINE,
		          "no other pod uses these ports; the nodes' own processes were not checked");
}
