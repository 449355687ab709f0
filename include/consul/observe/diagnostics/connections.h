/* connections.h - reads the TCP connections of agents from /proc/net/tcp. Requires pods/exec. */
#ifndef CONSUL_OBSERVE_CONNECTIONS_H
#define CONSUL_OBSERVE_CONNECTIONS_H

#include "consul/agent/pod_command.h"

/* Converts an address from /proc/net/tcp to a new string, or returns NULL if hex is not an address. */
char *connections_address(const char *hex) __attribute__((warn_unused_result));

/* Returns a command that lists the connections that stay open for a second. A failed TLS handshake does not last. */
struct pod_command connections_command(const struct server *server);

/* Adds the client's address for each connection to `port`, or to a default API port, in that command's output. */
void connections_add_clients(const char *output, int64_t port, struct strv *addresses);

#endif
