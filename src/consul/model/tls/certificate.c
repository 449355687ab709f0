#include "consul/model/tls/certificate.h"

#include <arpa/inet.h>

#include <openssl/err.h>
#include <openssl/pem.h>

#include "consul/model/tls/certificate_pem.h"
#include "consul/model/parse.h"
#include "util/pem.h"

DEFINE_POINTER_CLEANUP(GENERAL_NAMES *, GENERAL_NAMES_free)
DEFINE_POINTER_CLEANUP(X509_STORE *, X509_STORE_free)
DEFINE_POINTER_CLEANUP(X509_STORE_CTX *, X509_STORE_CTX_free)

/* ------------------------------------------------------------------------------------ reading */

/* Returns a name such as "CN=server.dc1.consul,O=example", in the order of RFC 2253 and with UTF-8 left unescaped. */
static char *name_text(const X509_NAME *name)
{
	_cleanup_bio_ BIO *bio = BIO_new(BIO_s_mem());
	_cleanup_free_ char *copy = NULL;
	char *text = NULL;
	long length;

	if (!bio)
		abort();
	X509_NAME_print_ex(bio, name, 0, XN_FLAG_RFC2253 & ~(unsigned long)ASN1_STRFLGS_ESC_MSB);
	length = BIO_get_mem_data(bio, &text);
	copy = length > 0 ? xstrndup(text, (size_t)length) : xstrdup("");
	return str_visible(copy, PARSE_MAX);
}

static char *hex(const unsigned char *digest, unsigned int length)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;

	for (unsigned int i = 0; i < length; i++)
		buf_addf(&text, "%02x", digest[i]);
	return buf_detach(&text);
}

static char *fingerprint(const X509 *certificate)
{
	unsigned char digest[EVP_MAX_MD_SIZE];
	unsigned int length = 0;

	if (X509_digest(certificate, EVP_sha256(), digest, &length) != 1)
		abort();
	return hex(digest, length);
}

int certificate_fingerprint(const char *pem, char **ret_fingerprint, struct err *err)
{
	_cleanup_bio_ BIO *bio = pem_open(pem);
	unsigned char digest[EVP_MAX_MD_SIZE], *der = NULL;
	unsigned int length = 0;
	long der_length = 0;

	if (PEM_bytes_read_bio(&der, &der_length, NULL, PEM_STRING_X509, bio, pem_no_password, NULL) != 1) {
		ERR_clear_error();
		return err_set(err, ERR_INVALID, "no PEM certificate found (expected \"-----BEGIN CERTIFICATE-----\")");
	}
	if (EVP_Digest(der, (size_t)der_length, digest, &length, EVP_sha256(), NULL) != 1)
		abort();
	OPENSSL_free(der);
	*ret_fingerprint = hex(digest, length);
	return 0;
}

static void add_dns_name(struct strv *names, const ASN1_STRING *value)
{
	const char *bytes = (const char *)ASN1_STRING_get0_data(value);
	size_t length = (size_t)ASN1_STRING_length(value);
	_cleanup_free_ char *copy = NULL;

	/* A name with an embedded NUL byte is ignored, because that is a known way to spoof names. */
	if (length == 0 || length > PARSE_MAX || memchr(bytes, '\0', length))
		return;
	copy = xstrndup(bytes, length);
	strv_take(names, str_visible(copy, 0));
}

static void add_address(struct strv *names, const ASN1_STRING *value)
{
	int length = ASN1_STRING_length(value);
	char text[INET6_ADDRSTRLEN];

	if (length != 4 && length != 16)
		return;
	if (inet_ntop(length == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(value), text, sizeof(text)))
		strv_add(names, text);
}

static void read_names(const X509 *certificate, struct strv *names)
{
	_cleanup_(GENERAL_NAMES_free_pointer) GENERAL_NAMES *list =
	    X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);

	for (int i = 0; list && i < sk_GENERAL_NAME_num(list); i++) {
		int type;
		const ASN1_STRING *value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(list, i), &type);

		if (type == GEN_DNS)
			add_dns_name(names, value);
		else if (type == GEN_IPADD)
			add_address(names, value);
	}
}

