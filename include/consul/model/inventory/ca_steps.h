/*
 * consul/model/inventory/ca_steps.h - builds the steps and commands that update clients with an outdated CA to the
 * servers' current CA. Pure.
 *
 * The steps that update Secrets and ConfigMaps come before the restarts, because a restarted pod reads its CA and its
 * certificate from those objects. While the old CA still works, the agents of HashiCorp's chart restart last.
 */
#ifndef CONSUL_MODEL_CA_STEPS_H
#define CONSUL_MODEL_CA_STEPS_H

#include "consul/model/inventory/ca_holders.h"
#include "consul/model/inventory/restarts.h"

/*
 * Adds the numbered steps to lines, in the format of restart_steps_lines. Adds nothing if there is nothing to do. If
 * updates_secrets is true, the Secrets created by `client` are omitted, because the running command updates them.
 */
void ca_steps_lines(const struct ca_holders *holders, bool updates_secrets, struct strv *lines);

/* Returns the command that renews the certificate of the agents created by `client agent`, as a new string. */
char *ca_steps_agents_command(const struct cluster_state *state) __attribute__((warn_unused_result));

/*
 * Returns the command that writes the servers' CAs to the object from which a workload gets its CA. The result is a new
 * string, or NULL if the source of the servers' CAs is unknown.
 */
char *ca_steps_copy_command(const struct cluster_state *state, const struct inventory_workload *workload)
	__attribute__((warn_unused_result));

/*
 * Returns a new string that describes the object from which a workload gets its CA, such as "secret/consul-ca in
 * namespace shop".
 */
char *ca_steps_copy_text(const struct inventory_workload *workload) __attribute__((warn_unused_result));

/* The injector does not update the CA in an API gateway's Deployment (consul-k8s 2.0.3, gatekeeper/deployment.go). */
#define CA_GATEWAY_STEP "delete the API gateways' Deployments, which interrupts their traffic until the injector recreates them"

/* Returns the command for that step as a new string. */
char *ca_steps_gateway_command(const struct inventory_workload *workload, struct command_target target)
	__attribute__((warn_unused_result));

#endif
