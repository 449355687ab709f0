/* Plans the renewal of the certificates that deploy has issued, and checks those of another issuer. */
#include "consul/manifest/user_config.h"
#include "consul/manifest/values.h"
#include "consul/model/tls_secret.h"
#include "existing.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

static bool serves_tls(const struct deploy_existing *existing)
{
	return existing->state == DEPLOY_LIVE && manifest_tls_of(existing->config) != MANIFEST_TLS_OFF;
}

/* ------------------------------------------------------------------------------------------- renewal */

static void plan_names(const struct deploy_existing *existing, const struct manifest_settings *settings,
                       struct deploy_plan *plan)
{
	_cleanup_strv_ struct strv before = STRV_INIT, wanted = STRV_INIT;
	const bool has_servers = serves_tls(existing) && !existing->mounted.name;
	struct deploy_renewal *renewal = &plan->renewal;
	_cleanup_free_ char *list = NULL;

	values_certificate_names(existing->values, &before);
	values_certificate_names(settings->values, &wanted);
	strv_add_except(&renewal->dropped, &before, &wanted);
	for (size_t i = 0; i < wanted.count; i++) {
		const bool is_missing =
		    existing->tls.known && !strv_contains(&existing->certified_names, wanted.items[i]);

		/* After an interrupt the Secret may have a name that not all servers present. */
		if (is_missing || (has_servers && !strv_contains(&before, wanted.items[i])))
			strv_add(&renewal->added, wanted.items[i]);
	}
	if (renewal->added.count + renewal->dropped.count == 0)
		return;
	list = strv_join(&renewal->added, ", ", " and ");
	strv_addf(&plan->changes, "secret/%s-tls: a new certificate%s%s", settings->name, *list ? ", also for " : "",
	          list);
	renewal->is_due = has_servers;
	plan->unfinished |= !has_servers && renewal->added.count > 0;
}

/* 0: there is none that can be read. */
static int64_t end_of(const char *pem)
{
	_cleanup_(certificate_release) struct certificate certificate = CERTIFICATE_INIT;
	_cleanup_err_ struct err unreadable = ERR_INIT;

	return pem && certificate_read(pem, &certificate, &unreadable) == 0 ? certificate.not_after : 0;
}

static bool ends_soon(const char *pem, int64_t now_s)
{
	_cleanup_(certificate_release) struct certificate certificate = CERTIFICATE_INIT;
	_cleanup_err_ struct err unreadable = ERR_INIT;

	return pem && certificate_read(pem, &certificate, &unreadable) == 0 &&
	       certificate_ends_soon(&certificate, now_s);
}

/* Returns whether it is due. No certificate lasts longer than its CA. */
static bool plan_age(const struct deploy_request *request, const struct deploy_existing *existing, const char *suffix,
                     int64_t ends_s, struct deploy_plan *plan)
{
	const int64_t authority_ends_s = end_of(existing->authority_pair.certificate);
	_cleanup_free_ char *end = clock_format_rfc3339(ends_s), *command = NULL;

	if (ends_s == 0)
		return false;
	if (plan->renewal.ends_s == 0 || ends_s < plan->renewal.ends_s)
		plan->renewal.ends_s = ends_s;
	if (ends_s - request->now_s >= CERTIFICATE_RENEW_S)
		return false;
	if (authority_ends_s > 0 && authority_ends_s <= ends_s) {
		command = printed_command(deploy_target(request), "rotate ca");
		strv_addf(&plan->warnings,
		          "secret/%s%s cannot be renewed beyond %.10s, because its CA ends. To change the CA: %s",
		          request->name, suffix, end, command);
		return false;
	}
	strv_addf(&plan->changes, "secret/%s%s: a new certificate for the one that %s on %.10s%s", request->name,
	          suffix, ends_s < request->now_s ? "expired" : "expires", end,
	          request->authority || existing->authority_pair.key
	              ? ""
	              : "; deploy needs --tls-ca-cert and --tls-ca-key for it");
	return true;
}

void deploy_plan_renewal(const struct deploy_request *request, const struct deploy_existing *existing,
                         const struct manifest_settings *settings, struct deploy_plan *plan)
{
	struct deploy_renewal *renewal = &plan->renewal;

	if (settings->tls_wanted == MANIFEST_TLS_OFF || (existing->tls.known ? !existing->tls.there : !existing->set))
		return;
	if (!existing->tls.known)
		strv_add(&plan->warnings,
		         "not checked whether the servers' certificate is due for renewal: you may not get its Secret");
	renewal->renewer = existing->renewer;
	renewal->authority_ends = ends_soon(existing->authority_pair.certificate, request->now_s);
	renewal->stored_ends_s = end_of(existing->certificate);
	if (!existing->renewer) {
		plan_names(existing, settings, plan);
		renewal->is_old = plan_age(request, existing, "-tls", renewal->stored_ends_s, plan);
	}
	renewal->agents_are_old = plan_age(request, existing, "-agent", end_of(existing->agents_certificate), plan);
}

int deploy_read_certificates_end(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
                                 int64_t *ret_ends_s, struct err *err)
{
	_cleanup_(deploy_existing_release) struct deploy_existing existing = DEPLOY_EXISTING_INIT;
	int64_t servers_s, agents_s;

	if (deploy_read_existing(client, request, deadline_ms, &existing, err) < 0)
		return -1;
	servers_s = existing.renewer ? 0 : end_of(existing.certificate);
	agents_s = end_of(existing.agents_certificate);
	*ret_ends_s = servers_s == 0 || (agents_s > 0 && agents_s < servers_s) ? agents_s : servers_s;
	return 0;
}

