/*
 * consul/model/inventory/client_spec.h - reads the flags, the server addresses and the node name of a Consul client from
 * the spec of its pod. Pure.
 *
 * This module recognizes the variables and flags of the Consul agent and CLI, consul-dataplane, and consul-k8s 1.0.9. It does
 * not read configuration files.
 */
#ifndef CONSUL_MODEL_CLIENT_SPEC_H
#define CONSUL_MODEL_CLIENT_SPEC_H

#include <cjson/cJSON.h>

#include "util/str.h"

/* Returns the item after container in a pod spec, where the init containers come first. NULL starts and ends the list. */
const cJSON *client_next_container(const cJSON *spec, const cJSON *container);

#define FOR_EACH_CONTAINER(container_, spec_) \
	for (const cJSON *container_ = client_next_container(spec_, NULL); (container_); \
	     (container_) = client_next_container(spec_, container_))

/*
 * Adds the values of these flags (without dashes, ended by NULL) in a container's command and arguments, including those in
 * an inline shell script. Quotes are removed, but variables are not expanded.
 */
void client_flag_values(const cJSON *container, const char *const *flags, struct strv *values);

/* Adds the server addresses in a pod spec: the join flags of agents, and the variables and flags of the controllers. */
void client_server_addresses(const cJSON *spec, struct strv *addresses);

enum address_match {
	ADDRESS_UNKNOWN, /* there is no address, or an address is an IP address or depends on a variable */
	ADDRESS_HERE,    /* at least one address is a name of one of the Services */
	ADDRESS_ELSEWHERE,
};

/* Compares the addresses of a pod in pod_namespace with the names of Services in the namespace home. */
enum address_match client_addresses_match(const struct strv *addresses, const char *pod_namespace,
					  const struct strv *services, const char *home);

/*
 * Returns the Consul node name of the agent in a pod: the value of -node, or else the host name. Returns NULL if the value
 * depends on a variable that the pod does not reveal. A new string.
 */
char *client_member_name(const cJSON *pod, const cJSON *container) __attribute__((warn_unused_result));

#endif
