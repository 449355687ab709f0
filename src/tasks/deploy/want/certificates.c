/*
 * This file plans the renewal of the certificates that deploy has issued, and checks certificates from an external
 * issuer.
 */
#include "certificates.h"

#include "consul/definition/agents_ca.h"
#include "consul/manifest/user_config.h"
#include "consul/manifest/values.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/tls/tls_secret.h"
#include "consul/security/client_credentials.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

#define NEEDS_KEY "; this requires --tls-ca-cert and --tls-ca-key"

static bool serves_tls(const struct deploy_existing *existing)
{
	return existing->state == DEPLOY_LIVE && manifest_tls_of(existing->config) != MANIFEST_TLS_OFF;
}

/* ------------------------------------------------------------------------------------------- renewal */

static void plan_names(const struct deploy_existing *existing, const struct manifest_settings *settings,
                       struct deploy_wanted *wanted)
{
	_cleanup_strv_ struct strv before = STRV_INIT, names = STRV_INIT;
	const bool has_servers = serves_tls(existing) && !existing->mounted.name;
	struct deploy_renewal *renewal = &wanted->renewal;
	_cleanup_free_ char *list = NULL;

	values_certificate_names(existing->values, &before);
	values_certificate_names(settings->values, &names);
	strv_add_except(&renewal->dropped, &before, &names);
	for (size_t i = 0; i < names.count; i++) {
		const bool is_missing =
		    existing->tls.known && !strv_contains(&existing->certified_names, names.items[i]);

		/*
		 * A name that is new in the values counts as added, even if the certificate in the Secret already has
		 * it. An interrupted deploy may have written that certificate without making all servers load it.
		 */
		if (is_missing || (has_servers && !strv_contains(&before, names.items[i])))
			strv_add(&renewal->added, names.items[i]);
	}
	if (renewal->added.count + renewal->dropped.count == 0)
		return;
	list = strv_join(&renewal->added, ", ", " and ");
	strv_addf(&wanted->changes, "secret/%s-tls: a new certificate%s%s", settings->name,
	          *list ? ", also valid for " : "", list);
	renewal->is_due = has_servers;
}

static bool ends_soon(const char *pem, int64_t now_s)
{
	_cleanup_(certificate_release) struct certificate certificate = CERTIFICATE_INIT;
	_cleanup_err_ struct err unreadable = ERR_INIT;

	return pem && certificate_read(pem, &certificate, &unreadable) == 0 &&
	       certificate_ends_soon(&certificate, now_s);
}

struct lifetime_end deploy_first_expiry(const struct deploy_existing *existing)
{
	const struct lifetime_end servers = lifetime_end_of(existing->certificate, existing->bundle);
	const struct lifetime_end agents = lifetime_end_of(existing->agents_certificate, existing->bundle);

	if (existing->renewer || servers.at_s == 0)
		return agents;
	return agents.at_s > 0 && agents.at_s < servers.at_s ? agents : servers;
}

/*
 * Returns the certificate of the CA that would sign a renewal, or NULL if that CA is unknown. With an external issuer,
 * the CA in the Secret NAME-ca is checked before it is used, because it may be left over from an earlier setup.
 */
static const char *signer_of(const struct deploy_request *request, const struct deploy_existing *existing)
{
	struct client_credentials_request keys = { .datacenter = deploy_resolve(request, existing).datacenter,
		                                   .now_s = request->now_s };
	_cleanup_err_ struct err unusable = ERR_INIT;

	if (!existing->renewer)
		return existing->authority_pair.certificate;
	if (!existing->agents_certificate ||
	    deploy_find_agents_authority(deploy_target(request), request->authority, existing, &keys, &unusable) < 0)
		return NULL;
	return keys.authority->certificate;
}

static bool has_key_of(const char *signer, const struct deploy_request *request, const struct deploy_existing *existing)
{
	return request->authority || (signer && existing->authority_pair.key);
}

static void warn_of_ending_ca(const struct deploy_existing *existing, const char *secret, const char *end,
                              struct deploy_wanted *wanted)
{
	_cleanup_free_ char *fix = existing->renewer ? xstrdup(DEPLOY_RENEW_ISSUERS_CA)
	                                             : printed_text(deploy_target(&wanted->request),
	                                                            "to change the CA: kubectl consul rotate ca {set}");

	strv_addf(&wanted->warnings,
	          "the certificate in secret/%s is valid only until %.10s, and renewing it would not help, because its "
	          "CA is not valid beyond that date; %s",
	          secret, end, fix);
}

