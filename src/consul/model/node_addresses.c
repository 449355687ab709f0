#include "consul/model/node_addresses.h"

#include "consul/model/ports.h"
#include "consul/model/settings/agent_command.h"
#include "util/mem.h"

static bool has_advertise_flag(const struct kube_container *container, const char *variable)
{
	_cleanup_agent_command_ struct agent_command command = AGENT_COMMAND_INIT;
	_cleanup_free_ char *flag = xasprintf("-advertise=$(%s)", variable);

	agent_command_read(container, NULL, &command);
	return strv_contains(&command.flags, flag);
}

static bool advertises_field(const struct kube_container *container, const char *field)
{
	if (!container)
		return false;
	ARRAY_FOR_EACH (env, container->env, container->env_count)
		if (str_equal(env->field, field) && has_advertise_flag(container, env->name))
			return true;
	return false;
}

bool node_addresses_advertised_by(const struct kube_container *container)
{
	return advertises_field(container, "status.hostIP");
}

bool node_addresses_not_used_by(const struct kube_container *container)
{
	return advertises_field(container, "status.podIP");
}

const char *node_addresses_expected(const struct kube_pod *pod, const struct kube_container *container)
{
	return pod->ip && pod->host_ip && node_addresses_advertised_by(container) ? pod->host_ip : pod->ip;
}

char *node_addresses_join_argument(const struct server *joining, const char *ip, int port)
{
	if (port == node_addresses_ports_of(joining->container).gossip)
		return xstrdup(ip);
	return strchr(ip, ':') ? xasprintf("[%s]:%d", ip, port) : xasprintf("%s:%d", ip, port);
}

char *node_addresses_join_server(const struct server *joining, const struct server *target)
{
	return node_addresses_join_argument(joining, target->pod.ip, node_addresses_ports_of(target->container).gossip);
}

struct server_ports node_addresses_ports_of(const struct kube_container *container)
{
	/* The first name is used by deploy, and the second by HashiCorp's chart. */
	static const char *const lan_names[] = { "serf-lan-tcp", "serflan-tcp", NULL };
	struct server_ports ports = { PORT_SERVER, PORT_SERF_LAN };

	if (!container)
		return ports;
	ARRAY_FOR_EACH (port, container->ports, container->port_count) {
		if (port->number < 1 || port->number > UINT16_MAX)
			continue;
		if (str_equal(port->name, "server"))
			ports.rpc = (int)port->number;
		else if (str_is_one_of(port->name, lan_names))
			ports.gossip = (int)port->number;
	}
	return ports;
}
