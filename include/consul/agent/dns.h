/*
 * consul/agent/dns.h - sends one DNS query to an agent, over TCP through a tunnel. This requires the RBAC permissions
 * listed in kube/stream/tunnel.h.
 */
#ifndef CONSUL_AGENT_DNS_H
#define CONSUL_AGENT_DNS_H

#include "kube/rest/client.h"

struct dns_answer {
	int code;           /* RCODE: 0 is NOERROR, 2 is SERVFAIL, and 3 is NXDOMAIN */
	bool is_empty;      /* The answer section has no record. */
	bool has_recursors; /* the flag "recursion available", which Consul sets only if it has recursors */
};

/* Returns whether name can be sent in a query. */
bool agent_dns_is_name(const char *name);

/* Blocks until the agent responds, or until deadline_ms. Fails as kube_exchange does. */
int agent_dns_ask(struct kube_client *client, const char *namespace_name, const char *pod, uint16_t port, const char *name,
		  int64_t deadline_ms, struct dns_answer *ret_answer, struct err *err) __attribute__((warn_unused_result));

#endif
