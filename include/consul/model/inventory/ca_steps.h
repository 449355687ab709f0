/*
 * consul/model/inventory/ca_steps.h - the steps and commands that give the servers' current CA to outdated clients. Pure.
 *
 * Objects come before restarts, because a restarted pod reads its CA and its certificate from those objects.
 */
#ifndef CONSUL_MODEL_CA_STEPS_H
#define CONSUL_MODEL_CA_STEPS_H

#include "consul/model/inventory/ca_holders.h"
#include "consul/model/inventory/restarts.h"

/*
 * Adds the numbered steps as lines, in the format of restart_steps_lines. Adds nothing if there is nothing to do. With
 * updates_secrets, the Secrets of `client` are omitted, because the running command updates them.
 */
void ca_steps_lines(const struct ca_holders *holders, bool updates_secrets, struct strv *lines);

/* Returns the command that renews the certificate of the agents of `client agent`. A new string. */
char *ca_steps_agents_command(const struct cluster_state *state) __attribute__((warn_unused_result));

/* Returns the command that writes the servers' CAs to the object from which a workload gets its CA, or NULL. A new string. */
char *ca_steps_copy_command(const struct cluster_state *state, const struct inventory_workload *workload)
	__attribute__((warn_unused_result));

/* Returns "secret/consul-ca in namespace shop" for that object. A new string. */
char *ca_steps_copy_text(const struct inventory_workload *workload) __attribute__((warn_unused_result));

#endif
