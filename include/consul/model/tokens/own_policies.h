/*
 * consul/model/tokens/own_policies.h - the ACL policies that the plugin gives to clients, and whether they were edited.
 * Pure.
 *
 * The policies of `client app` and `client token` depend on their options, and are in consul/model/tokens/grants.h.
 */
#ifndef CONSUL_MODEL_TOKENS_OWN_POLICIES_H
#define CONSUL_MODEL_TOKENS_OWN_POLICIES_H

#include "consul/model/tokens/grants.h"

#define OWN_RULES_OF_SERVERS "node_prefix \"\" { policy = \"write\" }\nservice_prefix \"\" { policy = \"read\" }"
/* Since Consul 2.1, client agents watch the feature gates (documentation, "Feature gates"). */
#define OWN_RULES_OF_AGENTS    OWN_RULES_OF_SERVERS "\noperator = \"read\""
#define OWN_RULES_OF_DATAPLANE "service_prefix \"\" { policy = \"write\" }\nnode_prefix \"\" { policy = \"read\" }"
#define OWN_RULES_OF_MACHINES  "operator = \"read\""
#define OWN_RULES_OF_SNAPSHOTS "acl = \"write\"\noperator = \"read\""

/* Returns the policy of this kind of client, such as "dns", or NULL if the kind's policies depend on options. */
const struct acl_grant *own_policy_of(const char *kind);

/* Returns whether the name has the prefix of a policy that a permission option creates. */
bool own_policy_is_of_option(const char *name);

/*
 * Returns whether `name` is one of the plugin's policies for clients, and `policy` has other rules than any release gives
 * it, or is limited to some datacenters. Returns false if `policy` is NULL.
 */
bool own_policy_is_edited(const char *name, const cJSON *policy);

#endif
