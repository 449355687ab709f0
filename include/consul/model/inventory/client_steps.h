/* consul/model/inventory/client_steps.h - builds the steps that update clients for a change of TLS or ACLs. Pure. */
#ifndef CONSUL_MODEL_INVENTORY_CLIENT_STEPS_H
#define CONSUL_MODEL_INVENTORY_CLIENT_STEPS_H

#include "consul/model/inventory/client_modes.h"

/*
 * Adds numbered steps for the clients that are not known to meet the requirements, in the format of
 * restart_steps_lines. has_tls tells whether the updated Secrets will contain a CA. target identifies the cluster.
 */
void client_steps_lines(const struct client_modes *clients, const struct client_requirements *required, bool has_tls,
			struct command_target target, struct strv *lines);

#endif