static int describe(X509 *certificate, struct certificate *ret, struct err *err)
{
	struct certificate read = CERTIFICATE_INIT;

	if (certificate_time(X509_get0_notBefore(certificate), &read.not_before) < 0 ||
	    certificate_time(X509_get0_notAfter(certificate), &read.not_after) < 0)
		return err_set(err, ERR_INVALID, "the certificate's validity period cannot be read");
	read.known = true;
	read.subject = name_text(X509_get_subject_name(certificate));
	read.issuer = name_text(X509_get_issuer_name(certificate));
	read.fingerprint = fingerprint(certificate);
	read_names(certificate, &read.names);
	ERR_clear_error();
	*ret = read;
	return 0;
}

int certificate_read(const char *pem, struct certificate *ret, struct err *err)
{
	_cleanup_x509s_ STACK_OF(X509) *list = NULL;

	if (certificate_load(pem, &list, err) < 0 || describe(sk_X509_value(list, 0), ret, err) < 0)
		return -1;
	ret->pem = xstrdup(pem);
	return 0;
}

void certificate_release(struct certificate *certificate)
{
	free(certificate->subject);
	free_secret(certificate->pem); /* A private key may follow the certificate. */
	free(certificate->issuer);
	free(certificate->fingerprint);
	strv_release(&certificate->names);
	*certificate = (struct certificate)CERTIFICATE_INIT;
}

int64_t certificate_days_left(const struct certificate *certificate, int64_t now_s)
{
	int64_t left_s = certificate->not_after - now_s;

	/* The result is rounded down instead of toward 0, so one second after expiry is day -1. */
	return left_s >= 0 ? left_s / CERTIFICATE_DAY_S : -((-left_s - 1) / CERTIFICATE_DAY_S) - 1;
}

int64_t certificate_warning_s(const struct certificate *certificate)
{
	const int64_t quarter_s = (certificate->not_after - certificate->not_before) / 4;

	return quarter_s < CERTIFICATE_WARN_S ? quarter_s : CERTIFICATE_WARN_S;
}

bool certificate_ends_soon(const struct certificate *certificate, int64_t now_s)
{
	return certificate->not_after < now_s || certificate->not_after - now_s < certificate_warning_s(certificate);
}

/* Matches a name as in RFC 6125: a wildcard must be the whole first label, and matches exactly one label. */
static bool name_matches(const char *pattern, const char *name)
{
	const char *rest;

	if (str_equal_nocase(pattern, name))
		return true;
	rest = strchr(name, '.');
	return str_starts_with(pattern, "*.") && rest && rest != name && str_equal_nocase(pattern + 1, rest);
}

bool certificate_has_name(const struct certificate *certificate, const char *name)
{
	for (size_t i = 0; i < certificate->names.count; i++)
		if (name_matches(certificate->names.items[i], name))
			return true;
	return false;
}

/* --------------------------------------------------------------------------------- verifying */

/* Returns X509_V_OK, or the reason why the CAs with the indexes from `first` to before `end` do not verify the chain.
 */
static int verify_with(STACK_OF(X509) * chain, STACK_OF(X509) * authorities, int first, int end, int64_t now_s)
{
	_cleanup_(X509_STORE_free_pointer) X509_STORE *store = X509_STORE_new();
	_cleanup_(X509_STORE_CTX_free_pointer) X509_STORE_CTX *context = X509_STORE_CTX_new();
	int verified;

	if (!store)
		abort();
	/* As in Go, every certificate of the bundle is trusted, whether it is a root or not. */
	X509_STORE_set_flags(store, X509_V_FLAG_TRUSTED_FIRST | X509_V_FLAG_PARTIAL_CHAIN);
	for (int i = first; i < end; i++)
		X509_STORE_add_cert(store, sk_X509_value(authorities, i));
	if (!context || X509_STORE_CTX_init(context, store, sk_X509_value(chain, 0), chain) != 1)
		abort();
	if (now_s == CERTIFICATE_ANY_TIME)
		X509_STORE_CTX_set_flags(context, X509_V_FLAG_NO_CHECK_TIME);
	else
		X509_STORE_CTX_set_time(context, 0, (time_t)now_s);
	verified = X509_verify_cert(context);
	ERR_clear_error();
	return verified == 1 ? X509_V_OK : X509_STORE_CTX_get_error(context);
}

