/* util/pem.h - provides helpers for reading PEM text with OpenSSL. */
#ifndef UTIL_PEM_H
#define UTIL_PEM_H

#include <openssl/bio.h>

/* Returns a BIO that reads from `pem`, which is borrowed. Free the BIO with BIO_free. */
BIO *pem_open(const char *pem) __attribute__((warn_unused_result));

/*
 * This is a password callback for OpenSSL (pem_password_cb) that never prompts and provides no password. It sets the
 * bool that `context` points to, which tells the caller that the PEM data is encrypted.
 */
int pem_no_password(char *password, int size, int for_writing, void *context);

#endif
