#include "consul/model/tls/tls_secret.h"

#include <openssl/err.h>

#include "consul/model/tls/certificate_pem.h"
#include "consul/model/labels.h"
#include "util/clock.h"
#include "util/json.h"

const char *tls_secret_certificate_name(const cJSON *secret)
{
	return json_string_at(secret, "metadata.annotations|cert-manager.io/certificate-name");
}

/*
 * Another tool can take over the renewal of a Secret that the plugin created. If the Secret has no cert-manager
 * annotation, a takeover is recognized by another field manager that has written the certificate. Two kinds of field
 * manager are ignored. A manager whose name starts with "kubectl" is a user or this plugin. A manager that has also
 * written the managed-by label has only copied the whole Secret, for example while restoring a backup.
 */
const char *tls_secret_renewer(const cJSON *secret)
{
	if (tls_secret_certificate_name(secret))
		return "cert-manager";
	if (!manifest_is_ours(secret))
		return "another tool";
	JSON_FOR_EACH (entry, json_at(secret, "metadata.managedFields")) {
		const char *manager = json_string_at(entry, "manager");

		if (manager && !str_starts_with(manager, "kubectl") &&
		    json_at(entry, "fieldsV1.f:data|f:" MANIFEST_KEY_CERTIFICATE) &&
		    !json_at(entry, "fieldsV1.f:metadata.f:labels|f:app.kubernetes.io/managed-by"))
			return str_starts_with(manager, "cert-manager") ? "cert-manager" : "another tool";
	}
	return NULL;
}

bool tls_secret_is_own_ca(const char *certificate_pem, const char *bundle_pem)
{
	_cleanup_x509s_ STACK_OF(X509) *chain = NULL, *bundle = NULL;
	_cleanup_err_ struct err unreadable = ERR_INIT;
	bool is_self_signed;
	X509 *leaf;

	if (!certificate_pem || !bundle_pem || certificate_load(certificate_pem, &chain, &unreadable) < 0 ||
	    certificate_load(bundle_pem, &bundle, &unreadable) < 0)
		return false;
	leaf = sk_X509_value(chain, 0);
	is_self_signed = X509_NAME_cmp(X509_get_subject_name(leaf), X509_get_issuer_name(leaf)) == 0 &&
	                 X509_verify(leaf, X509_get0_pubkey(leaf)) == 1;
	ERR_clear_error();
	return is_self_signed || (sk_X509_num(bundle) == 1 && X509_cmp(leaf, sk_X509_value(bundle, 0)) == 0);
}

static int check_key(X509 *leaf, const char *pem, struct err *err)
{
	_cleanup_pkey_ EVP_PKEY *key = NULL;
	bool fits;

	if (certificate_load_key(pem, &key, err) < 0)
		return err_wrap(err, "its key");
	fits = X509_check_private_key(leaf, key) == 1;
	ERR_clear_error();
	return fits ? 0 : err_set(err, ERR_INVALID, "its private key does not match its certificate");
}

/*
 * Checks the extended key usage of each certificate in the chain. A certificate without that extension allows all
 * usages, and an intermediate restricts the usages of the leaf.
 */
static int check_usage(STACK_OF(X509) * chain, uint32_t usage, const char *name, struct err *err)
{
	for (int i = 0; i < sk_X509_num(chain); i++)
		if (!(X509_get_extended_key_usage(sk_X509_value(chain, i)) & (usage | XKU_ANYEKU)))
			return err_set(err, ERR_INVALID, "its %scertificate lacks the extended key usage %s",
			               i > 0 ? "intermediate " : "", name);
	return 0;
}

int server_tls_check(const struct server_tls *tls, int64_t now_s, struct err *err)
{
	_cleanup_x509s_ STACK_OF(X509) *chain = NULL;
	int64_t from_s = 0;
	X509 *leaf;

	if (certificate_load(tls->certificate, &chain, err) < 0)
		return err_wrap(err, "its certificate");
	leaf = sk_X509_value(chain, 0);
	if (tls->key && check_key(leaf, tls->key, err) < 0)
		return -1;
	if (!tls->authorities)
		return 0;
	if (certificate_verify(tls->certificate, tls->authorities, CERTIFICATE_ANY_TIME, err) < 0)
		return err_wrap(err, "its certificate cannot be verified with its CA certificate");
	if (check_usage(chain, XKU_SSL_SERVER, "serverAuth", err) < 0 ||
	    (tls->needs_client_auth && check_usage(chain, XKU_SSL_CLIENT, "clientAuth", err) < 0))
		return -1;
	if (tls->name && X509_check_host(leaf, tls->name, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL) != 1)
		return err_set(err, ERR_INVALID, "its certificate is not valid for %s", tls->name);
	if (certificate_time(X509_get0_notBefore(leaf), &from_s) == 0 && from_s > now_s + TLS_SECRET_SKEW_S) {
		_cleanup_free_ char *from = clock_format_rfc3339(from_s);

		return err_set(err, ERR_INVALID, "its certificate is not valid before %s", from);
	}
	return 0;
}