int certificate_verify(const char *leaf_pem, const char *bundle_pem, int64_t now_s, struct err *err)
{
	_cleanup_x509s_ STACK_OF(X509) *chain = NULL, *authorities = NULL;
	int reason, count;

	if (certificate_load(leaf_pem, &chain, err) < 0)
		return err_wrap(err, "certificate");
	if (certificate_load(bundle_pem, &authorities, err) < 0)
		return err_wrap(err, "certificate authority");
	count = sk_X509_num(authorities);
	reason = verify_with(chain, authorities, 0, count, now_s);
	if (reason == X509_V_OK)
		return 0;
	/* If several CAs have the same name, Go tries them all. OpenSSL tries only one, and its versions choose
	 * differently. */
	for (int i = 0; count > 1 && i < count; i++)
		if (verify_with(chain, authorities, i, i + 1, now_s) == X509_V_OK)
			return 0;
	return err_set(err, ERR_INVALID, "%s", X509_verify_cert_error_string(reason));
}

/* --------------------------------------------------------------------------------------------- chains */

/*
 * Returns true if `issuer` issued `certificate`. A renewed CA can have the same name as the old CA but a different key,
 * so only the signature shows which of them is the issuer. The signature check is skipped if is_only_one is true, which
 * means that there is no other candidate.
 */
static bool has_issued(X509 *issuer, X509 *certificate, bool is_only_one)
{
	return issuer != certificate && X509_check_issued(issuer, certificate) == X509_V_OK &&
	       (is_only_one || X509_verify(certificate, X509_get0_pubkey(issuer)) == 1);
}

/*
 * Finds the issuers of `certificate` in `list`, and returns the one that expires last, or NULL if there is none. If
 * `certificate` is NULL, returns the item of `list` that expires last.
 */
static X509 *find_lasting(STACK_OF(X509) * list, X509 *certificate)
{
	X509 *found = NULL;

	for (int i = 0; list && i < sk_X509_num(list); i++) {
		X509 *candidate = sk_X509_value(list, i);

		if ((!certificate || has_issued(candidate, certificate, sk_X509_num(list) == 1)) &&
		    (!found || ASN1_TIME_compare(X509_get0_notAfter(candidate), X509_get0_notAfter(found)) > 0))
			found = candidate;
	}
	ERR_clear_error();
	return found;
}

void certificate_chain_release(struct certificate_chain *chain)
{
	while (chain->count > 0)
		certificate_release(&chain->items[--chain->count]);
}

/*
 * Builds the certificate chain in `links`. It starts with the first certificate in `own`, and follows the issuers in
 * `own` until it reaches a certificate whose issuer is in `bundle`. Sets *ret_anchor to that issuer from `bundle`, or
 * to NULL if there is none. Returns the number of certificates in `links`.
 */
static size_t follow_issuers(STACK_OF(X509) * own, STACK_OF(X509) * bundle, X509 *links[static CERTIFICATE_CHAIN_MAX],
                             X509 **ret_anchor)
{
	size_t count = 0;

	*ret_anchor = NULL;
	for (X509 *link = own ? sk_X509_value(own, 0) : NULL; link && !*ret_anchor && count < CERTIFICATE_CHAIN_MAX - 1;
	     link = find_lasting(own, link)) {
		links[count++] = link;
		*ret_anchor = find_lasting(bundle, link);
	}
	return count;
}

