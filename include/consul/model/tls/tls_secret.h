/*
 * consul/model/tls/tls_secret.h - determines which tool renews the Secret with the servers' certificate, and whether a
 * server can use that Secret. Pure.
 */
#ifndef CONSUL_MODEL_TLS_SECRET_H
#define CONSUL_MODEL_TLS_SECRET_H

#include <cjson/cJSON.h>

#include "consul/model/tls/certificate.h"

/* The servers created by `deploy` mount the keys of the TLS Secret as files in this directory. */
#define TLS_SECRET_DIRECTORY "/consul/tls/"

/* An issuer's clock may be ahead by up to this much. */
#define TLS_SECRET_SKEW_S ((int64_t)60)

/*
 * Returns the tool that created the Secret or has taken it over, either "cert-manager" or "another tool". Returns NULL
 * if the plugin renews the Secret. The result is static.
 */
const char *tls_secret_renewer(const cJSON *secret);

/* Returns the name of the cert-manager Certificate that writes the Secret, or NULL. The name is borrowed. */
const char *tls_secret_certificate_name(const cJSON *secret);

/*
 * Returns whether the certificate is its own CA: it is self-signed, or it is the only certificate in the bundle. Returns false if
 * a text is NULL or invalid.
 */
bool tls_secret_is_own_ca(const char *certificate_pem, const char *bundle_pem);

/* Messages about a certificate that is its own CA use these texts for the effect and the fix. */
#define TLS_SECRET_OWN_CA_EFFECT "every renewal replaces the CA and disconnects the clients"
#define TLS_SECRET_OWN_CA_FIX    "use an issuer with a separate CA, such as cert-manager's CA issuer"

/*
 * This struct holds the PEM files that a server reads at startup. `name` and `needs_client_auth` specify what the other
 * servers require of the certificate. All pointers are borrowed.
 */
struct server_tls {
	const char *certificate; /* Includes the intermediate certificates. */
	const char *key;         /* If NULL, the key is not checked. The same applies to `name`. */
	const char *authorities; /* If NULL, only the key is checked against the certificate. */
	const char *name;        /* "server.dc1.consul" */
	bool needs_client_auth;
};

/*
 * Checks that a server could use these files. Fails with ERR_INVALID and the reason if the server would not start, or
 * would not become a voter. An expired certificate passes the check, because the callers report expiry in their own
 * words. Sources: Consul's tlsutil/config.go, and Go's crypto/x509.
 */
int server_tls_check(const struct server_tls *tls, int64_t now_s, struct err *err) __attribute__((warn_unused_result));

#endif
