/* tasks/clients/app_network.h - checks whether NetworkPolicies let an application reach Consul. */
#ifndef TASKS_CLIENTS_APP_NETWORK_H
#define TASKS_CLIENTS_APP_NETWORK_H

#include "tasks/clients/session.h"

/*
 * Warns if NetworkPolicies block traffic from the client's namespace to the address that app_address_choose has chosen.
 * Blocks, and fails only when interrupted.
 */
int app_network_check(const struct client_session *session, struct err *err) __attribute__((warn_unused_result));

#endif
