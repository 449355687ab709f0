/*
 * tasks/clients/app_address.h - chooses the Consul address for `client app`. By default, an application connects to the
 * client agent on its node if client agents are running, and to the servers otherwise.
 */
#ifndef TASKS_CLIENTS_APP_ADDRESS_H
#define TASKS_CLIENTS_APP_ADDRESS_H

#include "tasks/clients/session.h"

enum client_through { THROUGH_AUTO, THROUGH_AGENT, THROUGH_SERVERS };

/* The struct owns its members. */
struct app_address {
	cJSON *texts;          /* The entries of the application's Secret. */
	char *on_node;         /* The address of the agent on the pod's node, which belongs in the pod spec, or NULL. */
	bool omits_scheme;     /* The address has the form HOST:PORT. */
	bool is_edited;        /* The user has edited the address in the existing Secret. */
	bool includes_unready; /* The servers' Service also selects servers that are not ready. */
	bool has_agents;       /* The agents' address is known, and at least one agent is ready. */
	struct err agents_err; /* Why the agents' DaemonSet could not be read. */
};

/*
 * Reads the existing Secret and the CA, and sets session->secret.uses_agent. Blocks. Fails with ERR_REFUSED if the
 * address cannot be determined. The caller releases *ret even after a failure.
 */
int app_address_choose(struct client_session *session, enum client_through through, enum tristate omits_scheme,
		       struct app_address *ret, struct err *err) __attribute__((warn_unused_result));
void app_address_release(struct app_address *address);

#endif
