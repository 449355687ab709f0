/* tasks/clients/dns.h - lets Consul's DNS resolve names under ACLs, and finds its address. The functions block. */
#ifndef TASKS_CLIENTS_DNS_H
#define TASKS_CLIENTS_DNS_H

#include "tasks/clients/session.h"

struct dns_service {
	char *name, *ip;
	int64_t port;
};

/*
 * Finds the Service that `deploy` created, or the DNS Service or DNS proxy Service of HashiCorp's chart. CoreDNS can
 * forward only to IP addresses. If no such Service has a cluster IP, warns and leaves *ret unchanged.
 */
int client_dns_find_service(const struct client_session *session, struct dns_service *ret, struct err *err)
	__attribute__((warn_unused_result));
void dns_service_release(struct dns_service *service);

/* Attaches the policy for DNS to the anonymous token, or detaches it, and reports whether a test query succeeds. */
int client_dns_allow(struct client_session *session, bool wanted, struct err *err) __attribute__((warn_unused_result));

#endif