/*
 * Judges the certificate `pem` of the Secret with this suffix, and lists its replacement in wanted->changes. Returns
 * LIFETIME_FITS if the certificate stays. Without the CA's key, a certificate that could only be valid for longer stays
 * until it is due.
 */
static enum lifetime_verdict plan_lifetime(const struct deploy_existing *existing, const char *signer,
                                           const char *suffix, const char *pem, struct deploy_wanted *wanted)
{
	const struct deploy_request *request = &wanted->request;
	const int64_t days = wanted->renewal.days, ends_s = lifetime_end_of(pem, NULL).at_s;
	const struct lifetime_terms terms = { days, signer, request->now_s };
	const enum lifetime_verdict verdict = lifetime_judge(pem, existing->bundle, &terms);
	const bool has_key = has_key_of(signer, request, existing);
	const char *needs = has_key ? "" : NEEDS_KEY;
	_cleanup_free_ char *end = clock_format_rfc3339(ends_s), *secret = xasprintf("%s%s", request->name, suffix);

	if (verdict == LIFETIME_FITS)
		return LIFETIME_FITS;
	if (verdict == LIFETIME_CA_ENDS) {
		warn_of_ending_ca(existing, secret, end, wanted);
		return LIFETIME_FITS;
	}
	if (verdict == LIFETIME_TOO_SHORT && !has_key) {
		wanted->renewal.extension_needs_key = true;
		return LIFETIME_FITS;
	}
	if (verdict == LIFETIME_DUE)
		strv_addf(&wanted->changes, "secret/%s: deploy renews the certificate, which %s on %.10s%s", secret,
		          ends_s < request->now_s ? "expired" : "expires", end, needs);
	else if (days == LIFETIME_OF_CA)
		strv_addf(&wanted->changes, "secret/%s: a new certificate, valid for as long as its CA", secret);
	else
		strv_addf(&wanted->changes, "secret/%s: a new certificate, valid for at most %lld day%s%s", secret,
		          (long long)days, PLURAL(days), needs);
	return verdict;
}

static bool verifies(const char *certificate, const char *authorities)
{
	_cleanup_err_ struct err reason = ERR_INIT;

	return certificate_verify(certificate, authorities, CERTIFICATE_ANY_TIME, &reason) == 0;
}

/*
 * Returns whether the client agents' certificate is from a CA that the servers no longer trust, and if so, lists its
 * replacement in wanted->changes.
 */
static bool plan_agents_trust(const struct deploy_request *request, const struct deploy_existing *existing,
                              const char *signer, struct deploy_wanted *wanted)
{
	if (!existing->agents_certificate || !existing->bundle || !existing->certificate ||
	    !verifies(existing->certificate, existing->bundle) ||
	    verifies(existing->agents_certificate, existing->bundle))
		return false;
	strv_addf(&wanted->changes, "secret/%s-agent: a new certificate, because the servers have a new CA%s",
	          request->name, has_key_of(signer, request, existing) ? "" : NEEDS_KEY);
	return true;
}

static void plan_renewal(const struct deploy_request *request, const struct deploy_existing *existing,
                         const struct manifest_settings *settings, struct deploy_wanted *wanted)
{
	struct deploy_renewal *renewal = &wanted->renewal;
	const char *signer;

	renewal->days = lifetime_days(settings->values);
	if (settings->tls_wanted == MANIFEST_TLS_OFF || (existing->tls.known ? !existing->tls.there : !existing->set))
		return;
	if (!existing->tls.known)
		strv_add(&wanted->warnings, "could not check whether the server certificate is due for renewal: no "
		                            "permission to get its Secret");
	signer = signer_of(request, existing);
	renewal->renewer = existing->renewer;
	renewal->authority_ends = ends_soon(signer, request->now_s);
	renewal->stored_ends_s = lifetime_end_of(existing->certificate, NULL).at_s;
	renewal->first = deploy_first_expiry(existing);
	if (!existing->renewer) {
		enum lifetime_verdict verdict;

		plan_names(existing, settings, wanted);
		verdict = plan_lifetime(existing, signer, "-tls", existing->certificate, wanted);
		renewal->is_old = verdict == LIFETIME_DUE;
		renewal->changes_lifetime = verdict == LIFETIME_TOO_LONG || verdict == LIFETIME_TOO_SHORT;
	}
	renewal->agents_are_old =
	    plan_agents_trust(request, existing, signer, wanted) ||
	    plan_lifetime(existing, signer, "-agent", existing->agents_certificate, wanted) != LIFETIME_FITS;
}

/* ------------------------------------------------------------------------------------ another issuer */

