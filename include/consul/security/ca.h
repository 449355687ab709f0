/*
 * consul/security/ca.h - creates certificate authorities and server certificates, and checks an authority that
 * the user gives. OpenSSL; no socket, no file, no clock.
 *
 * EC P-256, SHA-256. Times are seconds since 1970. PEM texts are NUL-terminated; private keys are PKCS#8 PEM ("BEGIN PRIVATE
 * KEY"), secret, and freed by free_secret. Serial numbers are random, 159 bits.
 *
 * Sources: RFC 5280; Consul's agent/tls configuration ("server.<datacenter>.<domain>" for verify_server_hostname).
 */
#ifndef CONSUL_SECURITY_CA_H
#define CONSUL_SECURITY_CA_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/model/tls/certificate.h"
#include "util/err.h"
#include "util/str.h"

#define CERTIFICATE_DOMAIN         "cluster.local"
#define CERTIFICATE_AUTHORITY_DAYS 3650
#define CERTIFICATE_SERVER_DAYS    365
/* They are renewed when a third of that is left. */
#define CERTIFICATE_RENEW_S        (CERTIFICATE_SERVER_DAYS * CERTIFICATE_DAY_S / 3)
/* New certificates are valid from this long ago, for clocks that are behind. */
#define CERTIFICATE_BACKDATE_S     ((int64_t)300)

/* A certificate and its key, both PEM. The key is NULL if only the certificate is known. */
struct key_pair {
	char *certificate;
	char *key; /* secret */
};

#define KEY_PAIR_INIT { 0 }
void key_pair_release(struct key_pair *pair);

/* A new authority named name ("consul.demo CA"), CA:TRUE pathlen 0, keyCertSign and cRLSign, valid from now_s for days. */
int certificate_make_authority(const char *name, int64_t now_s, int64_t days, struct key_pair *ret, struct err *err)
    __attribute__((warn_unused_result));

/* The content of a server certificate. Borrowed. */
struct certificate_request {
	const char *common_name;  /* "server.dc1.consul" */
	const struct strv *names; /* DNS names */
	const struct strv *addresses; /* IP addresses as text */
	int64_t days;
};

/*
 * Issues a certificate for serverAuth and clientAuth, which expires no later than the authority. authority must have a
 * key. The PEM contains only the leaf.
 */
int certificate_issue(const struct key_pair *authority, const struct certificate_request *request, int64_t now_s,
                      struct key_pair *ret, struct err *err) __attribute__((warn_unused_result));

/*
 * Adds the DNS names and addresses of a server certificate, which also fit pods that are added later: server.DC.consul,
 * *.server.DC.consul, localhost; NAME, *.NAME, NAME-client, and each of these with .NAMESPACE, .NAMESPACE.svc and
 * .NAMESPACE.svc.CLUSTER_DOMAIN (NULL: CERTIFICATE_DOMAIN); 127.0.0.1, ::1.
 */
void certificate_server_names(const char *datacenter, const char *name, const char *namespace_name,
                              const char *cluster_domain, struct strv *names, struct strv *addresses);

/*
 * Adds what former, the names and addresses of an earlier certificate, has besides those in names and addresses; but not
 * the names that end in ".svc.DROPPED_DOMAIN" (NULL: none).
 */
void certificate_keep_names(const struct strv *former, const char *dropped_domain, struct strv *names,
                            struct strv *addresses);

/* The datacenter in the names of a server certificate; a new string. NULL: they have none. */
char *certificate_datacenter(const struct strv *names) __attribute__((warn_unused_result));

/* The cluster domain in them, borrowed; of several, preferred (may be NULL) or the first. NULL: they have none. */
const char *certificate_domain(const struct strv *names, const char *name, const char *namespace_name,
                               const char *preferred);

/* Without regard to case and to dots at the end. */
bool certificate_same_domain(const char *a, const char *b);

/*
 * Checks an authority that the user gives: the first certificate in certificate_pem, and its key (key_pem may be NULL).
 * ERR_INVALID says what is wrong: no PEM, not CA:TRUE, may not sign, expired or not yet valid, an encrypted key, a key
 * that does not fit the certificate, or certificates that it signs would not be trusted. Messages call the files
 * certificate_name and key_name ("--tls-ca-cert ca.pem"). ret has the whole chain.
 */
int certificate_read_authority(const char *certificate_pem, const char *certificate_name, const char *key_pem,
                               const char *key_name, int64_t now_s, struct key_pair *ret, struct err *err)
    __attribute__((warn_unused_result));

#endif
