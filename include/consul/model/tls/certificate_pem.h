/*
 * consul/model/tls/certificate_pem.h - reads and writes OpenSSL's certificates and keys as PEM.
 *
 * Each function leaves OpenSSL's error queue empty. Otherwise, libcurl would report a leftover error as the cause of
 * its next failure.
 */
#ifndef CONSUL_CERTIFICATE_PEM_H
#define CONSUL_CERTIFICATE_PEM_H

#include <stdint.h>

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/x509v3.h>

#include "util/buf.h"
#include "util/err.h"
#include "util/mem.h"

DEFINE_POINTER_CLEANUP(BIO *, BIO_free_all)
DEFINE_POINTER_CLEANUP(X509 *, X509_free)
DEFINE_POINTER_CLEANUP(EVP_PKEY *, EVP_PKEY_free)

#define _cleanup_bio_ _cleanup_(BIO_free_all_pointer)
#define _cleanup_x509_ _cleanup_(X509_free_pointer)
#define _cleanup_pkey_ _cleanup_(EVP_PKEY_free_pointer)
#define _cleanup_x509s_ _cleanup_(certificate_list_free)

void certificate_list_free(STACK_OF(X509) **list);

/* Sets err to ERR_FAILED, with the message "cannot WHAT" followed by OpenSSL's reason. Returns -1. */
int certificate_failed(struct err *err, const char *what);

/*
 * Parses all certificates of a PEM text. Fails with ERR_INVALID if the text has no certificate, or if a certificate
 * cannot be parsed.
 */
int certificate_load(const char *pem, STACK_OF(X509) **ret_list, struct err *err) __attribute__((warn_unused_result));

/* Parses the first private key of a PEM text. Fails with ERR_INVALID if the key is missing, encrypted or invalid. */
int certificate_load_key(const char *pem, EVP_PKEY **ret_key, struct err *err) __attribute__((warn_unused_result));

void certificate_add_pem(struct buf *out, X509 *certificate);

/* Encodes the key as unencrypted PKCS#8 in PEM. Free the result with free_secret. */
int certificate_key_pem(EVP_PKEY *key, char **ret_pem, struct err *err) __attribute__((warn_unused_result));

/* Converts field to seconds since 1970 in *ret_s. Returns -1 if the field does not contain a valid time. */
int certificate_time(const ASN1_TIME *field, int64_t *ret_s) __attribute__((warn_unused_result));

#endif
