/*
 * consul/security/rotate_certs.h - renews the certificates of a running cluster, without restarts: it changes the Secret, the
 * kubelet updates the files in the pods (within two minutes), and each server is told to reload until its HTTPS port
 * presents the new certificate.
 *
 * ca.crt, tls.crt and tls.key are in one Secret, NAME-tls: a server that presents the new certificate has also loaded
 * the new ca.crt. So a new authority takes three turns, each with another certificate:
 *   1. bundle old+new, certificate by the old one      all servers trust both
 *   2. bundle old+new, certificate by the new one
 *   3. bundle new,     certificate by the new one      no server trusts the old one
 * An authority that has expired gets only turn 3.
 * Secret NAME-ca has the authority in use (tls.crt, tls.key), and the next one during such a change (next.crt,
 * next.key). The two Secrets show the state of a change: after an interruption the next run continues.
 *
 * ACL: agent:write (reload). Servers reload one at a time; if one does not present the new certificate, the run stops.
 */
#ifndef CONSUL_SECURITY_ROTATE_CERTS_H
#define CONSUL_SECURITY_ROTATE_CERTS_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "consul/run/progress.h"
#include "consul/security/ca.h"
#include "kube/rest/client.h"
#include "util/err.h"

struct renew_request {
	const char *datacenter;
	const char *cluster_domain;         /* NULL: as in the certificate in use, whose other names always stay */
	const struct key_pair *authority;   /* the user's, with key; NULL: that of the Secret, or a new one */
	const char *key_in_use;             /* secret; of the authority in use, if its Secret has no key */
	bool new_authority;                 /* replace the authority in use by authority, or (NULL) by a new one */
};

/*
 * Renews the certificates. state must be recent. ERR_REFUSED: a server is missing, TLS is off, deploy did not create
 * the Secret, or the key of the authority in use is missing (the user keeps it) and was not given. ERR_TIMEOUT: a
 * server still presents the old certificate; run it again to continue. Errors of progress are passed on.
 */
int rotate_certs(struct kube_client *client, const struct cluster_state *state, const struct access *access,
		 const struct renew_request *request, const struct progress *progress, int64_t deadline_ms,
		 struct err *err) __attribute__((warn_unused_result));

#endif