static void warn_of_issuer(const struct deploy_existing *existing, const cJSON *issuer, struct deploy_wanted *wanted)
{
	const char *kind = json_string_at(issuer, "kind");

	/* Only the suffix of the kind is compared, so that third-party kinds such as AWSPCAClusterIssuer also match. */
	if (kind && str_ends_with(kind, "ClusterIssuer"))
		strv_add(&wanted->warnings,
		         "a ClusterIssuer signs certificates for every namespace. Anyone who obtains a certificate "
		         "with the servers' name from it has full access to Consul, regardless of ACLs. Use an Issuer "
		         "with a dedicated CA instead; see: kubectl consul explain certificates");
	if (existing->renewer && tls_secret_is_own_ca(existing->certificate, existing->bundle))
		strv_addf(&wanted->warnings,
		          "the certificate in secret/%s is its own CA, so " TLS_SECRET_OWN_CA_EFFECT
		          "; to move to a CA issuer: kubectl consul explain certificate-self-signed",
		          wanted->tls_secret);
}

static void warn_of_new_ca(const struct deploy_existing *existing, struct deploy_wanted *wanted)
{
	_cleanup_free_ char *name = xasprintf("%s" AUTHORITY_CONFIGMAP_SUFFIX, wanted->request.name);
	const struct apply_object *object = apply_list_find(&existing->objects, "ConfigMap", name);
	const char *published = object ? json_string_at(object->live, "data|" MANIFEST_KEY_AUTHORITY) : NULL;

	if (!existing->renewer || !serves_tls(existing) || existing->unpublished || existing->mounted.name ||
	    !published || !existing->certificate || verifies(existing->certificate, published))
		return;
	strv_take(&wanted->warnings, printed_text(deploy_target(&wanted->request),
	                                          "the issuer has a new CA, which all clients must trust; to list the "
	                                          "clients: kubectl consul health --deep {set}"));
}

/*
 * Plans the settings for a server certificate that another tool issues, and adds the related warnings. Enabling
 * automatic certificate reloading restarts all servers. An existing cluster therefore gets that setting only if its
 * values specify certificateSecret or certificateIssuer.
 */
static void plan_issuer(const struct deploy_existing *existing, struct manifest_settings *settings,
                        struct deploy_wanted *wanted)
{
	const cJSON *issuer = json_get(settings->values, VALUES_ISSUER),
	            *before = json_get(existing->values, VALUES_ISSUER);
	_cleanup_json_ cJSON *by_user = user_config_at(settings->extra, "auto_reload_config");
	_cleanup_free_ char *service = xasprintf("%s-client.%s.svc", settings->name, settings->namespace_name);

	wanted->tls_secret = values_tls_secret(settings->values, settings->name);
	if (values_name_tls_secret(settings->values) || values_name_tls_secret(existing->values))
		settings->reloads = values_name_tls_secret(settings->values);
	else if (!existing->set)
		settings->reloads = existing->renewer;
	if (settings->tls == MANIFEST_TLS_OFF)
		return;
	wanted->awaits_issuer = issuer && existing->tls.known && !existing->tls.there;
	warn_of_issuer(existing, issuer, wanted);
	warn_of_new_ca(existing, wanted);
	if (issuer && before && !json_equal(issuer, before))
		strv_add(&wanted->losses, VALUES_ISSUER ": if the new issuer has a different CA, the servers load it "
		                                        "immediately, and clients with the old CA cannot connect");
	if (settings->reloads && manifest_names_of_image(settings->image) < MANIFEST_NAMES_1_12)
		strv_add(&wanted->warnings, "the servers reload a renewed certificate automatically only if the image "
		                            "tag is 1.12 or newer; run deploy after each renewal");
	else if (existing->renewer && !settings->reloads && !cJSON_IsTrue(by_user))
		strv_addf(&wanted->warnings,
		          "%s renews secret/%s; to make the servers reload each renewed certificate automatically, add "
		          "\"" VALUES_TLS_SECRET ": %s\" to the values",
		          existing->renewer, wanted->tls_secret, wanted->tls_secret);
	if (existing->renewer && existing->certificate &&
	    !certificate_has_name(&(struct certificate){ .names = existing->certified_names }, service))
		strv_addf(
		    &wanted->warnings,
		    "the certificate in secret/%s is not valid for %s, the name that clients and snapshot jobs use",
		    wanted->tls_secret, service);
}

void deploy_want_certificates(const struct deploy_existing *existing, struct deploy_wanted *wanted)
{
	plan_renewal(&wanted->request, existing, &wanted->settings, wanted);
	plan_issuer(existing, &wanted->settings, wanted);
	if (wanted->renewal.renewer)
		early_expiry_find(&wanted->renewal.early_expiry, existing->tls_object, existing->certificate,
		                  existing->bundle);
}

