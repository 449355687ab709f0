#include "tasks/deploy/stages/certificate.h"

#include "consul/model/labels.h"
#include "consul/observe/tls/issuer.h"
#include "consul/security/client_agents.h"
#include "kube/objects/delete.h"
#include "kube/rest/resource.h"
#include "tasks/clients/manifests.h"
#include "tasks/deploy/run/apply.h"
#include "tasks/rotate/execute.h"

/* The timeout for a renewal is long, because the kubelet may take two minutes to update the files in a pod. */
#define RENEW_TIMEOUT_MS ((int64_t)10 * 60 * 1000)
#define ISSUE_TIMEOUT_MS ((int64_t)5 * 60 * 1000)
#define INTERVAL_MS      ((int64_t)1000)
/*
 * This is the interval for checking why the issuer has not created the certificate's Secret yet. A working issuer
 * usually creates the Secret before the first check.
 */
#define EXPLAIN_MS ((int64_t)5000)

/* ------------------------------------------------------------------------------------------- renewal */

/* Returns whether a server has yet to load a certificate that ends later, or that has the wanted shorter lifetime. */
static bool presents_replaced(const struct cluster_state *state, const struct deploy_renewal *renewal)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct certificate *presented = &server->view.certificate;

		if (server->other || !presented->known)
			continue;
		if (presented->not_after < renewal->stored_ends_s)
			return true;
		if (!renewal->renewer && lifetime_is_exceeded(presented, renewal->days))
			return true;
	}
	return false;
}

/*
 * Renews the server certificate, and makes the servers load it. If only_loads is true, the Secret already has the right
 * certificate, from an external issuer or an interrupted run, and the servers only need to load it.
 */
static int renew_servers(struct deploy_run *run, const struct deploy_wanted *wanted, bool only_loads, bool is_test,
                         struct err *err)
{
	const int64_t deadline_ms = cluster_timeout_end(run->cluster, RENEW_TIMEOUT_MS);
	const struct rotation_request request = { .certificates = true,
		                                  .is_renewal = true,
		                                  .datacenter = wanted->definition.datacenter,
		                                  .own_ca = run->request.authority,
		                                  .added = &wanted->renewal.added,
		                                  .dropped = &wanted->renewal.dropped,
		                                  .days = wanted->renewal.days,
		                                  .only_loads = only_loads };
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (only_loads && deploy_observe(run, run->request.name, &state, err) < 0)
		return -1;
	if (only_loads && !presents_replaced(&state, &wanted->renewal))
		return 0;
	if (!is_test && deploy_lock(run, run->cluster, false, NULL, err) < 0)
		return -1;
	if (run->effects->rotate(run, &request, is_test, deadline_ms, err) < 0)
		return -1;
	if (is_test && run->apply_mode != APPLY_FOR_REAL)
		progress_print(&run->user.progress, "secret/%s-tls gets a new certificate (dry run)",
		               run->request.name);
	run->has_renewed |= !is_test;
	return 0;
}

int deploy_change_names(struct deploy_run *run, const struct deploy_wanted *wanted, bool is_test, struct err *err)
{
	return renew_servers(run, wanted, false, is_test, err) < 0
	           ? err_wrap(err, "cannot change the names in the certificate")
	           : 0;
}

/*
 * A renewal is refused while a server is unavailable. That refusal does not fail the deploy, because the deploy may be
 * about to repair the server. The renewal is tried again at the end of the deploy.
 */
int deploy_renew_certificate(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const struct deploy_wanted *wanted = &round->wanted;
	const bool is_test = deploy_only_shows(run);
	const bool is_last_chance = is_test || !run->waits;
	const bool is_optional = wanted->renewal.changes_lifetime && is_last_chance;

	if (wanted->renewal.is_due)
		return deploy_change_names(run, wanted, is_test, err);
	if (!(wanted->renewal.is_old || is_optional) || round->observed.existing.state != DEPLOY_LIVE)
		return 0;
	if (renew_servers(run, wanted, false, is_test, err) == 0)
		return 0;
	if (is_optional && err->kind != ERR_INTERRUPTED)
		progress_notify(&run->user.progress, "Warning: the certificate cannot get its new lifetime now: %s",
		                err->message);
	else if (err->kind != ERR_REFUSED && err->kind != ERR_FORBIDDEN)
		return err_wrap(err, "cannot renew the certificate");
	else if (is_last_chance)
		progress_notify(&run->user.progress,
		                "Warning: the certificate is due for renewal, but cannot be renewed now: %s",
		                err->message);
	err_release(err);
	return 0;
}

