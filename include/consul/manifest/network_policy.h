/*
 * consul/manifest/network_policy.h - renders the NetworkPolicies NAME-servers, NAME-agents and NAME-snapshot, which the
 * key networkPolicy in the values file configures. The functions perform no I/O.
 *
 * The policies are the same whether or not TLS or the service mesh is enabled. A deploy that enables these features in
 * stages therefore does not have to update a policy between the stages.
 */
#ifndef CONSUL_MANIFEST_NETWORK_POLICY_H
#define CONSUL_MANIFEST_NETWORK_POLICY_H

#include "consul/manifest/manifest.h"

#define VALUES_NETWORK_POLICY "networkPolicy"

/* Adds the NetworkPolicies to the array objects if settings->values has the key networkPolicy. */
void network_policies_add(const struct manifest_settings *settings, cJSON *objects);

/*
 * Adds a warning for each of these cases:
 *  - networkPolicy.clients contains an ipBlock, and the values do not restrict the egress for health checks. Servers
 *    and agents can then connect to every port in that address range.
 *  - Host ports are enabled, so the policies allow any address on those ports.
 */
void network_policies_warn(const cJSON *values, struct strv *warnings);

#endif
