/*
 * consul/security/client_credentials.h - certificate and ACL token of clients, in a Secret of their own.
 *
 *   NAME-agent      agent.json  {"acl":{"tokens":{"agent":"UUID"}}}, a file of the client agents' configuration
 *                   tls.crt, tls.key: signed by the servers' authority, as client.DATACENTER.consul
 *   NAME-dataplane  token
 *
 * Their ACL policies: kubectl-consul-client (node_prefix "" write, service_prefix "" read), as Consul's documentation has it
 * for agents; kubectl-consul-dataplane (service_prefix "" write, node_prefix "" read). RBAC: get, create and patch on secrets.
 */
#ifndef CONSUL_SECURITY_CLIENT_CREDENTIALS_H
#define CONSUL_SECURITY_CLIENT_CREDENTIALS_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "consul/run/progress.h"
#include "consul/security/ca.h"
#include "kube/rest/client.h"
#include "util/err.h"

enum client_credentials_kind { CLIENT_CREDENTIALS_AGENT, CLIENT_CREDENTIALS_DATAPLANE };

/* Borrowed. */
struct client_credentials_request {
	enum client_credentials_kind kind;
	const char *datacenter;
	bool acls;                        /* they need a token */
	const struct key_pair *authority; /* signs the certificate, and has a key; NULL: they need none */
	const char *bundle;               /* the authorities that the servers trust */
	const char *servers_chain;        /* the servers' tls.crt, for intermediates that authority lacks; may be NULL */
	int64_t now_s;
};

/* Issues a certificate for a client agent, with the intermediates that lead to the bundle. Sends no request. */
int client_credentials_issue(const struct client_credentials_request *request, struct key_pair *ret_pair, struct err *err)
	__attribute__((warn_unused_result));

/* Checks that the servers would trust a certificate signed by the request's CA. Returns ERR_REFUSED if not. Sends no request. */
int client_credentials_check_authority(const struct client_credentials_request *request, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Creates what is missing. Replaces a certificate that the servers do not trust, or that has less than CERTIFICATE_RENEW_S left
 * and can be extended. The certificate is stored with the intermediates that lead to the bundle. state must
 * be recent; access has a management token, if one is needed. ERR_FORBIDDEN, ERR_NOT_FOUND: it has none; ERR_UNAVAILABLE: the
 * servers have no leader. Blocks.
 */
int client_credentials_make(struct kube_client *client, const struct cluster_state *state, struct access *access,
			    const struct client_credentials_request *request, const struct progress *progress,
			    int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