int deploy_warn_of_early_expiry(const struct deploy_run *run, struct deploy_wanted *wanted, struct err *err)
{
	struct early_expiry *expiry = &wanted->renewal.early_expiry;
	_cleanup_free_ char *text = NULL, *command = NULL;

	if (!wanted->renewal.renewer)
		return 0;
	if (issuer_read_schedule(run->cluster->client, run->request.namespace_name, deploy_deadline_ms(run), expiry,
	                         err) < 0)
		return -1;
	if (!early_expiry_precedes_renewal(expiry))
		return 0;
	text = early_expiry_text(expiry, run->request.now_s);
	command = early_expiry_command(expiry, deploy_target(&run->request));
	strv_addf(&wanted->warnings, "%s; " EARLY_EXPIRY_FIX "%s%s", text, command ? ": " : "", command ? command : "");
	return 0;
}

static int read_first_expiry(const struct deploy_run *run, struct deploy_renewal *renewal, struct err *err)
{
	const struct deploy_source source = run->effects->source(run);
	_cleanup_(deploy_existing_release) struct deploy_existing existing = { 0 };

	if (deploy_read_existing_from(&source, deploy_target(&run->request), &existing, err) < 0)
		return -1;
	renewal->first = deploy_first_expiry(&existing);
	return 0;
}

static int renew_agents(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const struct deploy_existing *existing = &round->observed.existing;
	const struct deploy_renewal *renewal = &round->wanted.renewal;
	const struct clients_request request = { deploy_target(&run->request), run->request.authority,
		                                 run->request.now_s };
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	struct kube_client *client = run->cluster->client;

	if (!renewal->agents_are_old && !(existing->agents_may_lag && existing->bundle))
		return 0;
	if (deploy_observe(run, run->request.name, &state, err) < 0)
		return -1;
	if (!renewal->agents_are_old)
		return client_agents_finish_reload(client, &state, existing->bundle, &run->user.progress, err);
	return clients_renew_agents(client, &request, &state, renewal->days, &run->user.progress,
	                            deploy_deadline_ms(run), err);
}

/* The agents do not depend on the servers' new certificate, so they are renewed even if the servers' renewal fails. */
static int renew_all(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const struct deploy_renewal *renewal = &round->wanted.renewal;
	const bool only_loads = !renewal->is_old && !renewal->changes_lifetime;
	_cleanup_err_ struct err of_agents = ERR_INIT;
	int status = 0;

	if (!run->has_renewed && renewal->stored_ends_s > 0)
		status = renew_servers(run, &round->wanted, only_loads, false, err);
	if (err->kind == ERR_INTERRUPTED || err->kind == ERR_CONFLICT)
		return -1;
	if (renew_agents(run, round, &of_agents) == 0)
		return status;
	if (status < 0 && of_agents.kind != ERR_INTERRUPTED)
		return -1;
	err_release(err);
	return err_move(err, &of_agents);
}

/*
 * Fails if the CA expires soon, and the issuer plans to renew the certificate only after that date. The plan has
 * already warned about this CA, but in the last weeks before the expiry, a warning is not enough.
 */
static int check_early_expiry(const struct deploy_run *run, const struct early_expiry *expiry, struct err *err)
{
	_cleanup_free_ char *text = NULL, *command = NULL;

	if (!early_expiry_precedes_renewal(expiry) || !certificate_ends_soon(&expiry->authority, run->request.now_s))
		return 0;
	text = early_expiry_text(expiry, run->request.now_s);
	command = early_expiry_command(expiry, cluster_target(run->cluster));
	err_set(err, ERR_FAILED, "the servers are deployed, but their CA needs attention: %s", text);
	return err_hint(err, EARLY_EXPIRY_FIX "%s%s", command ? ": " : "", command ? command : "");
}

static bool is_urgent(const struct lifetime_end *end, int64_t now_s)
{
	const int64_t left_s = end->at_s - now_s;

	return end->at_s > 0 && left_s < CERTIFICATE_WARN_S && left_s < end->window_s;
}

/*
 * A certificate that is about to expire causes an error instead of a warning, because a warning in a successful CI job
 * is easily missed.
 */