int certificate_chain_pem(const char *leaf_pem, const char *bundle_pem, char **ret_pem, struct err *err)
{
	_cleanup_x509s_ STACK_OF(X509) *own = NULL, *bundle = NULL;
	_cleanup_buf_ struct buf text = BUF_TEXT;
	X509 *links[CERTIFICATE_CHAIN_MAX], *anchor;
	size_t count;

	if (certificate_load(leaf_pem, &own, err) < 0)
		return err_wrap(err, "certificate");
	if (certificate_load(bundle_pem, &bundle, err) < 0)
		return err_wrap(err, "certificate authority");
	count = follow_issuers(own, bundle, links, &anchor);
	for (size_t i = 0; i < count; i++)
		certificate_add_pem(&text, links[i]);
	*ret_pem = buf_detach(&text);
	return 0;
}

int certificate_chain(const char *leaf_pem, const char *bundle_pem, struct certificate_chain *ret_chain,
                      struct err *err)
{
	_cleanup_x509s_ STACK_OF(X509) *own = NULL, *bundle = NULL;
	X509 *links[CERTIFICATE_CHAIN_MAX], *cert;
	size_t count;

	if (leaf_pem && certificate_load(leaf_pem, &own, err) < 0)
		return err_wrap(err, "certificate");
	if (bundle_pem && certificate_load(bundle_pem, &bundle, err) < 0)
		return err_wrap(err, "certificate authority");
	count = follow_issuers(own, bundle, links, &cert);
	*ret_chain = (struct certificate_chain){ .own_count = count };
	if (bundle)
		links[count++] = cert ? cert : find_lasting(bundle, NULL);
	for (; ret_chain->count < count; ret_chain->count++) {
		if (describe(links[ret_chain->count], &ret_chain->items[ret_chain->count], err) == 0)
			continue;
		certificate_chain_release(ret_chain);
		return -1;
	}
	return 0;
}

/* -------------------------------------------------------------------------------------------- bundles */

static void add_once(STACK_OF(X509) * to, STACK_OF(X509) * from)
{
	for (int i = 0; i < sk_X509_num(from); i++) {
		X509 *certificate = sk_X509_value(from, i);
		bool there = false;

		for (int j = 0; j < sk_X509_num(to) && !there; j++)
			there = X509_cmp(sk_X509_value(to, j), certificate) == 0;
		if (!there && (X509_up_ref(certificate) != 1 || sk_X509_push(to, certificate) <= 0))
			abort();
	}
}

int certificate_bundle(const char *first, const char *second, char **ret_archive, struct err *err)
{
	_cleanup_x509s_ STACK_OF(X509) *one = NULL, *two = NULL, *all = sk_X509_new_null();
	_cleanup_buf_ struct buf text = BUF_TEXT;

	if (!all)
		abort();
	if (certificate_load(first, &one, err) < 0 || (second && certificate_load(second, &two, err) < 0))
		return -1;
	add_once(all, one);
	if (two)
		add_once(all, two);
	for (int i = 0; i < sk_X509_num(all); i++)
		certificate_add_pem(&text, sk_X509_value(all, i));
	ERR_clear_error();
	*ret_archive = buf_detach(&text);
	return 0;
}

int certificate_is_part(const char *part, const char *bundle, bool *ret, struct err *err)
{
	_cleanup_free_ char *plain = NULL, *both = NULL;

	if (certificate_bundle(bundle, NULL, &plain, err) < 0 || certificate_bundle(bundle, part, &both, err) < 0)
		return -1;
	*ret = str_equal(plain, both);
	return 0;
}

bool certificate_same_bundle(const char *a, const char *b)
{
	_cleanup_err_ struct err invalid = ERR_INIT;
	bool is_part = false;

	if (!a || !b || certificate_is_part(a, b, &is_part, &invalid) < 0 || !is_part)
		return false;
	return certificate_is_part(b, a, &is_part, &invalid) == 0 && is_part;
}