/* ------------------------------------------------------------------------------------ another issuer */

/* A running cluster gets the setting only by its values, since all servers restart for it. */
void deploy_plan_issuer(const struct deploy_existing *existing, struct manifest_settings *settings,
                        struct deploy_plan *plan)
{
	const cJSON *issuer = json_get(settings->values, VALUES_ISSUER),
	            *before = json_get(existing->values, VALUES_ISSUER);
	_cleanup_json_ cJSON *by_user = user_config_at(settings->extra, "auto_reload_config");
	_cleanup_free_ char *service = xasprintf("%s-client.%s.svc", settings->name, settings->namespace_name);

	plan->tls_secret = values_tls_secret(settings->values, settings->name);
	if (values_name_tls_secret(settings->values) || values_name_tls_secret(existing->values))
		settings->reloads = values_name_tls_secret(settings->values);
	else if (!existing->set)
		settings->reloads = existing->renewer;
	if (settings->tls == MANIFEST_TLS_OFF)
		return;
	plan->awaits_issuer = issuer && existing->tls.known && !existing->tls.there;
	if (issuer && before && !cJSON_Compare(issuer, before, true))
		strv_add(&plan->losses, VALUES_ISSUER ": if that issuer has another CA, the servers load it at once, "
		                                      "and clients with the old CA cannot connect");
	if (settings->reloads && manifest_names_of_image(settings->image) < MANIFEST_NAMES_1_12)
		strv_add(&plan->warnings, "the servers load a renewed certificate by themselves only if the image's "
		                          "tag is 1.12 or newer: run deploy after each renewal");
	else if (existing->renewer && !settings->reloads && !cJSON_IsTrue(by_user))
		strv_addf(
		    &plan->warnings,
		    "%s renews secret/%s; the servers load each renewal by themselves only with \"" VALUES_TLS_SECRET
		    ": %s\" in the values",
		    existing->renewer, plan->tls_secret, plan->tls_secret);
	if (existing->renewer && existing->certificate &&
	    !certificate_has_name(&(struct certificate){ .names = existing->certified_names }, service))
		strv_addf(
		    &plan->warnings,
		    "the certificate in secret/%s is not valid for %s, the name that clients and snapshot jobs use",
		    plan->tls_secret, service);
}

static int check_content(const struct deploy_request *request, const struct deploy_existing *existing,
                         const char *datacenter, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("server.%s.consul", datacenter);
	const struct server_tls tls = { existing->certificate, existing->key, existing->bundle, name, true };

	if (!existing->bundle || !existing->certificate)
		return err_set(err, ERR_INVALID, "it lacks " MANIFEST_KEY_AUTHORITY " or " MANIFEST_KEY_CERTIFICATE);
	if (certificate_verify(existing->certificate, existing->bundle, request->now_s + TLS_SECRET_SKEW_S, err) < 0 ||
	    server_tls_check(&tls, request->now_s, err) < 0)
		return -1;
	return existing->key ? 0 : err_set(err, ERR_INVALID, "it lacks " MANIFEST_KEY_KEY);
}

int deploy_check_certificate(const struct deploy_request *request, const struct deploy_existing *existing,
                             const struct manifest_settings *settings, struct err *err)
{
	_cleanup_free_ char *name = values_tls_secret(settings->values, settings->name);

	if (check_content(request, existing, settings->datacenter, err) == 0)
		return 0;
	err->kind = ERR_REFUSED;
	err_wrap(err, "secret/%s exists already, but the servers cannot use it", name);
	if (values_name_tls_secret(settings->values))
		return err_hint(err,
		                "let its issuer correct it; for what it needs: kubectl consul explain certificates");
	if (existing->mounted.name)
		return printed_hint(err, deploy_target(request),
		                    "no server uses it; if you delete it, deploy creates a new one: kubectl delete "
		                    "secret %s {namespace}",
		                    name);
	return printed_hint(
	    err, deploy_target(request),
	    "if you do not need these Secrets, delete them, and deploy creates new ones: kubectl delete "
	    "secret %s-tls %s-ca {namespace}",
	    request->name, request->name);
}

int deploy_check_trust(const struct deploy_existing *existing, const struct manifest_settings *settings,
                       struct err *err)
{
	const struct manifest_secrets *made = &settings->secrets;
	const char *certificate = made->server ? made->server->certificate : existing->certificate;
	const char *bundle = made->server ? made->authority->certificate : existing->bundle;
	_cleanup_free_ char *name = values_tls_secret(settings->values, settings->name);
	_cleanup_err_ struct err reason = ERR_INIT;

	if (!existing->mounted.certificate || !existing->mounted.bundle || !certificate || !bundle ||
	    !deploy_has_servers(existing) || manifest_tls_of(existing->config) == MANIFEST_TLS_OFF ||
	    (certificate_verify(certificate, existing->mounted.bundle, CERTIFICATE_ANY_TIME, &reason) == 0 &&
	     certificate_verify(existing->mounted.certificate, bundle, CERTIFICATE_ANY_TIME, &reason) == 0))
		return 0;
	err_set(err, ERR_REFUSED, "servers with secret/%s and servers with secret/%s would not trust each other's CA",
	        existing->mounted.name, name);
	return err_hint(err,
	                "no server was changed; for the ways to another issuer: kubectl consul explain certificates");
}
