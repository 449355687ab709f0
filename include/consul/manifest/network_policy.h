/*
 * consul/manifest/network_policy.h - renders the NetworkPolicies NAME-servers, NAME-agents and NAME-snapshot for the
 * key networkPolicy of the values file. Pure.
 *
 * The policies do not depend on TLS or the service mesh, so no stage of a deploy has to wait for a policy.
 */
#ifndef CONSUL_MANIFEST_NETWORK_POLICY_H
#define CONSUL_MANIFEST_NETWORK_POLICY_H

#include "consul/manifest/manifest.h"

#define VALUES_NETWORK_POLICY "networkPolicy"

/* Adds the NetworkPolicies to the array objects if settings->values has the key networkPolicy. */
void network_policies_add(const struct manifest_settings *settings, cJSON *objects);

/*
 * Adds a warning if an ipBlock in the list of clients allows egress that the values do not restrict, and a warning if
 * host ports are open to any address.
 */
void network_policies_warn(const cJSON *values, struct strv *warnings);

#endif