int deploy_finish_certificates(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	struct deploy_wanted *wanted = &round->wanted;
	struct deploy_renewal *renewal = &wanted->renewal;
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_free_ char *end = NULL;
	int status;

	if (wanted->settings.tls == MANIFEST_TLS_OFF)
		return 0;
	if (!run->has_renewed && renewal->added.count + renewal->dropped.count > 0 &&
	    deploy_change_names(run, wanted, false, err) < 0)
		return -1;
	status = renew_all(run, round, err);
	deploy_unlock(run);
	if (status == 0 && (run->has_renewed || renewal->agents_are_old || wanted->secrets.any))
		status = read_first_expiry(run, renewal, err);
	else if (renewal->changes_lifetime && renewal->agents_are_old && err->kind != ERR_INTERRUPTED)
		(void)read_first_expiry(run, renewal, &unread);
	if (err->kind == ERR_INTERRUPTED)
		return -1;
	end = clock_format_rfc3339(renewal->first.at_s);
	renewal->has_failed = status < 0;
	if ((renewal->has_failed || renewal->authority_ends) && is_urgent(&renewal->first, run->request.now_s)) {
		if (status == 0) {
			err_set(err, ERR_FAILED, "its CA also expires");
			if (renewal->renewer)
				err_hint(err, DEPLOY_RENEW_ISSUERS_CA);
			else
				printed_hint_command(err, cluster_target(run->cluster), "to change the CA",
				                     "rotate ca");
		}
		err->kind = ERR_FAILED;
		return err_wrap(err, "the servers are deployed, but a certificate is valid only until %.10s", end);
	}
	if (status < 0)
		progress_notify(&run->user.progress, "Warning: a certificate was not renewed or loaded: %s%s%s",
		                err->message, err->hint ? "; " : "", err->hint ? err->hint : "");
	err_release(err);
	return check_early_expiry(run, &renewal->early_expiry, err);
}

/* ---------------------------------------------------------------------------------------- an issuer */

static int read_issuer(const struct deploy_run *run, const cJSON *certificate, struct issuer_status *ret_status,
                       struct err *err)
{
	return issuer_read_progress(run->cluster->client, run->cluster->namespace_name, certificate,
	                            kube_deadline(run->cluster->client, REQUEST_VERDICT, CLOCK_NEVER), ret_status, err);
}

/* Prints the reasons why the certificate has not been issued yet. Each reason is printed only once per run. */
static int explain_wait(struct deploy_run *run, const cJSON *certificate, struct err *err)
{
	_cleanup_(issuer_status_release) struct issuer_status status = { 0 };
	_cleanup_strv_ struct strv unread = STRV_INIT;

	if (read_issuer(run, certificate, &status, err) < 0)
		return -1;
	issuer_list_gaps(&status, &unread);
	ARRAY_FOR_EACH (text, unread.items, unread.count)
		strv_addf(&status.problems, "not checked: %s", *text);
	for (size_t i = 0; i < status.problems.count; i++) {
		_cleanup_free_ char *line = xasprintf("Still waiting; %s", status.problems.items[i]);

		if (deploy_is_news(run, line))
			progress_notify(&run->user.progress, "%s", line);
	}
	return 0;
}

static int fail_not_issued(const struct deploy_run *run, const struct deploy_wanted *wanted, const cJSON *certificate,
                           struct err *err)
{
	_cleanup_(issuer_status_release) struct issuer_status status = { 0 };
	_cleanup_strv_ struct strv unread = STRV_INIT;
	_cleanup_free_ char *reasons = NULL, *unchecked = NULL;

	if (read_issuer(run, certificate, &status, err) < 0)
		return -1;
	issuer_list_gaps(&status, &unread);
	unchecked = strv_join(&unread, ", ", " and ");
	if (unread.count > 0)
		strv_addf(&status.problems, "not checked: %s", unchecked);
	if (status.problems.count == 0)
		strv_addf(&status.problems, "%s is ready, and cert-manager reports no error", status.issuer);
	reasons = strv_join(&status.problems, "; ", "; ");
	err_set(err, ERR_TIMEOUT, "secret/%s was not issued in time: %s", wanted->tls_secret, reasons);
	if (status.request_failed)
		return printed_hint(
		    err, cluster_target(run->cluster),
		    "no server was changed. cert-manager waits before it retries a failed request. To retry sooner, "
		    "fix the cause, delete the Certificate, and run deploy again. To delete the Certificate: kubectl "
		    "delete certificates.cert-manager.io %s {namespace}",
		    run->request.name);
	return printed_hint(err, cluster_target(run->cluster),
	                    "no server was changed, and the Certificate was kept. Fix the cause and run deploy again; "
	                    "for details: kubectl describe issuers.cert-manager.io,certificaterequests {namespace}");
}

