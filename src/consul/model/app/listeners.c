#include "consul/model/app/listeners.h"

#include <inttypes.h>

#include "consul/model/ports.h"
#include "util/json.h"
#include "util/mem.h"

static const struct {
	const char *name, *setting, *member;
	bool is_http_api;
	int64_t usual_port;
} rows[] = {
	{ "HTTP", "ports.http", "HTTPPort", true, PORT_HTTP },
	{ "HTTPS", "ports.https", "HTTPSPort", true, PORT_HTTPS },
	{ "gRPC", "ports.grpc", "GRPCPort", false, PORT_GRPC },
	{ "gRPC with TLS", "ports.grpc_tls", "GRPCTLSPort", false, PORT_GRPC_TLS },
	{ "DNS", "ports.dns", "DNSPort", false, PORT_DNS },
	{ "the servers' RPC", "ports.server", "ServerPort", false, PORT_SERVER },
	{ "LAN gossip", "ports.serf_lan", "SerfPortLAN", false, PORT_SERF_LAN },
	{ "WAN gossip", "ports.serf_wan", "SerfPortWAN", false, PORT_SERF_WAN },
};

cJSON *listeners_read(const cJSON *config)
{
	cJSON *ports = config ? cJSON_CreateObject() : NULL;

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows))
		if (cJSON_IsNumber(json_get(config, row->member)))
			json_set(ports, row->member, json_int(json_int_at(config, row->member, 0)));
	return ports;
}

struct listener listener_at(const cJSON *ports, int64_t port)
{
	struct listener found = { 0 };

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		struct listener listener = { row->name, row->setting, row->is_http_api, LISTENER_OPEN,
			                     json_int_at(ports, row->member, 0) };

		if (port > 0 && listener.port == port)
			return listener;
		if (row->usual_port != port)
			continue;
		if (!json_get(ports, row->member))
			listener.state = LISTENER_UNREAD;
		else
			listener.state = listener.port > 0 ? LISTENER_MOVED : LISTENER_DISABLED;
		found = listener;
	}
	return found;
}

int64_t listeners_api_port(const cJSON *ports, bool *ret_uses_tls)
{
	const int64_t https = json_int_at(ports, "HTTPSPort", 0), http = json_int_at(ports, "HTTPPort", 0);

	*ret_uses_tls = https > 0;
	if (https > 0)
		return https;
	return http > 0 ? http : 0;
}

char *listener_text(const cJSON *ports, int64_t port)
{
	const struct listener listener = listener_at(ports, port);
	_cleanup_free_ char *start = NULL;

	if (!listener.name)
		return NULL;
	start = xasprintf("Port %" PRId64 " is %s for %s (%s)", port,
	                  listener.state == LISTENER_OPEN ? "this agent's port" : "Consul's usual port", listener.name,
	                  listener.setting);
	if (listener.state == LISTENER_DISABLED)
		return xasprintf("%s, which is disabled on this agent.", start);
	if (listener.state == LISTENER_MOVED)
		return xasprintf("%s, but this agent uses port %" PRId64 ".", start, listener.port);
	return xasprintf("%s.", start);
}
