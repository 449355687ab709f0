/*
 * This file handles a change between pod addresses and node addresses, or between port numbers.
 *
 * The servers are replaced one at a time, so servers with both kinds of address must work together for a while. Client
 * agents change even later, when the user applies their manifest. The objects therefore keep the former ports usable
 * for as long as any pod uses them (consul/manifest/host_ports.h).
 */
#include "changeover.h"

#include <inttypes.h>

#include "consul/manifest/host_ports.h"
#include "consul/manifest/network_policy.h"
#include "consul/model/tls/client_copy.h"
#include "kube/objects/containers.h"
#include "kube/objects/host_ports.h"

/* ------------------------------------------------------------------------------------------- former ports */

static bool is_server(const cJSON *pod)
{
	return str_equal(json_string_at(pod, "metadata.labels|app.kubernetes.io/component"), "server");
}

static bool is_agent(const cJSON *pod)
{
	return str_equal(json_string_at(pod, "metadata.labels|app.kubernetes.io/name"), CLIENT_AGENT_NAME);
}

/* Returns the gossip port of a pod or a pod template, or 0 if it has none. key is "containerPort" or "hostPort". */
static int64_t gossip_port_of(const cJSON *pod, const char *key)
{
	const cJSON *ports = json_get(kube_named_container(pod, "consul"), "ports");

	return json_int_at(json_named(ports, "serf-lan-tcp"), key, 0);
}

static void add_unwanted_host_ports(const cJSON *container, const struct strv *wanted, struct strv *list)
{
	JSON_FOR_EACH (port, json_get(container, "ports")) {
		const char *name = json_string_at(port, "name");
		_cleanup_free_ char *text = kube_host_port_name(port);

		if (text && (str_equal(name, "server") || str_starts_with(name, "serf-")) &&
		    !strv_contains(wanted, text))
			strv_add_once(list, text);
	}
}

static void add_former_ports(const cJSON *values, const cJSON *pod, struct former_ports *former)
{
	const struct host_ports goal = host_ports_of(values);
	const int64_t gossip = gossip_port_of(pod, "containerPort");
	_cleanup_strv_ struct strv wanted = STRV_INIT;

	if (is_server(pod) && gossip != 0 && gossip != goal.gossip) {
		_cleanup_free_ char *text = xasprintf("%" PRId64, gossip);

		strv_add_once(&former->join, text);
	}
	if (!json_get(values, VALUES_NETWORK_POLICY))
		return;
	host_ports_list(&goal, &wanted);
	JSON_FOR_EACH (container, kube_containers(pod))
		add_unwanted_host_ports(container, &wanted, &former->open);
}

/*
 * Returns the ports that running pods use but `values` no longer specifies, as new JSON, or NULL if there are none.
 * Without `with_servers`, only the pods of client agents are considered.
 */
static cJSON *find_former_ports(const struct deploy_existing *existing, const cJSON *values, bool with_servers)
{
	_cleanup_(former_ports_release) struct former_ports former = { 0 };

	if (with_servers && deploy_has_servers(existing))
		add_former_ports(values, json_at(existing->set, "spec.template"), &former);
	JSON_FOR_EACH (pod, json_get(existing->pods, "items"))
		if (is_agent(pod) || (with_servers && is_server(pod)))
			add_former_ports(values, pod, &former);
	return former_ports_json(&former);
}

/* ------------------------------------------------------------------------------------------------- wanted */

bool deploy_changes_addresses(const struct deploy_existing *existing, const struct deploy_wanted *wanted)
{
	const struct host_ports live = host_ports_of(existing->values), goal = host_ports_of(wanted->settings.values);

	return existing->set && (live.enabled != goal.enabled || live.rpc != goal.rpc || live.gossip != goal.gossip ||
	                         live.wan_gossip != goal.wan_gossip);
}

/*
 * Returns whether this deploy finishes a changeover: it changes the addresses of running servers, or continues an
 * unfinished rollout (OnDelete). It can then apply the objects a second time after the rollout, to remove the ports
 * that only the old pods used. Returns false if the objects are only rendered.
 */
static bool finishes_changeover(const struct deploy_existing *existing, const struct deploy_wanted *wanted)
{
	const bool continues = str_equal(json_string_at(existing->set, "spec.updateStrategy.type"), "OnDelete");

	return existing->state == DEPLOY_LIVE && !wanted->request.only_renders &&
	       (continues || deploy_changes_addresses(existing, wanted));
}

static bool agents_must_follow(const struct deploy_existing *existing, const struct host_ports *goal)
{
	JSON_FOR_EACH (pod, json_get(existing->pods, "items"))
		if (is_agent(pod) && gossip_port_of(pod, "hostPort") != (goal->enabled ? goal->agent_gossip : 0))
			return true;
	return false;
}

void deploy_want_addresses(const struct deploy_existing *existing, struct deploy_wanted *wanted)
{
	struct manifest_settings *settings = &wanted->settings;
	struct deploy_changeover *changeover = &wanted->changeover;
	const struct host_ports goal = host_ports_of(settings->values);

	if (goal.enabled && settings->tls == MANIFEST_TLS_OFF)
		strv_addf(&wanted->warnings,
		          VALUES_NODE_ADDRESSES
		          " opens the servers' RPC port %d on their nodes. Without TLS, every host "
		          "that reaches this port can send requests and read the traffic.",
		          goal.rpc);
	if (wanted->request.only_renders && deploy_changes_addresses(existing, wanted))
		strv_add(&wanted->warnings,
		         "the servers' ports change, so use server-side apply for these objects. Client-side apply can "
		         "drop a UDP port that has the same number as a TCP port.");
	if (!existing->pods && !deploy_changes_addresses(existing, wanted))
		return;
	changeover->ports_during = find_former_ports(existing, settings->values, true);
	changeover->ports_after = find_former_ports(existing, settings->values, !finishes_changeover(existing, wanted));
	changeover->needs_cleanup =
	    changeover->ports_during && !json_equal(changeover->ports_during, changeover->ports_after);
	changeover->agents_must_follow = agents_must_follow(existing, &goal);
	settings->former_ports = changeover->ports_after;
}
