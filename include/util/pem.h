/* util/pem.h - provides helpers for reading PEM text with OpenSSL. */
#ifndef UTIL_PEM_H
#define UTIL_PEM_H

#include <openssl/bio.h>

/* Returns a BIO that reads from `pem`, which is borrowed. Free the BIO with BIO_free. */
BIO *pem_open(const char *pem) __attribute__((warn_unused_result));

/* This pem_password_cb never prompts. It sets the bool that `context` points to, and provides no password. */
int pem_no_password(char *password, int size, int for_writing, void *context);

#endif
