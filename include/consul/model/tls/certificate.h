/*
 * consul/model/tls/certificate.h - reads and verifies certificates. OpenSSL; no socket, no file, no clock.
 *
 * Times are seconds since 1970. PEM texts are NUL-terminated. Making certificates: consul/security/ca.h.
 */
#ifndef CONSUL_CERTIFICATE_H
#define CONSUL_CERTIFICATE_H

#include <stdbool.h>
#include <stdint.h>

#include "util/err.h"
#include "util/str.h"

#define CERTIFICATE_DAY_S ((int64_t)24 * 3600)

/* The longest time for which an end is warned of. */
#define CERTIFICATE_WARN_S (30 * CERTIFICATE_DAY_S)

/* For certificate_verify: the lifetimes do not count. */
#define CERTIFICATE_ANY_TIME INT64_MIN

/* The first certificate of a PEM text. */
struct certificate {
	bool known;
	int64_t not_before;
	int64_t not_after;
	char *subject;     /* one line, fit to be shown: "CN=server.dc1.consul" */
	char *issuer;
	char *fingerprint; /* SHA-256, lower-case hex */
	struct strv names; /* DNS names and addresses */
	char *pem;         /* the text that certificate_read was given; else NULL */
};

#define CERTIFICATE_INIT { 0 }

int certificate_read(const char *pem, struct certificate *ret, struct err *err) __attribute__((warn_unused_result));
void certificate_release(struct certificate *certificate);

/* The fingerprint of the first certificate, without decoding it, which takes OpenSSL 3 about 0.5 ms. */
int certificate_fingerprint(const char *pem, char **ret_fingerprint, struct err *err) __attribute__((warn_unused_result));

/* Whole days until not_after, negative after it: 0 on the last day. */
int64_t certificate_days_left(const struct certificate *certificate, int64_t now_s);

/* How long before its end it is warned of: at most the last quarter of its life, since issuers renew in the last third. */
int64_t certificate_warning_s(const struct certificate *certificate);

/* Whether that time has begun; also after the end. */
bool certificate_ends_soon(const struct certificate *certificate, int64_t now_s);

/* Whether it is valid for this DNS name, including wildcards of one label. */
bool certificate_has_name(const struct certificate *certificate, const char *name);

/*
 * Whether leaf_pem is signed by one of the authorities of bundle_pem, both valid at now_s. ERR_INVALID has OpenSSL's message.
 */
int certificate_verify(const char *leaf_pem, const char *bundle_pem, int64_t now_s, struct err *err)
    __attribute__((warn_unused_result));

#define CERTIFICATE_CHAIN_MAX 8

struct certificate_chain {
	struct certificate items[CERTIFICATE_CHAIN_MAX]; /* owned by the caller */
	size_t count;
	size_t own_count; /* the first ones, which come from leaf_pem */
};

/*
 * The first certificate of leaf_pem and those that must hold with it: its issuers in leaf_pem, up to the first one in
 * bundle_pem. Of several issuers with the same key, the one that ends last counts. If the leaf has no issuer in the bundle, or
 * leaf_pem is NULL, the bundle is for other certificates, and its certificate that ends last is taken. bundle_pem may be NULL.
 */
int certificate_chain(const char *leaf_pem, const char *bundle_pem, struct certificate_chain *ret_chain, struct err *err)
    __attribute__((warn_unused_result));

void certificate_chain_release(struct certificate_chain *chain);

/* Returns the certificates that certificate_chain takes from leaf_pem, in order, as a new PEM text: what a peer must present. */
int certificate_chain_pem(const char *leaf_pem, const char *bundle_pem, char **ret_pem, struct err *err)
    __attribute__((warn_unused_result));

/* The certificates of both texts as one PEM text, each once; second may be NULL. New string. ERR_INVALID: not PEM. */
int certificate_bundle(const char *first, const char *second, char **ret_archive, struct err *err)
	__attribute__((warn_unused_result));

/* Whether all certificates of part are in bundle. Fails as certificate_bundle. */
int certificate_is_part(const char *part, const char *bundle, bool *ret, struct err *err) __attribute__((warn_unused_result));

#endif
