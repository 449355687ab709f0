/* consul/model/tls/tls_secret.h - the Secret with the servers' certificate: who renews it, and whether a server can use it. Pure. */
#ifndef CONSUL_MODEL_TLS_SECRET_H
#define CONSUL_MODEL_TLS_SECRET_H

#include <cjson/cJSON.h>

#include "consul/model/tls/certificate.h"

/* Where the servers of `deploy` have its keys as files. */
#define TLS_SECRET_DIRECTORY "/consul/tls/"

/* An issuer's clock may be so far ahead. */
#define TLS_SECRET_SKEW_S ((int64_t)60)

/* "cert-manager", or another tool that has made the Secret or taken it over. Borrowed; NULL: this program renews it. */
const char *tls_secret_renewer(const cJSON *secret);

/* Returns the name of the cert-manager Certificate that writes the Secret, or NULL. The name is borrowed. */
const char *tls_secret_certificate_name(const cJSON *secret);

/*
 * Returns whether the certificate is its own CA: it is self-signed, or it is the only certificate in the bundle. Returns false if
 * a text is NULL or invalid.
 */
bool tls_secret_is_own_ca(const char *certificate_pem, const char *bundle_pem);

/* What messages say about such a certificate. */
#define TLS_SECRET_OWN_CA_EFFECT "every renewal replaces the CA and disconnects the clients"
#define TLS_SECRET_OWN_CA_FIX    "use an issuer with a separate CA, such as cert-manager's CA issuer"

/* What a server reads at its start, as PEM, and what the other servers demand. Borrowed. */
struct server_tls {
	const char *certificate; /* with its intermediates */
	const char *key;         /* NULL: not checked, as the next two */
	const char *authorities;
	const char *name;        /* "server.dc1.consul" */
	bool needs_client_auth;
};

/*
 * ERR_INVALID says why such a server would not start, or would get no vote. A certificate that has expired passes: its callers
 * have their own words for that. Source: Consul's tlsutil/config.go, and Go's crypto/x509.
 */
int server_tls_check(const struct server_tls *tls, int64_t now_s, struct err *err) __attribute__((warn_unused_result));

#endif
