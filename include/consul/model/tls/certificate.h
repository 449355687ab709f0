/*
 * consul/model/tls/certificate.h - parses and verifies certificates using OpenSSL. It does not access the network,
 * files or the clock.
 *
 * Times are seconds since 1970. PEM texts are NUL-terminated. consul/security/ca.h creates certificates.
 */
#ifndef CONSUL_CERTIFICATE_H
#define CONSUL_CERTIFICATE_H

#include <stdbool.h>
#include <stdint.h>

#include "util/err.h"
#include "util/str.h"

#define CERTIFICATE_DAY_S ((int64_t)24 * 3600)

/* Warnings about an expiring certificate start at most this long before it expires. */
#define CERTIFICATE_WARN_S (30 * CERTIFICATE_DAY_S)

/* Pass this time to certificate_verify to ignore the validity periods. */
#define CERTIFICATE_ANY_TIME INT64_MIN

/* This struct describes the first certificate of a PEM text. */
struct certificate {
	bool known;
	int64_t not_before;
	int64_t not_after;
	char *subject;     /* One line that is safe to print, such as "CN=server.dc1.consul". */
	char *issuer;
	char *fingerprint; /* SHA-256, lower-case hex */
	struct strv names; /* DNS names and addresses */
	char *pem;         /* The input of certificate_read, or NULL if the struct was filled in another way. */
};

#define CERTIFICATE_INIT { 0 }

int certificate_read(const char *pem, struct certificate *ret, struct err *err) __attribute__((warn_unused_result));
void certificate_release(struct certificate *certificate);

/*
 * Computes the fingerprint of the first certificate in pem. It avoids decoding the certificate, which takes about 0.5
 * ms in OpenSSL 3.
 */
int certificate_fingerprint(const char *pem, char **ret_fingerprint, struct err *err) __attribute__((warn_unused_result));

/*
 * Returns the number of whole days until the certificate expires. The result is 0 on the last day, and negative after
 * expiry.
 */
int64_t certificate_days_left(const struct certificate *certificate, int64_t now_s);

/*
 * Returns the length of the warning period before the certificate expires, in seconds. The period is CERTIFICATE_WARN_S
 * or a quarter of the lifetime, whichever is shorter. By default, cert-manager renews a certificate when a third of its
 * lifetime remains, which is before the warnings start.
 */
int64_t certificate_warning_s(const struct certificate *certificate);

/* Returns true if the certificate is within its warning period or has expired. */
bool certificate_ends_soon(const struct certificate *certificate, int64_t now_s);

/* Returns true if the certificate is valid for this DNS name. A wildcard matches one label. */
bool certificate_has_name(const struct certificate *certificate, const char *name);

/*
 * Verifies that leaf_pem is signed by one of the CAs in bundle_pem, and that both are valid at now_s. Otherwise fails
 * with ERR_INVALID and OpenSSL's message.
 */
int certificate_verify(const char *leaf_pem, const char *bundle_pem, int64_t now_s, struct err *err)
    __attribute__((warn_unused_result));

#define CERTIFICATE_CHAIN_MAX 8

struct certificate_chain {
	struct certificate items[CERTIFICATE_CHAIN_MAX]; /* owned by the caller */
	size_t count;
	size_t own_count; /* The number of leading items that come from leaf_pem. */
};

/*
 * Builds the chain of the first certificate in leaf_pem. That certificate is valid only if all certificates in the
 * chain are valid. The chain follows the issuers in leaf_pem, and ends with the first issuer that is in bundle_pem. If
 * several issuers have the same key, the one that expires last is used. bundle_pem may be NULL.
 *
 * If leaf_pem is NULL, or if the bundle contains none of the issuers, the bundle is assumed to verify other
 * certificates. The chain then ends with the bundle's certificate that expires last.
 */
int certificate_chain(const char *leaf_pem, const char *bundle_pem, struct certificate_chain *ret_chain, struct err *err)
    __attribute__((warn_unused_result));

void certificate_chain_release(struct certificate_chain *chain);

/*
 * Builds the certificate chain that a TLS peer must present, and stores it in *ret_pem as a new PEM string. The chain
 * starts with the first certificate in leaf_pem. Each further certificate is the issuer of the previous one, and also
 * comes from leaf_pem. The chain ends at the first certificate that was issued by a CA in bundle_pem, or earlier if an
 * issuer is missing.
 */
int certificate_chain_pem(const char *leaf_pem, const char *bundle_pem, char **ret_pem, struct err *err)
    __attribute__((warn_unused_result));

/*
 * Merges the certificates of two PEM texts into a new string, without duplicates. `second` may be NULL. Fails with
 * ERR_INVALID if a text is not valid PEM.
 */
int certificate_bundle(const char *first, const char *second, char **ret_archive, struct err *err)
	__attribute__((warn_unused_result));

/* Sets *ret to whether `bundle` contains all certificates of `part`. Fails in the same cases as certificate_bundle. */
int certificate_is_part(const char *part, const char *bundle, bool *ret, struct err *err) __attribute__((warn_unused_result));

/* Returns true if both texts are valid and have the same certificates, in any order. Either may be NULL. */
bool certificate_same_bundle(const char *a, const char *b);

#endif
