/*
 * consul/manifest/network_policy.h - the NetworkPolicies NAME-servers, NAME-agents and NAME-snapshot of the value networkPolicy.
 * Pure. They do not depend on TLS or the mesh, so no stage of a change waits for a policy.
 */
#ifndef CONSUL_MANIFEST_NETWORK_POLICY_H
#define CONSUL_MANIFEST_NETWORK_POLICY_H

#include "consul/manifest/manifest.h"

#define VALUES_NETWORK_POLICY "networkPolicy"

/* Adds them to the array objects, if the values of settings have that key. */
void network_policies_add(const struct manifest_settings *settings, cJSON *objects);

/* Adds a warning if an ipBlock among the clients opens egress that the values do not restrict. */
void network_policies_warn(const cJSON *values, struct strv *warnings);

#endif
