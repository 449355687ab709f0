/*
 * consul/model/app/listeners.h - translates a port into one of an agent's listeners and its setting. Pure.
 *
 * Source: Consul's "Ports reference", and DebugConfig in the response of /v1/agent/self.
 */
#ifndef CONSUL_MODEL_APP_LISTENERS_H
#define CONSUL_MODEL_APP_LISTENERS_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

enum listener_state {
	LISTENER_UNREAD,   /* The agent's configuration is unknown, so the port was taken for the default one. */
	LISTENER_OPEN,
	LISTENER_DISABLED,
	LISTENER_MOVED,    /* The port is the listener's default, but the agent uses another port. */
};

struct listener {
	const char *name;    /* "gRPC". NULL if the port belongs to no listener. */
	const char *setting; /* "ports.grpc" */
	bool is_http_api;
	enum listener_state state;
	int64_t port; /* The agent's port for this listener, if it is open or has moved. */
};

/* Returns a new object with the ports in an agent's DebugConfig, or NULL if config is NULL. */
cJSON *listeners_read(const cJSON *config) __attribute__((warn_unused_result));

/* `ports` is the result of listeners_read, and may be NULL. */
struct listener listener_at(const cJSON *ports, int64_t port);

/* Returns the agent's port for HTTPS, or else for HTTP, or 0. */
int64_t listeners_api_port(const cJSON *ports, bool *ret_uses_tls);

/* Returns a new sentence about the port, or NULL if the port belongs to no listener. */
char *listener_text(const cJSON *ports, int64_t port) __attribute__((warn_unused_result));

#endif
