/* consul/model/app/dns_names.h - finds Consul's DNS names in a text, and the forwarding rules of the cluster DNS. Pure. */
#ifndef CONSUL_MODEL_APP_DNS_NAMES_H
#define CONSUL_MODEL_APP_DNS_NAMES_H

#include <stdbool.h>

#include <cjson/cJSON.h>

/* Returns whether host is a Consul DNS name in domain, such as the name of a service, a node or a prepared query. */
bool dns_is_consul_name(const char *host, const char *domain);

/* Returns the first Consul DNS name in text as a new string, or NULL. */
char *dns_find_consul_name(const char *text, const char *domain) __attribute__((warn_unused_result));

/*
 * Returns the first address to which a CoreDNS or kube-dns ConfigMap forwards a zone, such as "consul" or ".". The
 * result is a new string, or NULL if the ConfigMap has no rule for exactly that zone.
 */
char *dns_forwarder_of(const cJSON *config_map, const char *zone) __attribute__((warn_unused_result));

#endif
