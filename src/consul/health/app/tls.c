/* The "tls" step checks whether the agent's certificate can be verified with the application's CA and server name. */
#include "judge.h"

/*
 * Fails the step and returns true if the application's CA file is missing. This can matter even with an http address,
 * because Consul's Go library always loads the CA file.
 */
static bool judge_missing_file(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct app_value *ca = &app->settings.ca;
	const bool is_needed = app->settings.uses_tls;
	const bool is_logged = ca->name && log_has(judge, WORDS(ca->name, "Error loading CA"));
	const cJSON *secret = app_client_secret(app, &app->settings.ca_path);

	if (ca->state == VALUE_MISSING && (is_needed || is_logged)) {
		step_set(judge, APP_FAILED, "the CA file %s does not exist", ca->name);
		step_cause(judge, "The file is mounted from the key %s of %s/%s, but that key does not exist.",
		           ca->source.key, ca->source.kind, ca->source.name);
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

/*
 * Returns a patch that points the CA's volume to another Secret, as a new string. Returns NULL if the volume cannot be
 * patched safely, for example because it may also provide other files.
 */
static char *volume_patch(const struct app *app, const char *secret)
{
	const struct app_object *object = app_objects_find(&app->objects, &app->settings.ca.source);
	const char *path = app->settings.ca_path.text;
	const char *name = path ? json_string_at(kube_mount_of_path(app->settings.container, path), "name") : NULL;
	const cJSON *volume = name ? json_named(json_at(app->workload, "spec.template.spec.volumes"), name) : NULL;
	cJSON *changed, *spec;

	if (!app->reference.kind->can_restart || !object || !json_get(volume, "secret") ||
	    cJSON_GetArraySize(json_get(object->json, "data")) != 1 || pod_agent_container(app->pod))
		return NULL;
	changed = json_object("name", json_string(name), "secret", json_object("secretName", json_string(secret), NULL),
	                      NULL);
	spec = json_object("volumes", json_array(changed), NULL);
	return json_text_take(
	    json_object("spec", json_object("template", json_object("spec", spec, NULL), NULL), NULL));
}

/*
 * Explains that the application needs the root certificates of the mesh CA, and suggests storing them in a new Secret.
 * A new Secret is used because the Secret with the servers' own CA must not be overwritten.
 */
static void explain_mesh_ca(const struct judge *judge)
{
	const struct app *app = judge->app;
	const char *key = app->settings.ca.source.key;
	_cleanup_free_ char *secret = xasprintf("%s-mesh-ca", app->reference.name), *name = shell_quote(secret);
	_cleanup_free_ char *file = xasprintf("--from-file=%s=mesh-ca.pem", key ? key : "ca.crt"),
	                    *option = shell_quote(file);
	_cleanup_free_ char *patch = volume_patch(app, secret), *quoted = patch ? shell_quote(patch) : NULL;
	_cleanup_free_ char *pod = app->has_pod ? shell_quote(app->status.name) : NULL;

	step_cause(judge, "The service mesh CA issued the agent's certificate, which is normal with auto_encrypt or "
	                  "auto_config. The application needs the root certificates of that CA. Update the "
	                  "application's copy whenever the CA is rotated.");
	step_next(judge, judge->servers,
	          "kubectl consul exec --local {set} -- sh -c 'curl -fsSk \"$CONSUL_HTTP_ADDR/v1/connect/ca/roots\"' | "
	          "jq -r '.Roots[].RootCert' > mesh-ca.pem");
	step_next(judge, judge->own, "kubectl create secret generic %s %s {namespace}", name, option);
	if (quoted) {
		step_next(judge, judge->own, "kubectl patch %s -p %s {namespace}", judge->workload, quoted);
	} else {
		step_cause(judge, "Mount the new Secret, and use its file as the application's CA.");
		next_edit(judge, NULL);
	}
	/* A StatefulSet does not replace a pod that is not ready, so the pod must be deleted to get the change. */
	if (pod && app->reference.kind->resource == KUBE_STATEFULSETS && !app->status.ready)
		step_next(judge, judge->own, "kubectl delete pod %s {namespace}", pod);
}

static void judge_without_ca(const struct judge *judge, const struct certificate *leaf)
{
	const bool is_private = strstr(leaf->issuer, "Consul") || strstr(leaf->issuer, "consul");

	if (judge->app->settings.has_own_trust_store && !log_has(judge, WORDS("PKIX"))) {
		step_set(judge, APP_NOT_CHECKED,
		         "the plugin cannot check whether the application's Java trust store contains the CA");
		return;
	}
	step_set(judge,
	         is_private || log_has(judge, WORDS("x509", "certificate", "PKIX")) ? APP_FAILED : APP_NOT_CHECKED,
	         "the pod's spec contains no CA");
	if (judge->step->result != APP_FAILED)
		return;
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
	const struct app_value *ca = &app->settings.ca;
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
		step_set(judge, judge->report->steps[APP_ADDRESS].result, "there is no address");
	} else if (!settings->uses_tls) {
		step_set(judge, APP_NOT_USED, "the application connects without TLS");
	} else if (server && server->agent.wants_certificate && !settings->has_client_certificate &&
	           !settings->uses_grpc) {
		step_set(judge, settings->has_own_trust_store ? APP_NOT_CHECKED : APP_FAILED,
		         "the servers require a client certificate");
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
