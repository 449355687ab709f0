/* The "tls" step checks whether the agent's certificate can be verified with the application's CA and server name. */
#include "consul/model/inventory/ca_holders.h"
#include "consul/model/owners/injector.h"
#include "judge.h"

/*
 * Sets the step's result and returns true if the application's CA file is, or may be, missing. This can matter even
 * with an http address, because Consul's Go library always loads the CA file.
 */
static bool judge_missing_file(const struct judge *judge)
{
	const struct app_settings *settings = &judge->app->settings;
	const char *path = settings->ca_path.text;

	if (path && fact_is_no(settings->ca.is_set)) {
		step_set(judge, settings->uses_tls ? APP_FAILED : APP_WARNING, "the CA file %s does not exist", path);
		step_cause(judge, "The volume at that path has no such file.");
	} else if (path && app_client_secret(judge->app, &settings->ca_path) &&
	           !kube_mount_of_path(settings->container, path)) {
		step_set(judge, APP_WARNING, "no volume provides the CA file %s", path);
		step_cause(judge, "Mount the key ca.crt of secret/%s at that path.", settings->ca_path.source.name);
	} else {
		return false;
	}
	next_edit(judge, NULL);
	return true;
}

/*
 * Returns whether the service mesh CA issued the agent's certificate. That CA issues the certificates of client agents
 * that use auto_encrypt or auto_config.
 */
static bool is_from_mesh_ca(const struct judge *judge)
{
	JSON_FOR_EACH (root, json_get(judge->app->mesh_roots.json, "Roots")) {
		const char *pem = json_string_at(root, "RootCert");
		_cleanup_buf_ struct buf chain = BUF_TEXT;
		_cleanup_err_ struct err invalid = ERR_INIT;

		buf_adds(&chain, judge->app->probe.chain);
		JSON_FOR_EACH (intermediate, json_get(root, "IntermediateCerts"))
			if (cJSON_IsString(intermediate))
				buf_addf(&chain, "\n%s", intermediate->valuestring);
		if (pem && certificate_verify(buf_text(&chain), pem, judge->state->taken_at, &invalid) == 0)
			return true;
	}
	return false;
}

/* A new Secret is used, because the Secret with the servers' own CA must not be overwritten. */
static void explain_mesh_ca(const struct judge *judge)
{
	step_cause(judge, "The service mesh CA issued the agent's certificate, which is normal with auto_encrypt or "
	                  "auto_config. Give the application the root certificates of that CA in a new Secret, and "
	                  "update them whenever the CA is rotated.");
	step_next(judge, judge->servers,
	          "kubectl consul exec --local {set} -- sh -c 'curl -fsSk \"$CONSUL_HTTP_ADDR/v1/connect/ca/roots\"' | "
	          "jq -r '.Roots[].RootCert' > mesh-ca.pem");
}

static void judge_without_ca(const struct judge *judge, const struct certificate *leaf)
{
	step_set(judge, APP_WARNING, "the pod's spec contains no CA");
	if (is_from_mesh_ca(judge)) {
		explain_mesh_ca(judge);
		return;
	}
	step_cause(judge,
	           "The agent's certificate is issued by %s. It can be verified only if the application's image "
	           "contains that CA.",
	           leaf->issuer);
	next_client_app(judge, &judge->app->settings.ca);
}

static void judge_wrong_ca(const struct judge *judge, const struct certificate *leaf, const struct err *reason)
{
	const struct app *app = judge->app;
	const struct kube_value *ca = &app->settings.ca;
	_cleanup_free_ char *origin = value_origin(ca);

	if (leaf->not_after < judge->state->taken_at) {
		step_set(judge, APP_FAILED, "the agent's certificate has expired");
		step_next(judge, judge->servers, "kubectl consul health {set}");
		return;
	}
	step_set(judge, APP_FAILED, "the CA in %s does not verify the agent's certificate", origin);
	if (is_from_mesh_ca(judge) && !app_is_in_mesh(app)) {
		explain_mesh_ca(judge);
		return;
	}
	step_cause(judge, "The agent's certificate is issued by %s, and the error is \"%s\".", leaf->issuer,
	           reason->message);
	if (!ca->source.kind && (app_is_in_mesh(app) || json_at(app->pod, "metadata.labels|" INJECTOR_GATEWAY_LABEL))) {
		step_cause(
		    judge,
		    "The injector copied that CA into the pod. The following command prints the steps that update it.");
		step_next(judge, judge->servers, "kubectl consul health --deep {set}");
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

static bool may_have_previous_ca(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct inventory *inventory = &judge->state->inventory;
	const char *uid = json_string_at(app->pod, "metadata.uid");

	if (value_is_newer_than_container(judge, &app->settings.ca) && logged_error(judge, APP_LINE_TLS).line)
		return true;
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (uid && str_equal(pod->uid, uid))
				return ca_holder_may_reject(judge->state, workload, app->probe.chain);
	return false;
}

static void judge_certificate(const struct judge *judge, const struct certificate *leaf)
{
	const struct app *app = judge->app;
	const struct app_settings *settings = &app->settings;
	const char *name = settings->server_name.text ? settings->server_name.text : settings->host;
	_cleanup_free_ char *origin = value_origin(&settings->ca);
	_cleanup_err_ struct err reason = ERR_INIT;

	if (settings->ca.text &&
	    certificate_verify(app->probe.chain, settings->ca.text, judge->state->taken_at, &reason) < 0) {
		judge_wrong_ca(judge, leaf, &reason);
	} else if (!settings->server_name.text && !fact_is_no(settings->server_name.is_set)) {
		step_unknown_value(judge, &settings->server_name);
	} else if (!certificate_has_name(leaf, name) && (settings->ca.name || settings->server_name.text)) {
		judge_wrong_name(judge, leaf, name);
	} else if (fact_is_no(settings->ca.is_set)) {
		judge_without_ca(judge, leaf);
	} else if (!settings->ca.text) {
		step_unknown_value(judge, &settings->ca);
	} else if (may_have_previous_ca(judge)) {
		step_set(judge, APP_WARNING, "%s changed after the container started", origin);
		step_cause(judge, "The current CA verifies the agent's certificate, but the application may still use "
		                  "the previous CA.");
		next_restart(judge);
	} else {
		step_set(judge, APP_OK, "the agent's certificate is verified by the CA in %s", origin);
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
		step_set(judge, result_without_address(judge), "there is no address");
	} else if (!settings->uses_tls) {
		step_set(judge, APP_NOT_USED, "the application connects without TLS");
	} else if (server && server->agent.wants_certificate && !settings->has_client_certificate &&
	           !settings->uses_grpc) {
		step_set(judge, APP_WARNING, "the servers require a client certificate");
		step_cause(
		    judge,
		    "The servers enable verify_incoming for HTTPS, and the pod's spec contains no client certificate.");
		next_edit(judge, NULL);
	} else if (settings->skips_verification) {
		step_set(judge, APP_NOT_USED, "the application does not verify the certificate");
	} else if (!app->probe.chain || certificate_read(app->probe.chain, &leaf, &invalid) < 0) {
		step_set(judge, APP_NOT_CHECKED, "no agent presented a certificate");
	} else {
		judge_certificate(judge, &leaf);
	}
}
