/* This file reports whether other pods use the host ports that the servers and the client agents are about to get. */
#include <inttypes.h>

#include "consul/manifest/host_ports.h"
#include "consul/manifest/values.h"
#include "consul/model/tls/client_copy.h"
#include "input.h"
#include "kube/objects/host_ports.h"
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

static void report_servers(const struct preflight_input *input, const struct start_question *question,
                           const struct start_verdict *verdict, struct preflight_check *check)
{
	_cleanup_free_ char *text =
	    describe_conflicts(verdict->conflicts, input->facts.nodes.json, json_get(question->template, "spec"));
	const struct start_blocker *blocker = verdict->blockers.items;
	_cleanup_free_ char *shortage = NULL;

	if (!text)
		return;
	if (!blocker) {
		check_say(check, PREFLIGHT_NOTE, "%s, so no server can run there", text);
		check_hint(check, PREFLIGHT_NOTE, CHOOSE_OTHER_PORTS);
		return;
	}
	shortage = xasprintf("%s; this leaves only %" PRId64 " usable node%s for %" PRId64 " server%s", text,
	                     blocker->room, PLURAL(blocker->room), question->replicas, PLURAL(question->replicas));
	check_node_shortage(input, blocker, shortage, CHOOSE_OTHER_PORTS, check);
}

/*
 * Checks the gossip port of the client agents. The cluster may never have client agents, so a conflict is only a note.
 */
static void report_agents(const struct preflight_input *input, const struct apply_object *set,
                          struct preflight_check *check)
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
	conflicts =
	    kube_host_port_conflicts(input->facts.all_pods.json, &ports, input->request->namespace_name, agents);
	text = describe_conflicts(conflicts, input->facts.nodes.json, NULL);
	if (!text)
		return;
	check_say(check, PREFLIGHT_NOTE, "%s, so no client agent can run there", text);
	check_hint(check, PREFLIGHT_NOTE, CHOOSE_OTHER_PORTS);
}

void check_host_ports(const struct preflight_input *input, struct preflight_check *check)
{
	const struct apply_object *set = preflight_new_host_ports(input->request);
	const struct start_facts *facts = &input->facts;
	_cleanup_start_verdict_ struct start_verdict verdict = { 0 };
	struct start_question question;

	if (!set)
		return;
	question = preflight_start_question(input, set, START_NODES | START_HOST_PORTS);
	verdict = start_judge(&question, facts);
	gaps_add_all(&input->start->gaps, &verdict.blockers.gaps);
	if (facts->all_pods.state == START_FACT_UNREAD) {
		check_unread(input, &facts->all_pods, "the pods of all namespaces", check);
		return;
	}
	if (facts->nodes.state == START_FACT_UNREAD) {
		check_unread(input, &facts->nodes, "nodes", check);
		return;
	}
	report_servers(input, &question, &verdict, check);
	report_agents(input, set, check);
	check->is_warning = check->outcome == PREFLIGHT_NOTE;
	if (check->text)
		return;
	if (facts->all_pods.state == START_FACT_TRUNCATED || facts->nodes.state == START_FACT_TRUNCATED)
		check_say(check, PREFLIGHT_UNKNOWN, "too many pods or nodes to check them all");
	else
		check_say(check, PREFLIGHT_FINE,
		          "no other pod uses these ports; the nodes' own processes were not checked");
}
