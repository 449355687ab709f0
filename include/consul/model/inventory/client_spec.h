/*
 * consul/model/inventory/client_spec.h - reads the server addresses and the node name of a Consul client from the spec
 * of its pod. Pure.
 *
 * This module recognizes the variables and flags of the Consul agent and CLI, consul-dataplane, and consul-k8s 1.0.9.
 * It does not read Secrets, ConfigMaps or configuration files.
 */
#ifndef CONSUL_MODEL_INVENTORY_CLIENT_SPEC_H
#define CONSUL_MODEL_INVENTORY_CLIENT_SPEC_H

#include <cjson/cJSON.h>
#include "util/fact.h"
#include "util/str.h"

/* Adds the server addresses of a pod or pod template. Unknown variables remain references that start with "$". */
void client_server_addresses(const cJSON *pod, const char *pod_namespace, struct strv *addresses);

/*
 * Returns whether one of a pod's server addresses refers to one of the Services, which are in the namespace `home`. The
 * answer is unknown if there are no addresses, or if none matches and one is an IP address, localhost or a variable.
 */
struct fact client_addresses_match(const struct strv *addresses, const char *pod_namespace, const struct strv *services,
				   const char *home);

/*
 * Returns whether the pod has join flags, and each of them names one of the Services. Unlike client_addresses_match,
 * this function rejects a DNS domain other than cluster.local.
 */
bool client_joins_only(const cJSON *pod, const char *pod_namespace, const struct strv *services, const char *home);

/*
 * Returns the Consul node name of the agent in a pod as a new string. The name is the value of -node, or else the host
 * name. Returns NULL if the name depends on a variable whose value is not in the pod object.
 */
char *client_member_name(const cJSON *pod, const cJSON *container) __attribute__((warn_unused_result));

#endif
