/* consul/model/app/dns_names.h - finds Consul's DNS names in a text, and the forwarding rules of the cluster DNS. Pure. */
#ifndef CONSUL_MODEL_APP_DNS_NAMES_H
#define CONSUL_MODEL_APP_DNS_NAMES_H

#include <stdbool.h>

#include <cjson/cJSON.h>

/* Returns whether a host name is a lookup of a service, a node or a prepared query in the domain. */
bool dns_is_consul_name(const char *host, const char *domain);

/* Returns the first such name in a text, or NULL. A new string. */
char *dns_find_consul_name(const char *text, const char *domain) __attribute__((warn_unused_result));

/*
 * Returns the first address to which a ConfigMap of CoreDNS or kube-dns forwards a zone, such as "consul" or ".". Returns
 * NULL if the ConfigMap has no rule for exactly that zone. A new string.
 */
char *dns_forwarder_of(const cJSON *config_map, const char *zone) __attribute__((warn_unused_result));

#endif
