/* consul/model/ports.h - Consul's default ports, which are also the ports that deploy configures. */
#ifndef CONSUL_PORTS_H
#define CONSUL_PORTS_H

#include <stdbool.h>
#include <stdint.h>

enum {
	PORT_SERVER = 8300, /* RPC and raft */
	PORT_SERF_LAN = 8301,
	PORT_SERF_WAN = 8302,
	PORT_HTTP = 8500,
	PORT_HTTPS = 8501,
	PORT_GRPC = 8502,
	PORT_GRPC_TLS = 8503,
	PORT_DNS = 8600,
};

static inline bool port_is_consuls(int64_t port)
{
	return (port >= PORT_SERVER && port <= PORT_SERF_WAN) || (port >= PORT_HTTP && port <= PORT_GRPC_TLS) ||
	       port == PORT_DNS;
}

#endif
