#include "consul/manifest/host_ports.h"

#include "consul/manifest/pod.h"
#include "consul/model/ports.h"
#include "util/json.h"
#include "util/mem.h"

/* Consul runs without privileges, so it cannot listen on a lower port. */
enum { LOWEST_PORT = 1024 };

enum { RPC, GOSSIP, WAN_GOSSIP, AGENT_GOSSIP, PORT_COUNT };

static const int default_ports[PORT_COUNT] = {
	[RPC] = PORT_SERVER,
	[GOSSIP] = PORT_SERF_LAN,
	[WAN_GOSSIP] = PORT_SERF_WAN,
	[AGENT_GOSSIP] = 8311,
};

const struct values_field values_host_ports[] = {
	[RPC] = { .name = "rpc", .kind = VALUES_NUMBER, .help = "The servers' RPC port (TCP). Default: 8300." },
	[GOSSIP] = { .name = "gossip",
	             .kind = VALUES_NUMBER,
	             .help = "The servers' LAN gossip port (TCP and UDP). Default: 8301." },
	[WAN_GOSSIP] = { .name = "wanGossip",
	                 .kind = VALUES_NUMBER,
	                 .help = "The servers' WAN gossip port (TCP and UDP). Default: 8302." },
	[AGENT_GOSSIP] = { .name = "agentGossip",
	                   .kind = VALUES_NUMBER,
	                   .help = "The client agents' gossip port (TCP and UDP). Default: 8311." },
	[PORT_COUNT] = { 0 },
};

/* Returns the default if the values omit the port, and 0 if the port is invalid. */
static int port_in(const cJSON *values, size_t index)
{
	const cJSON *value = json_get(json_get(values, VALUES_HOST_PORTS), values_host_ports[index].name);
	_cleanup_free_ char *text = value ? json_text(value) : NULL;
	int64_t port;

	if (!value)
		return default_ports[index];
	if (str_to_int64(text, &port) < 0 || port < LOWEST_PORT || port > UINT16_MAX)
		return 0;
	return (int)port;
}

struct host_ports host_ports_of(const cJSON *values)
{
	if (!json_bool_at(values, VALUES_NODE_ADDRESSES, false))
		return (struct host_ports){ false, PORT_SERVER, PORT_SERF_LAN, PORT_SERF_WAN, PORT_SERF_LAN };
	return (struct host_ports){ true, port_in(values, RPC), port_in(values, GOSSIP), port_in(values, WAN_GOSSIP),
		                    port_in(values, AGENT_GOSSIP) };
}

void host_ports_list(const struct host_ports *ports, struct strv *list)
{
	const int gossip[] = { ports->gossip, ports->wan_gossip, ports->agent_gossip };

	if (!ports->enabled)
		return;
	strv_addf(list, "%d/TCP", ports->rpc);
	for (size_t i = 0; i < ARRAY_SIZE(gossip); i++) {
		strv_addf(list, "%d/TCP", gossip[i]);
		strv_addf(list, "%d/UDP", gossip[i]);
	}
}

void host_ports_check(const cJSON *values, struct strv *problems)
{
	for (size_t i = 0; i < PORT_COUNT; i++) {
		const char *name = values_host_ports[i].name;
		const int port = port_in(values, i);

		if (port == 0) {
			strv_addf(problems, VALUES_HOST_PORTS ".%s: must be a whole number from %d to %d", name,
			          LOWEST_PORT, UINT16_MAX);
			continue;
		}
		if (port >= PORT_HTTP && port_is_consuls(port))
			strv_addf(problems,
			          VALUES_HOST_PORTS ".%s: Consul uses port %d for its API or DNS: choose another port",
			          name, port);
		for (size_t other = 0; other < i; other++)
			if (port_in(values, other) == port)
				strv_addf(problems,
				          VALUES_HOST_PORTS ": %s and %s both use port %d: choose different ports",
				          values_host_ports[other].name, name, port);
	}
}

cJSON *host_ports_container_port(const struct host_ports *ports, const char *name, int port, const char *protocol)
{
	cJSON *entry = pod_port("containerPort", name, port, protocol);

	if (ports->enabled)
		json_set(entry, "hostPort", json_int(port));
	return entry;
}

cJSON *host_ports_advertise_flag(const struct host_ports *ports)
{
	return json_stringf("-advertise=$(%s)", ports->enabled ? HOST_PORTS_ADDRESS_VARIABLE : "POD_IP");
}

/* ------------------------------------------------------------------------------------------ client agents */