/*
 * Returns the Certificate that this deploy applies, or NULL. Searches the final objects first, and then the objects of
 * each stage. The stages must be searched because a deploy that disables TLS still needs the Certificate in its earlier
 * stages, although the final objects may not include it.
 */
static struct apply_object *find_certificate(const struct deploy_round *round)
{
	struct apply_object *found = apply_list_find(&round->wanted.objects.applied, "Certificate", NULL);

	ARRAY_FOR_EACH (stage, round->plan.stages, round->plan.count)
		if (!found)
			found = apply_list_find(&stage->objects.applied, "Certificate", NULL);
	return found;
}

int deploy_await_issuer(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const struct deploy_wanted *wanted = &round->wanted;
	const struct apply_options options = deploy_apply_options(run, &wanted->objects, APPLY_FOR_REAL);
	struct apply_object *certificate = find_certificate(round);
	struct poller poller =
	    poller_on(run->cluster, INTERVAL_MS, cluster_timeout_end(run->cluster, ISSUE_TIMEOUT_MS));
	_cleanup_free_ char *path = kube_object_path(KUBE_SECRETS, run->cluster->namespace_name, wanted->tls_secret);
	int64_t explain_ms = clock_monotonic_ms() + EXPLAIN_MS;

	if (!certificate)
		return err_set(err, ERR_REFUSED,
		               "secret/%s does not exist, and the servers need it until TLS is disabled",
		               wanted->tls_secret);
	if (run->effects->apply(run, certificate, &options, err) < 0)
		return -1;
	if (!certificate->live)
		replace_string(&run->asked_secret, xstrdup(wanted->tls_secret));
	progress_print(&run->user.progress, "%s %s", certificate->resource, apply_change_name(certificate->change));
	progress_notify(&run->user.progress, "Waiting for the issuer to write secret/%s.", wanted->tls_secret);
	while (poller_next(&poller, err)) {
		_cleanup_json_secret_ cJSON *secret = NULL;

		if (kube_get_optional(run->cluster->client, path,
		                      kube_deadline(run->cluster->client, REQUEST_VERDICT, CLOCK_NEVER), &secret,
		                      err) < 0)
			return -1;
		if (!str_is_empty(json_string_at(secret, "data|" MANIFEST_KEY_CERTIFICATE)) &&
		    !deploy_is_of_former_issuer(secret, run->request.name, wanted->settings.values))
			return 0;
		if (poller_is_last(&poller))
			return fail_not_issued(run, wanted, certificate->json, err);
		if (clock_monotonic_ms() < explain_ms)
			continue;
		if (explain_wait(run, certificate->json, err) < 0)
			return -1;
		explain_ms = clock_monotonic_ms() + EXPLAIN_MS;
	}
	return -1;
}

static void take_back(const struct deploy_run *run, enum kube_resource resource, const char *kind, const char *name)
{
	_cleanup_free_ char *path = kube_object_path(resource, run->cluster->namespace_name, name);
	_cleanup_json_secret_ cJSON *live = NULL;
	_cleanup_err_ struct err failure = ERR_INIT;
	bool deleted = false;

	if (kube_get_visible(run->cluster->client, path, deploy_deadline_ms(run), &live, &failure) < 0 ||
	    (live && kube_delete_as_seen(run->cluster->client, path, json_string_at(live, "metadata.uid"), NULL,
	                                 deploy_deadline_ms(run), &deleted, &failure) < 0))
		progress_notify(&run->user.progress, "Warning: could not delete %s/%s, which no server uses: %s", kind,
		                name, failure.message);
	if (deleted)
		progress_print(&run->user.progress, "%s/%s deleted", kind, name);
}

void deploy_withdraw_certificate(const struct deploy_run *run)
{
	if (!run->asked_secret || deploy_has_changed(&run->history))
		return;
	take_back(run, KUBE_CERTIFICATES, "certificate.cert-manager.io", run->request.name);
	take_back(run, KUBE_SECRETS, "secret", run->asked_secret);
}
