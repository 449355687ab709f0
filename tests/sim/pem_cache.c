/*
 * Replaces OpenSSL's functions that read a certificate or a key, so that each is decoded only once. OpenSSL 3.0 needs a
 * millisecond for that, and a simulated rotation reads the same few thousands of times.
 *
 * The plugin passes no object to reuse, and does not modify an object that it has read.
 */
#include <openssl/pem.h>
#include <string.h>

#include "util/mem.h"

enum { CACHED_MAX = 48 };

struct decoded {
	unsigned char *der;
	long size;
	X509 *certificate;
	EVP_PKEY *key;
};

/* Returns the entry for the next PEM block of that type, or NULL. A new entry has only its DER. */
static struct decoded *read_entry(BIO *bio, const char *type, pem_password_cb *ask, void *context)
{
	static struct decoded cache[CACHED_MAX];
	static size_t added;
	struct decoded read = { 0 }, *oldest;

	if (!PEM_bytes_read_bio(&read.der, &read.size, NULL, type, bio, ask, context))
		return NULL;
	ARRAY_FOR_EACH (entry, cache, CACHED_MAX)
		if (entry->der && entry->size == read.size && memcmp(entry->der, read.der, (size_t)read.size) == 0) {
			OPENSSL_free(read.der);
			return entry;
		}
	oldest = &cache[added++ % CACHED_MAX];
	OPENSSL_free(oldest->der);
	X509_free(oldest->certificate);
	EVP_PKEY_free(oldest->key);
	*oldest = read;
	return oldest;
}

X509 *PEM_read_bio_X509(BIO *out, X509 **x, pem_password_cb *cb, void *u)
{
	struct decoded *entry = read_entry(out, PEM_STRING_X509, cb, u);
	const unsigned char *der = entry ? entry->der : NULL;

	(void)x;
	if (entry && !entry->certificate)
		entry->certificate = d2i_X509(NULL, &der, entry->size);
	return entry && entry->certificate && X509_up_ref(entry->certificate) ? entry->certificate : NULL;
}

EVP_PKEY *PEM_read_bio_PrivateKey(BIO *out, EVP_PKEY **x, pem_password_cb *cb, void *u)
{
	struct decoded *entry = read_entry(out, PEM_STRING_EVP_PKEY, cb, u);
	const unsigned char *der = entry ? entry->der : NULL;

	(void)x;
	if (entry && !entry->key)
		entry->key = d2i_AutoPrivateKey(NULL, &der, entry->size);
	return entry && entry->key && EVP_PKEY_up_ref(entry->key) ? entry->key : NULL;
}