/*
 * Sets the servers' host ports in a client agent's configuration, if nodeAddresses is enabled.
 *
 * The first join address includes the servers' gossip port, because the agent would otherwise assume that the servers
 * use the agent's own gossip port. The second join address has Consul's default gossip port, so that the agent can
 * still join after nodeAddresses is disabled. ports.server is set to the servers' RPC port, because an agent with
 * auto_encrypt requests its certificate at that port.
 */
void host_ports_configure_agent(const cJSON *values, cJSON *config)
{
	const struct host_ports ports = host_ports_of(values);
	const char *service = cJSON_GetStringValue(json_first(json_get(config, "retry_join")));

	if (!ports.enabled)
		return;
	json_set(config, "retry_join",
	         json_array(json_stringf("%s:%d", service, ports.gossip),
	                    ports.gossip == PORT_SERF_LAN ? NULL : json_stringf("%s:%d", service, PORT_SERF_LAN)));
	json_set(json_member(config, "ports"), "server", json_int(ports.rpc));
}

/*
 * Returns an idle container whose only purpose is to declare the UDP host port for gossip. The agent can use that port,
 * because all containers of a pod share one network namespace.
 *
 * A separate container is needed because client-side `kubectl apply` merges a container's ports by number alone. If one
 * container declared the same number for TCP and UDP, updating an existing DaemonSet would silently drop the UDP port.
 */
static cJSON *udp_port_container(const struct host_ports *ports, const cJSON *agent)
{
	static const char idle[] = "trap 'exit 0' TERM; while true; do sleep 3600 & wait; done";
	cJSON *command = json_array(json_string("/bin/sh"), json_string("-c"), json_string(idle));
	cJSON *port = host_ports_container_port(ports, "serf-lan-udp", ports->agent_gossip, "UDP");
	cJSON *requests = json_object("cpu", json_string("1m"), "memory", json_string("8Mi"), NULL);

	return json_object("name", json_string("udp-host-port"), "image", json_string(json_string_at(agent, "image")),
	                   "command", command, "ports", json_array(port), "resources",
	                   json_object("requests", requests, NULL), NULL);
}

/*
 * The gossip port is passed as a command-line flag and not in the ConfigMap, so that it always matches the pod's host
 * port, even after the ConfigMap has changed.
 */
void host_ports_add_to_agent(const cJSON *values, cJSON *pod_template)
{
	const struct host_ports ports = host_ports_of(values);
	cJSON *containers = json_member(json_member(pod_template, "spec"), "containers"),
	      *container = containers->child;
	cJSON *args = json_member(container, "args"), *open = json_member(container, "ports"), *flag = args->child;
	cJSON *source;

	if (!ports.enabled)
		return;
	while (!str_starts_with(flag->valuestring, "-advertise="))
		flag = flag->next;
	cJSON_ReplaceItemViaPointer(args, flag, host_ports_advertise_flag(&ports));
	cJSON_AddItemToArray(args, json_stringf("-serf-lan-port=%d", ports.agent_gossip));
	source = json_object("fieldRef", json_object("fieldPath", json_string("status.hostIP"), NULL), NULL);
	cJSON_AddItemToArray(json_member(container, "env"),
	                     json_object("name", json_string(HOST_PORTS_ADDRESS_VARIABLE), "valueFrom", source, NULL));
	cJSON_AddItemToArray(open, host_ports_container_port(&ports, "serf-lan-tcp", ports.agent_gossip, "TCP"));
	cJSON_AddItemToArray(containers, udp_port_container(&ports, container));
}

/* ------------------------------------------------------------------------------------------- former ports */

static cJSON *sorted_array(struct strv *list)
{
	if (list->count == 0)
		return NULL;
	strv_sort(list);
	return json_strings(list);
}

cJSON *former_ports_json(struct former_ports *former)
{
	if (former->join.count == 0 && former->open.count == 0)
		return NULL;
	return json_object("join", sorted_array(&former->join), "open", sorted_array(&former->open), NULL);
}

static void add_valid(const cJSON *items, const char *const *suffixes, struct strv *list)
{
	JSON_FOR_EACH (item, items) {
		const char *text = cJSON_GetStringValue(item);
		const size_t digits = text ? strspn(text, "0123456789") : 0;

		if (digits > 0 && digits <= strlen("65535") && str_is_one_of(text + digits, suffixes))
			strv_add_once(list, text);
	}
}

void former_ports_read(const cJSON *json, struct former_ports *former)
{
	add_valid(json_get(json, "join"), WORDS(""), &former->join);
	add_valid(json_get(json, "open"), WORDS("/TCP", "/UDP"), &former->open);
}

void former_ports_release(struct former_ports *former)
{
	strv_release(&former->join);
	strv_release(&former->open);
}