int deploy_check_agents_authority(const struct deploy_request *request, const struct deploy_existing *existing,
                                  struct err *err)
{
	struct client_credentials_request keys = { .datacenter = deploy_resolve(request, existing).datacenter,
		                                   .now_s = request->now_s };

	return existing->bundle
	           ? deploy_find_agents_authority(deploy_target(request), request->authority, existing, &keys, err)
	           : 0;
}

/*
 * Refuses a self-signed server certificate. A cluster that already uses the Secret is exempt, so that it can still be
 * started and changed.
 */
static int check_own_ca(const struct deploy_request *request, const struct deploy_existing *existing,
                        const struct manifest_settings *settings, const char *name, struct err *err)
{
	const bool was_used =
	    existing->set && !existing->mounted.name && manifest_tls_of(existing->config) != MANIFEST_TLS_OFF;

	if (was_used || !tls_secret_is_own_ca(existing->certificate, existing->bundle))
		return 0;
	err_set(err, ERR_REFUSED,
	        "the certificate in secret/%s is its own CA (self-signed), so " TLS_SECRET_OWN_CA_EFFECT, name);
	if (!json_get(settings->values, VALUES_ISSUER))
		return err_hint(err, TLS_SECRET_OWN_CA_FIX ": kubectl consul explain certificates");
	return printed_hint(
	    err, deploy_target(request),
	    TLS_SECRET_OWN_CA_FIX
	    ": kubectl consul explain certificates\nif the Secret is left over from an earlier issuer, delete it: "
	    "kubectl delete certificates.cert-manager.io/%s secret/%s --ignore-not-found {namespace}",
	    request->name, name);
}

static int check_content(const struct deploy_request *request, const struct deploy_existing *existing,
                         const char *datacenter, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("server.%s.consul", datacenter);
	const struct server_tls tls = { existing->certificate, existing->key, existing->bundle, name, true };

	if (!existing->bundle || !existing->certificate)
		return err_set(err, ERR_INVALID,
		               "it is missing " MANIFEST_KEY_AUTHORITY " or " MANIFEST_KEY_CERTIFICATE);
	if (certificate_verify(existing->certificate, existing->bundle, request->now_s + TLS_SECRET_SKEW_S, err) < 0 ||
	    server_tls_check(&tls, request->now_s, err) < 0)
		return -1;
	return existing->key ? 0 : err_set(err, ERR_INVALID, "it is missing " MANIFEST_KEY_KEY);
}

int deploy_check_certificate(const struct deploy_request *request, const struct deploy_existing *existing,
                             const struct manifest_settings *settings, struct err *err)
{
	_cleanup_free_ char *name = values_tls_secret(settings->values, settings->name);

	if (check_content(request, existing, settings->datacenter, err) == 0)
		return check_own_ca(request, existing, settings, name, err);
	err->kind = ERR_REFUSED;
	err_wrap(err, "secret/%s already exists, but the servers cannot use it", name);
	if (values_name_tls_secret(settings->values))
		return err_hint(err, "have the issuer correct the Secret; for the requirements, see: kubectl consul "
		                     "explain certificates");
	if (existing->mounted.name)
		return printed_hint(err, deploy_target(request),
		                    "no server uses this Secret; delete it so that deploy can create a new one: "
		                    "kubectl delete secret %s {namespace}",
		                    name);
	return printed_hint(err, deploy_target(request),
	                    "if you do not need the existing certificate and CA, delete their Secrets so that deploy "
	                    "can create new ones: kubectl delete secret %s-tls %s-ca {namespace}",
	                    request->name, request->name);
}

int deploy_check_trust(const struct deploy_existing *existing, const struct manifest_settings *settings,
                       struct err *err)
{
	const struct manifest_secrets *made = &settings->secrets;
	const char *certificate = made->server ? made->server->certificate : existing->certificate;
	const char *bundle = made->server ? made->authority->certificate : existing->bundle;
	_cleanup_free_ char *name = values_tls_secret(settings->values, settings->name);

	if (!existing->mounted.certificate || !existing->mounted.bundle || !certificate || !bundle ||
	    !deploy_has_servers(existing) || manifest_tls_of(existing->config) == MANIFEST_TLS_OFF ||
	    (verifies(certificate, existing->mounted.bundle) && verifies(existing->mounted.certificate, bundle)))
		return 0;
	err_set(err, ERR_REFUSED, "servers with secret/%s and servers with secret/%s would not trust each other's CA",
	        existing->mounted.name, name);
	return err_hint(
	    err, "no server was changed; to learn how to switch issuers, see: kubectl consul explain certificates");
}
