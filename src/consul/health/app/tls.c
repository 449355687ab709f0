/* The step "tls": whether the agent's certificate verifies with the application's CA and server name. */
#include "judge.h"

/* Consul's Go library loads the CA file even for an http address. */
static bool judge_missing_file(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct app_value *ca = &app->settings.ca;
	const bool is_needed = app->settings.uses_tls;
	const bool is_logged = ca->name && log_has(judge, WORDS(ca->name, "Error loading CA"));
	const cJSON *secret = app_client_secret(app, &app->settings.ca_path);

	if (ca->state == VALUE_MISSING && (is_needed || is_logged)) {
		step_set(judge, APP_FAILED, "the CA file %s does not exist", ca->name);
		step_cause(judge, "The file's volume needs the key %s of %s/%s, which does not exist.", ca->source.key,
		           ca->source.kind, ca->source.name);
		next_client_app(judge, ca);
		return true;
	}
	if (ca->state != VALUE_NOT_MOUNTED || !(is_logged || (is_needed && secret)))
		return false;
	step_set(judge, APP_FAILED, "no volume provides the CA file %s", ca->name);
	if (secret) {
		step_cause(judge, "Mount the key ca.crt of secret/%s at that path.", app->settings.ca_path.source.name);
		next_edit(judge, NULL);
	} else {
		next_client_app(judge, ca);
	}
	return true;
}

static void judge_without_ca(const struct judge *judge, const struct certificate *leaf)
{
	const bool is_private = strstr(leaf->issuer, "Consul") || strstr(leaf->issuer, "consul");

	if (judge->app->settings.has_own_trust_store && !log_has(judge, WORDS("PKIX"))) {
		step_set(judge, APP_NOT_CHECKED, "the CA is in the application's Java trust store");
		return;
	}
	step_set(judge,
	         is_private || log_has(judge, WORDS("x509", "certificate", "PKIX")) ? APP_FAILED : APP_NOT_CHECKED,
	         "the pod's spec names no CA");
	if (judge->step->result != APP_FAILED)
		return;
	step_cause(judge, "The agent's certificate is issued by %s. It verifies only if the image contains that CA.",
	           leaf->issuer);
	next_client_app(judge, &judge->app->settings.ca);
}

static void judge_wrong_ca(const struct judge *judge, const struct certificate *leaf, const struct err *reason)
{
	const struct app *app = judge->app;
	const struct app_value *ca = &app->settings.ca;
	_cleanup_free_ char *origin = value_origin(ca);

	if (leaf->not_after < judge->state->taken_at) {
		step_set(judge, APP_FAILED, "the agent's certificate has expired");
		step_next(judge, judge->servers, "kubectl consul health {set}");
		return;
	}
	step_set(judge, APP_FAILED, "the CA in %s does not verify the agent", origin);
	step_cause(judge, "The agent's certificate is issued by %s, and the error is \"%s\".", leaf->issuer,
	           reason->message);
	if (app_is_in_mesh(app) && !ca->source.kind) {
		const struct inventory_workload *injector =
		    inventory_first(&judge->state->inventory, COMPONENT_INJECTOR);

		step_cause(judge, "The injector reads the CA when it starts, and copies the CA into each new pod.");
		if (injector && inventory_can_restart(injector))
			strv_take(&judge->step->next, inventory_restart_command(injector, judge->servers));
		next_restart(judge);
	} else if (app->settings.uses_grpc) {
		next_edit(judge, ca);
	} else {
		next_client_app(judge, ca);
	}
}

static void judge_wrong_name(const struct judge *judge, const struct certificate *leaf, const char *name)
{
	_cleanup_free_ char *names = list_names(&leaf->names);
	const char *valid = NULL;

	step_set(judge, APP_FAILED, "the agent's certificate is not valid for %s", name);
	step_cause(judge, "The certificate is valid for %s.", leaf->names.count > 0 ? names : "no name");
	ARRAY_FOR_EACH (item, leaf->names.items, leaf->names.count)
		if (!valid && (str_starts_with(*item, "server.") || str_starts_with(*item, "client.")))
			valid = *item;
	if (!valid || !judge->app->settings.is_full_url || !next_set_variable(judge, "CONSUL_TLS_SERVER_NAME", valid))
		next_edit(judge, &judge->app->settings.address);
}

static void judge_certificate(const struct judge *judge, const struct certificate *leaf)
{
	const struct app *app = judge->app;
	const struct app_settings *settings = &app->settings;
	const char *name = settings->server_name.text ? settings->server_name.text : settings->host, *manager;
	_cleanup_free_ char *origin = value_origin(&settings->ca);
	_cleanup_err_ struct err reason = ERR_INIT;

	if (settings->ca.text &&
	    certificate_verify(app->probe.chain, settings->ca.text, judge->state->taken_at, &reason) < 0) {
		judge_wrong_ca(judge, leaf, &reason);
	} else if (settings->server_name.state == VALUE_UNKNOWN) {
		step_unknown_value(judge, &settings->server_name);
	} else if (settings->ca.state == VALUE_UNSET) {
		judge_without_ca(judge, leaf);
	} else if (!certificate_has_name(leaf, name)) {
		judge_wrong_name(judge, leaf, name);
	} else if (!settings->ca.text) {
		step_unknown_value(judge, &settings->ca);
	} else if (value_is_newer_than_container(judge, &settings->ca, &manager) &&
	           (settings->ca.source.is_fixed || log_has(judge, WORDS("x509", "certificate")))) {
		step_set(judge, log_has(judge, WORDS("x509", "certificate")) ? APP_FAILED : APP_WARNING,
		         "%s changed after the container started", origin);
		step_cause(judge,
		           "The current CA verifies the agent, but the application may still use the previous CA.");
		next_restart(judge);
	} else {
		step_set(judge, APP_OK, "verifies with the CA in %s", origin);
	}
}

void judge_tls(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct app_settings *settings = &app->settings;
	const struct server *server = route_server(&app->route, judge->state);
	_cleanup_(certificate_release) struct certificate leaf = CERTIFICATE_INIT;
	_cleanup_err_ struct err invalid = ERR_INIT;

	if (judge_missing_file(judge))
		return;
	if (!settings->host) {
		step_set(judge, judge->report->steps[APP_ADDRESS].result, "there is no address");
	} else if (!settings->uses_tls) {
		step_set(judge, APP_NOT_USED, "the application connects without TLS");
	} else if (server && server->agent.wants_certificate && !settings->has_client_certificate &&
	           !settings->uses_grpc) {
		step_set(judge, settings->has_own_trust_store ? APP_NOT_CHECKED : APP_FAILED,
		         "the servers require a client certificate");
		step_cause(judge,
		           "They have verify_incoming for HTTPS, and the pod's spec names no client certificate.");
		next_edit(judge, NULL);
	} else if (settings->skips_verification) {
		step_set(judge, APP_NOT_USED, "the application does not verify the certificate");
	} else if (!app->probe.chain || certificate_read(app->probe.chain, &leaf, &invalid) < 0) {
		step_set(judge, APP_NOT_CHECKED, "no agent presented a certificate");
	} else {
		judge_certificate(judge, &leaf);
	}
}
