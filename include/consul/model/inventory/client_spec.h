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

/*
 * Returns the container that follows container in a pod spec, with the init containers first. Pass NULL to get the
 * first container. Returns NULL after the last container.
 */
const cJSON *client_next_container(const cJSON *spec, const cJSON *container);

#define FOR_EACH_CONTAINER(container_, spec_) \
	for (const cJSON *container_ = client_next_container(spec_, NULL); (container_); \
	     (container_) = client_next_container(spec_, container_))

/*
 * Finds the given flags in a container's command and arguments, including inline shell scripts, and adds their values
 * to values. flags is a NULL-terminated list of names without dashes. Quotes are removed, but variables are not
 * expanded.
 */
void client_flag_values(const cJSON *container, const char *const *flags, struct strv *values);

/*
 * Adds the server addresses that a pod spec contains to addresses. They come from the join flags of agents, from the
 * variables and flags of controllers and consul-dataplane, and from CONSUL_HTTP_ADDR.
 */
void client_server_addresses(const cJSON *spec, struct strv *addresses);

enum address_match {
	ADDRESS_UNKNOWN, /* There are no addresses, or none matches and one is an IP, localhost or a variable. */
	ADDRESS_HERE,    /* At least one address is the DNS name of a given Service. */
	ADDRESS_ELSEWHERE,
};

/*
 * Checks whether a pod's server addresses refer to one of the given Services. The pod is in `pod_namespace`, and the
 * Services are in the namespace `home`.
 */
enum address_match client_addresses_match(const struct strv *addresses, const char *pod_namespace,
					  const struct strv *services, const char *home);

/*
 * Returns whether the agent in the container has join flags, and each of them names one of the given Services. Unlike
 * client_addresses_match, this function rejects a DNS domain other than cluster.local, because such a domain can belong
 * to another Kubernetes cluster. container may be NULL.
 */
bool client_joins_only(const cJSON *container, const char *pod_namespace, const struct strv *services, const char *home);

/*
 * Returns the Consul node name of the agent in a pod as a new string. The name is the value of -node, or else the host
 * name. Returns NULL if the name depends on a variable whose value is not in the pod object.
 */
char *client_member_name(const cJSON *pod, const cJSON *container) __attribute__((warn_unused_result));

#endif
