/* This file generates the keys, certificates and tokens that are created only once for a cluster. */
#include "secrets.h"

#include <stdlib.h>

#include "certificates.h"
#include "consul/agent/gossip_keys.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "consul/model/tls/lifetime.h"
#include "immutable.h"
#include "kube/objects/secret.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/random.h"

void deploy_secrets_release(struct deploy_secrets *secrets)
{
	free_secret(secrets->gossip_key);
	key_pair_release(&secrets->authority);
	key_pair_release(&secrets->server);
	free_secret(secrets->tokens.agent);
	free_secret(secrets->tokens.probe);
	free_secret(secrets->tokens.management);
	free_secret(secrets->tokens.recovery);
	free(secrets->license_secret);
	*secrets = (struct deploy_secrets){ 0 };
}

static int must_be_readable(const struct deploy_request *request, const struct deploy_secret *secret, const char *name,
                            const char *suffix, struct err *err)
{
	if (secret->known)
		return 0;
	err_set(err, ERR_FORBIDDEN, "no permission to read secret/%s%s, so deploy cannot preserve its contents", name,
	        suffix);
	return printed_hint(
	    err, deploy_target(request),
	    "a Role must allow \"get\" on \"secrets\"; check: kubectl auth can-i get secrets {namespace}");
}

/* --------------------------------------------------------------------------------------------- TLS */

/*
 * Selects the CA that signs the server certificate. This is the user's CA, or else the CA in the Secret NAME-ca, or
 * else a new CA. *ret_signer includes the private key, and is borrowed.
 */
static int make_authority(const struct deploy_request *request, const struct deploy_existing *existing,
                          struct deploy_secrets *secrets, const struct key_pair **ret_signer, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s.%s CA", request->name, request->namespace_name);

	if (request->authority) {
		secrets->authority.certificate = xstrdup(request->authority->certificate);
		*ret_signer = request->authority;
		return 0;
	}
	if (!existing->authority.there) {
		*ret_signer = &secrets->authority;
		return certificate_make_authority(name, request->now_s, CERTIFICATE_AUTHORITY_DAYS, &secrets->authority,
		                                  err);
	}
	if (!existing->authority_pair.certificate || !existing->authority_pair.key) {
		err_set(err, ERR_REFUSED, "secret/%s-ca has no %s, so the plugin cannot sign certificates with this CA",
		        request->name,
		        existing->authority_pair.certificate ? MANIFEST_KEY_KEY : MANIFEST_KEY_CERTIFICATE);
		return err_hint(err, "specify the CA with --tls-ca-cert and --tls-ca-key");
	}
	secrets->authority.certificate = xstrdup(existing->authority_pair.certificate);
	*ret_signer = &existing->authority_pair;
	return 0;
}

static int issue(const struct deploy_request *request, const struct manifest_settings *settings, const char *domain,
                 const struct key_pair *signer, struct key_pair *ret_server, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT, addresses = STRV_INIT, more = STRV_INIT;
	_cleanup_free_ char *common_name = xasprintf("server.%s.consul", settings->datacenter);
	struct certificate_request wanted = {
		.common_name = common_name,
		.names = &names,
		.addresses = &addresses,
		.days = lifetime_days(settings->values),
	};

	certificate_server_names(settings->datacenter, request->name, request->namespace_name, domain, &names,
	                         &addresses);
	values_certificate_names(settings->values, &more);
	certificate_keep_names(&more, NULL, &names, &addresses);
	return certificate_issue(signer, &wanted, request->now_s, ret_server, err);
}

/*
 * Handles a missing TLS Secret. Fails if the values specify the Secret by name, because the user must then create it.
 * Succeeds if the values specify only an issuer, because cert-manager creates the Secret later. Also succeeds if
 * existing->is_blind is set, because the plugin has then assumed a new cluster without checking whether the Secret
 * exists.
 */
static int check_absent(const struct deploy_existing *existing, const struct manifest_settings *settings,
                        struct err *err)
{
	const char *name = json_string_at(settings->values, VALUES_TLS_SECRET);

	if (!name || existing->is_blind)
		return 0;
	err_set(err, ERR_REFUSED, "secret/%s, which is specified in " VALUES_TLS_SECRET ", does not exist", name);
	return err_hint(err, "create the Secret first; for the requirements, see: kubectl consul explain certificates");
}

/* Creates the server certificate if the TLS Secret does not exist. An existing Secret is used unchanged. */
static int make_certificates(const struct deploy_request *request, const struct deploy_existing *existing,
                             struct manifest_settings *settings, struct deploy_secrets *secrets, struct err *err)
{
	_cleanup_free_ char *tls_name = values_tls_secret(settings->values, request->name);
	const struct key_pair *signer = NULL;

