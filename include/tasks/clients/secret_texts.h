/*
 * tasks/clients/secret_texts.h - computes what the Secret of an application or of Prometheus contains besides the
 * token. Only client_endpoint_read_ca sends a request.
 */
#ifndef TASKS_CLIENTS_SECRET_TEXTS_H
#define TASKS_CLIENTS_SECRET_TEXTS_H

#include "consul/security/acl_token.h"
#include "util/option.h"

#define APP_KEY_ADDRESS "CONSUL_HTTP_ADDR"
#define APP_KEY_SSL     "CONSUL_HTTP_SSL"
#define APP_KEY_TOKEN   "CONSUL_HTTP_TOKEN"

/* How pods reach the servers' HTTP API. The struct owns its strings. */
struct client_endpoint {
	bool uses_tls;
	int64_t port;
	char *bundle, *server_name; /* Set by client_endpoint_read_ca, if the servers use TLS. */
};

void client_endpoint_release(struct client_endpoint *endpoint);

/* The leader's settings must be known. */
struct client_endpoint client_endpoint_of(const struct cluster_state *state, const struct server *leader);

/* Blocks. Fails with ERR_REFUSED if the servers require a client certificate. */
int client_endpoint_read_ca(struct client_endpoint *endpoint, const struct acl_caller *caller,
			    const struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

/* All pointers are borrowed. */
struct app_route {
	const cJSON *secret; /* The application's existing Secret, or NULL. */
	const char *agents;  /* The address of the agents' Service, or NULL for the servers. */
	enum tristate omits_scheme; /* If it is unset, an existing Secret keeps its format. */
};

/* Returns whether the Secret, which may be NULL, connects its application to a client agent. */
bool app_secret_uses_agent(const cJSON *secret);

/* Returns whether the application's address is HOST:PORT instead of a URL. */
bool app_route_omits_scheme(const struct app_route *route);

/* Replaces the URL under address_key by HOST:PORT, and stores its scheme under ssl_key. */
void app_split_url(cJSON *object, const char *address_key, const char *ssl_key);

/*
 * Returns a new object with the entries of an application's Secret. It has the CA even if the application uses a client
 * agent, so that the user can switch between agent and servers while pods have the Secret mounted.
 */
cJSON *app_secret_texts(const struct client_endpoint *endpoint, const struct cluster_state *state,
			const struct server *leader, const struct app_route *route) __attribute__((warn_unused_result));

/* Adds the keys of `texts` that writing them would change in the Secret. A key that the user has edited stays. */
void secret_texts_list_changed(const cJSON *secret, const cJSON *texts, struct strv *ret_keys);

#endif
