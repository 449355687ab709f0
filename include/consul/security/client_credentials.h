/*
 * consul/security/client_credentials.h - creates the certificate and the ACL token for clients, in a separate Secret.
 *
 *   NAME-agent      agent.json        a client agent configuration file: {"acl":{"tokens":{"agent":"UUID"}}}
 *                   tls.crt, tls.key  a certificate for client.DATACENTER.consul, signed by the servers' CA
 *                   previous.crt      the certificate that tls.crt has replaced, until all agents have reloaded
 *   NAME-dataplane  token             the ACL token for consul-dataplane
 *
 * Agents use the ACL policy kubectl-consul-client (node_prefix "" write, service_prefix "" read, operator read), which
 * is based on Consul's documentation. consul-dataplane uses kubectl-consul-dataplane (service_prefix "" write,
 * node_prefix "" read). Required RBAC permissions: get, create and patch on Secrets.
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

/* All pointers in this struct are borrowed. */
struct client_credentials_request {
	enum client_credentials_kind kind;
	const char *datacenter;
	bool acls;                        /* the clients need an ACL token */
	const char *token;                /* if set, replaces the token in the Secret */
	const struct key_pair *authority; /* the signing CA, with its key; NULL if the clients need no certificate */
	const char *bundle;               /* the CAs that the servers trust */
	const char *servers_chain;        /* the servers' tls.crt, as a source of missing intermediate CAs; may be NULL */
	int64_t days;                     /* the certificate's lifetime (consul/model/tls/lifetime.h) */
	bool replaces;                    /* issues a new certificate even if the present one is good */
	int64_t now_s;
};

/*
 * Issues a certificate for a client agent, including the intermediate CAs that chain it to the bundle. Sends no
 * request.
 */
int client_credentials_issue(const struct client_credentials_request *request, struct key_pair *ret_pair, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Checks that the servers would trust a certificate signed by the request's CA, and fails with ERR_REFUSED if they
 * would not. Sends no request.
 */
int client_credentials_check_authority(const struct client_credentials_request *request, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Creates the Secret, the certificate and the token if they are missing. Replaces the certificate if the servers do not
 * trust it, if it is due for renewal, or if a new one would have a different lifetime. The certificate
 * is stored together with the intermediate CAs that link it to a CA in request->bundle. `state` must be recent. This
 * function blocks.
 *
 * Fails with ERR_FORBIDDEN or ERR_NOT_FOUND if a management token is needed but not available, and with ERR_UNAVAILABLE
 * if the servers have no leader.
 */
int client_credentials_make(struct kube_client *client, const struct cluster_state *state, struct access *access,
			    const struct client_credentials_request *request, const struct progress *progress,
			    int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