	if (existing->set && !existing->tls.known && !existing->mounted.name &&
	    manifest_tls_of(existing->config) != MANIFEST_TLS_OFF)
		return 0; /* The servers already use the TLS Secret, so permission to read it is not required. */
	if (must_be_readable(request, &existing->tls, tls_name, "", err) < 0 ||
	    must_be_readable(request, &existing->authority, request->name, "-ca", err) < 0)
		return -1;
	if (existing->tls.there) {
		bool in_use = deploy_has_servers(existing) && !existing->mounted.name &&
		              manifest_tls_of(existing->config) != MANIFEST_TLS_OFF;

		return in_use ? 0 : deploy_check_certificate(request, existing, settings, err);
	}
	if (values_name_tls_secret(settings->values))
		return check_absent(existing, settings, err);
	if (make_authority(request, existing, secrets, &signer, err) < 0 ||
	    issue(request, settings, existing->cluster_domain, signer, &secrets->server, err) < 0)
		return err_wrap(err, "cannot create the servers' certificate");
	settings->secrets.authority = &secrets->authority;
	settings->secrets.server = &secrets->server;
	settings->bundle = existing->unpublished ? NULL : secrets->authority.certificate;
	secrets->any = true;
	return 0;
}

/* -------------------------------------------------------------------------------------------- ACLs */

static int make_tokens(const struct deploy_request *request, const struct deploy_existing *existing,
                       struct manifest_settings *settings, struct deploy_secrets *secrets, struct err *err)
{
	struct manifest_tokens *tokens = &secrets->tokens;

	/*
	 * If the servers already use the Secret NAME-acl, no tokens are created, even if the user has deleted the
	 * management token.
	 */
	if (existing->set && manifest_acls_of(existing->config) != MANIFEST_ACLS_OFF && !request->reset_acls &&
	    (!existing->acl.known || existing->acl.there))
		return 0;
	if (must_be_readable(request, &existing->acl, request->name, "-acl", err) < 0 ||
	    must_be_readable(request, &existing->bootstrap, request->name, "-acl-bootstrap", err) < 0)
		return -1;
	if (existing->acl.there && existing->bootstrap.there)
		return 0;
	if (random_uuid(&tokens->agent, err) < 0 || random_uuid(&tokens->probe, err) < 0 ||
	    random_uuid(&tokens->management, err) < 0 || random_uuid(&tokens->recovery, err) < 0)
		return -1;
	settings->secrets.tokens = tokens;
	secrets->any = true;
	return 0;
}

/* ----------------------------------------------------------------------------------------- licence */

/* Stores a license from --license-file in the Secret NAME-license. */
static void set_license(const struct deploy_request *request, struct manifest_settings *settings,
                        struct deploy_secrets *secrets)
{
	if (!request->license)
		return;
	secrets->license_secret = xasprintf("%s-license", request->name);
	settings->license_secret = secrets->license_secret;
	settings->secrets.license = request->license;
}

int deploy_update_license(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
                          bool *ret_changed, struct err *err)
{
	const struct secret_change change = { MANIFEST_KEY_LICENSE, request->license };
	_cleanup_free_ char *name = xasprintf("%s-license", request->name);
	_cleanup_json_secret_ cJSON *secret = NULL;
	_cleanup_secret_ char *present = NULL;

	if (secret_read(client, request->namespace_name, name, deadline_ms, &secret, err) < 0)
		return err_ignore(err, ERR_NOT_FOUND);
	if (secret_text(secret, MANIFEST_KEY_LICENSE, &present, err) < 0)
		return -1;
	*ret_changed = !str_equal(present, request->license);
	return *ret_changed ? secret_patch(client, MANIFEST_MANAGED_BY, &secret, &change, 1, false, deadline_ms, err)
	                    : 0;
}

int deploy_make_secrets(const struct deploy_request *request, const struct deploy_existing *existing,
                        struct manifest_settings *settings, struct deploy_secrets *ret, struct err *err)
{
	set_license(request, settings, ret);
	if (deploy_check_license(existing, settings, err) < 0)
		return -1;
	if (!existing->gossip.there && !(existing->set && !existing->gossip.known)) {
		if (random_base64(GOSSIP_KEY_BYTES, &ret->gossip_key, err) < 0)
			return -1;
		settings->secrets.gossip_key = ret->gossip_key;
		ret->any = true;
	}
	if (settings->tls != MANIFEST_TLS_OFF && (make_certificates(request, existing, settings, ret, err) < 0 ||
	                                          deploy_check_trust(existing, settings, err) < 0))
		return -1;
	if (settings->acls && make_tokens(request, existing, settings, ret, err) < 0)
		return -1;
	return 0;
}
