/* This file contains the checks for changes that a deploy refuses to make. */
#include "immutable.h"

#include "certificates.h"
#include "consul/manifest/user_config.h"
#include "consul/model/tls/certificate.h"
#include "consul/model/labels.h"
#include "consul/model/parse.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

static int refuse_foreign(const char *resource, const cJSON *live, struct err *err)
{
	const cJSON *manager = json_get(json_at(live, "metadata.labels"), "app.kubernetes.io/managed-by");
	_cleanup_free_ char *shown = cJSON_IsString(manager) ? str_visible(manager->valuestring, 64) : NULL;

	err_set(err, ERR_REFUSED, "%s exists and was not created by kubectl consul%s%s%s", resource,
	        shown ? " (managed by \"" : "", shown ? shown : "", shown ? "\")" : "");
	if (str_equal(json_string_at(live, "metadata.labels.chart"), "consul-helm"))
		return err_hint(err, "the object comes from HashiCorp's chart: to change these servers, change the "
		                     "release's values; to create a second cluster, choose another name with --name");
	return err_hint(err, "choose another name with --name, or apply your own files with -f");
}

static int refuse_other_cluster(const char *resource, const char *cluster, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(cluster, 64);

	err_set(err, ERR_REFUSED, "%s belongs to another cluster in this namespace, \"%s\"", resource, shown);
	return err_hint(err, "choose another name with --name, or another namespace with -n");
}

/*
 * Refuses to generate a new gossip key. The existing servers keep the original key in their data directory, so new
 * servers with a different key could not join.
 */
static int refuse_new_key(const struct deploy_request *request, struct err *err)
{
	const char *name = request->name;

	err_set(err, ERR_REFUSED,
	        "statefulset.apps/%s exists, but secret/%s-gossip is missing; deploy cannot generate a new gossip key, "
	        "because servers with a different key could not join",
	        name, name);
	return printed_hint(
	    err, deploy_target(request),
	    "the current gossip key is the first key printed by: kubectl exec {namespace} %s-0 -c consul -- cat "
	    "/consul/data/serf/local.keyring; recreate the Secret with that key, stored as %s = {\"encrypt\": \"KEY\"}",
	    name, MANIFEST_GOSSIP_FILE);
}

/*
 * Refuses to generate a new CA after the servers' TLS Secrets were lost, because the running servers would not trust
 * it.
 */
static int refuse_new_authority(const struct deploy_request *request, struct err *err)
{
	const char *name = request->name;

	err_set(err, ERR_REFUSED,
	        "the servers of statefulset.apps/%s use TLS, but neither secret/%s-tls nor secret/%s-ca exists; deploy "
	        "cannot generate a new CA, because the running servers would not trust it",
	        name, name, name);
	return err_hint(err,
	                "before any server restarts, copy ca.crt, tls.crt and tls.key from /consul/tls on a running "
	                "server, and recreate secret/%s-tls from these files",
	                name);
}

/* Tells how to undo the changes of the last run other than the ACLs. */
static void hint_other_changes(const struct deploy_request *request, const struct deploy_existing *existing,
                               struct err *err)
{
	const struct cluster_settings present =
	    deploy_settings_of(existing->set, existing->config, existing->annotated);
	_cleanup_free_ char *words = NULL;
	_cleanup_buf_ struct buf options = BUF_TEXT;

	FOR_EACH_OPTION_SETTING (setting) {
		_cleanup_json_ cJSON *now = setting_value(setting, &present),
		                     *then = setting_value(setting, &request->given);
		_cleanup_free_ char *word = NULL;

		if (!then || json_equal(now, then) || setting == settings_find("acls"))
			continue;
		word = cJSON_IsString(then) ? shell_quote(then->valuestring) : json_text(then);
		buf_addf(&options, " --%s=%s", setting->field.option->name, word);
	}
	if (!user_config_is_same(request->extra, existing->extra) ||
	    !json_equal(json_first(request->values) ? request->values : NULL, existing->values))
		err_hint(err, "to restore the earlier values file or Consul settings, pass them to deploy");
	words = xasprintf("deploy%s", buf_text(&options));
	if (options.len > 0)
		printed_hint_command(err, deploy_target(request), "to undo the other options of the last run", words);
}

static int refuse_without_acls(const struct deploy_request *request, const struct deploy_existing *existing,
                               struct err *err)
{
	const struct unfinished_change unfinished = unfinished_deploy_of(existing->set);

	err_set(err, ERR_REFUSED, "cluster \"%s\" has ACLs enabled, and %s cannot disable them", request->name,
	        request->rollback ? "a rollback" : "deploy");
	if (request->rollback)
		hint_other_changes(request, existing, err);
	if (request->rollback && manifest_acls_of(existing->config) == MANIFEST_ACLS_ALLOW)
		return err->hint ? -1 : unfinished_hint(&unfinished, deploy_target(request), err);
	return printed_hint_command(err, deploy_target(request), "to allow requests without a token",
	                            "deploy --acl-default-policy allow");
}

static int refuse_datacenter(const struct deploy_request *request, const struct deploy_existing *existing,
                             const char *datacenter, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(datacenter, 64);

	if (existing->state == DEPLOY_LIVE) {
		err_set(err, ERR_REFUSED,
		        "statefulset.apps/%s already uses the datacenter name \"%s\", and a Consul datacenter cannot "
		        "be renamed",
		        request->name, shown);
		err_set_cause(err, ERR_CAUSE_OPTION, "datacenter");
		return err_hint(err, "omit --datacenter to keep it");
	}
	err_set(err, ERR_REFUSED,
	        "the data of cluster \"%s\" belongs to datacenter \"%s\"; a Consul datacenter cannot be renamed",
	        request->name, shown);
	err_set_cause(err, ERR_CAUSE_OPTION, "datacenter");
	return printed_hint(err, deploy_target(request),
	                    "omit --datacenter to keep the current datacenter name\nif you do not need the data: "
	                    "kubectl consul uninstall --delete-data --delete-keys --keep-backups {set}");
}

static int refuse_reset(const struct deploy_request *request, struct err *err)
{
	err_set(err, ERR_REFUSED, "cannot reset the ACLs: statefulset.apps/%s has no ACLs that were set up by deploy",
	        request->name);
	return err_hint(err, "omit --reset-acls; to get a new token for ACLs that were set up another way, see: "
	                     "kubectl consul explain acl-denied");
}

/*
 * Refuses the deploy if the servers' configuration is unknown, because a new configuration might disable TLS or change
 * the datacenter.
 */
static int refuse_unknown_config(const struct deploy_request *request, struct err *err)
{
	err_set(err, ERR_REFUSED,
	        "statefulset.apps/%s exists, but its configmap/%s-server does not, and its pod template has no "
	        "configuration: the servers' settings are unknown",
	        request->name, request->name);
	return err_hint(
	    err, "create the ConfigMap again, with the servers' configuration under the key " MANIFEST_SERVER_FILE);
}

static int check_secrets(const struct deploy_request *request, const struct deploy_existing *existing, struct err *err)
{
	if (existing->gossip.known && !existing->gossip.there)
		return refuse_new_key(request, err);
	if (manifest_tls_of(existing->config) != MANIFEST_TLS_OFF && existing->tls.known && !existing->tls.there &&
	    existing->authority.known && !existing->authority.there && !existing->renewer && !existing->mounted.name)
		return refuse_new_authority(request, err);
	return 0;
}

static int hint_to_rotate(const struct deploy_request *request, struct err *err)
{
	return printed_hint_command(err, deploy_target(request), "to change the CA without a restart",
	                            "rotate ca --tls-ca-cert FILE --tls-ca-key FILE");
}

/*
 * Checks that the user's CA signed the server certificate. This check is used if the Secret NAME-ca does not exist or
 * cannot be read.
 */
static int check_signer(const struct deploy_request *request, const struct deploy_existing *existing, struct err *err)
{
	_cleanup_err_ struct err reason = ERR_INIT;

	if (manifest_tls_of(existing->config) == MANIFEST_TLS_OFF || !existing->certificate ||
	    certificate_verify(existing->certificate, request->authority->certificate, CERTIFICATE_ANY_TIME, &reason) ==
	        0)
		return 0;
	err_set(err, ERR_REFUSED, "the certificate in secret/%s-tls is not signed by the specified CA: %s",
	        request->name, reason.message);
	return hint_to_rotate(request, err);
}

static int check_authority(const struct deploy_request *request, const struct deploy_existing *existing,
                           struct err *err)
{
	_cleanup_(certificate_release) struct certificate given = CERTIFICATE_INIT, live = CERTIFICATE_INIT;

	if (!request->authority)
		return 0;
	if (existing->renewer)
		return deploy_check_agents_authority(request, existing, err);
	if (!existing->authority_pair.certificate)
		return check_signer(request, existing, err);
	if (certificate_read(request->authority->certificate, &given, err) < 0 ||
	    certificate_read(existing->authority_pair.certificate, &live, err) < 0)
		return -1;
	if (str_equal(given.fingerprint, live.fingerprint))
		return 0;
	err_set(err, ERR_REFUSED, "secret/%s-ca contains a different CA: %s", request->name, live.subject);
	return hint_to_rotate(request, err);
}

/*
 * Refuses a --cluster-domain that differs from the domain in the existing certificate, because deploy does not change
 * that domain.
 */
static int check_domain(const struct deploy_request *request, const struct deploy_existing *existing, struct err *err)
{
	_cleanup_free_ char *word = NULL, *words = NULL;

	if (!request->given.cluster_domain || !existing->certified_domain || existing->renewer ||
	    certificate_same_domain(request->given.cluster_domain, existing->certified_domain))
		return 0;
	word = shell_quote(request->given.cluster_domain);
	err_set(err, ERR_REFUSED, "the certificate in secret/%s-tls was issued for the cluster domain %s, not for %s",
	        request->name, existing->certified_domain, request->given.cluster_domain);
	err_set_cause(err, ERR_CAUSE_OPTION, "cluster-domain");
	if (existing->state != DEPLOY_LIVE || manifest_tls_of(existing->config) == MANIFEST_TLS_OFF)
		err_hint(err, "first deploy the servers with TLS, and without --cluster-domain");
	words = xasprintf("rotate certs --cluster-domain %s", word);
	return printed_hint_command(err, deploy_target(request),
	                            "to change the cluster domain in the certificate without a restart", words);
}

/* Refuses --tls-ca-cert for a cluster without TLS, because the CA would sign nothing and would not be stored. */
static int check_signs(const struct deploy_request *request, const struct deploy_existing *existing, struct err *err)
{
	if (!request->authority || deploy_definition(request, existing).tls == TRISTATE_YES)
		return 0;
	err_set(err, ERR_REFUSED, "cluster \"%s\" does not use TLS, so --tls-ca-cert would have no effect",
	        request->name);
	err_set_cause(err, ERR_CAUSE_OPTION, "tls");
	return err_hint(err, "add --tls to enable TLS");
}

/* ----------------------------------------------------------------------------------------- licence */

/*
 * Returns whether the servers have a license. The license may also come from `kubectl set env`, or from a file in the
 * user's own image.
 */
static bool has_license(const struct deploy_existing *existing, const struct manifest_settings *settings)
{
	_cleanup_json_ cJSON *path = user_config_at(settings->extra, "license_path");
	const cJSON *env = json_get(manifest_consul_container(existing->set), "env");

	return settings->license_secret || path || json_named(env, "CONSUL_LICENSE") ||
	       json_named(env, "CONSUL_LICENSE_PATH");
}

int deploy_check_license(const struct deploy_existing *existing, const struct manifest_settings *settings,
                         struct err *err)
{
	if (!manifest_needs_license(settings->image) || has_license(existing, settings))
		return 0;
	err_set(err, ERR_REFUSED, "%s is Consul Enterprise, which does not start without a license", settings->image);
	return err_hint(err, "specify the license with --license-file FILE, or with --license-secret NAME for a Secret "
	                     "that contains it under the key \"" MANIFEST_KEY_LICENSE "\"");
}

/* -------------------------------------------------------------------------------------------- all */

/* Returns the name of the cluster that the object belongs to, or NULL if it is unknown. */
static const char *instance_of(const cJSON *object)
{
	return json_string_at(object, "metadata.labels|app.kubernetes.io/instance");
}

/*
 * Refuses objects that belong to another tool or cluster. The ServiceAccount is exempt, because another tool may have
 * created it. deploy_check_existing checks the Secrets.
 */
static int check_owners(const struct apply_list *list, struct err *err)
{
	ARRAY_FOR_EACH (object, list->items, list->count) {
		const char *instance = instance_of(object->live);

		if (!object->live || apply_is_kind(object, "ServiceAccount") || apply_is_kind(object, "Secret"))
			continue;
		if (!manifest_is_ours(object->live))
			return refuse_foreign(object->resource, object->live, err);
		/*
		 * Names can collide. For example, the clusters "x" and "x-client" both have a Service named "x-client".
		 */
		if (instance && !str_equal(instance, instance_of(object->json)))
			return refuse_other_cluster(object->resource, instance, err);
	}
	return 0;
}

/*
 * Refuses a change to the clusterIP of a Service. Kubernetes would reject the Service only after other objects have
 * already been changed.
 */
static int check_address(const struct deploy_request *request, const struct apply_list *list, struct err *err)
{
	ARRAY_FOR_EACH (object, list->items, list->count) {
		const char *wanted = json_string_at(object->json, "spec.clusterIP");
		const char *live = json_string_at(object->live, "spec.clusterIP");

		if (!wanted || !live || !parse_is_ip(wanted) || !parse_is_ip(live) || str_equal(wanted, live))
			continue;
		err_set(err, ERR_REFUSED, "%s has the clusterIP %s, which cannot be changed to %s", object->resource,
		        live, wanted);
		return printed_hint(err, deploy_target(request),
		                    "set the current clusterIP in the values file, or delete the Service and deploy "
		                    "again. Clients of the Service are disconnected until it is recreated. To delete "
		                    "it: kubectl delete service %s-client {namespace}",
		                    request->name);
	}
	return 0;
}

int deploy_check_objects(const struct deploy_request *request, const struct apply_list *objects, struct err *err)
{
	return check_owners(objects, err) < 0 ? -1 : check_address(request, objects, err);
}

/*
 * Returns whether a rollback undoes the unfinished rollout that has begun to enable ACLs. They do not protect anything
 * yet, because their default policy is "allow", and the tokens are created after that rollout.
 */
static bool undoes_first_rollout(const struct deploy_existing *existing)
{
	return existing->earlier.template && manifest_acls_of(existing->config) == MANIFEST_ACLS_ALLOW &&
	       str_equal(json_string_at(existing->set, "spec.updateStrategy.type"), "OnDelete");
}

/* The default of a new cluster does not count, so --reset-acls in the wrong namespace creates no cluster. */
static bool has_or_asks_for_acls(const struct deploy_request *request, const struct deploy_existing *existing)
{
	if (existing->set)
		return manifest_acls_of(existing->config) != MANIFEST_ACLS_OFF;
	return request->given.acls == TRISTATE_YES || request->given.acl_policy != ACL_POLICY_UNSET;
}

int deploy_check_existing(const struct deploy_request *request, const struct deploy_existing *existing, struct err *err)
{
	_cleanup_free_ char *resource = xasprintf("statefulset.apps/%s", request->name);
	const char *datacenter = json_string_at(existing->config, "datacenter");
	const bool has_acls = has_or_asks_for_acls(request, existing);

	if (check_signs(request, existing, err) < 0 || check_authority(request, existing, err) < 0 ||
	    check_domain(request, existing, err) < 0)
		return -1;
	if (request->reset_acls && !has_acls)
		return refuse_reset(request, err);
	if (!existing->set)
		return 0;
	if (!manifest_is_ours(existing->set))
		return refuse_foreign(resource, existing->set, err);
	if (request->given.datacenter && datacenter && !str_equal(request->given.datacenter, datacenter))
		return refuse_datacenter(request, existing, datacenter, err);
	if (!existing->config)
		return refuse_unknown_config(request, err);
	if (request->given.acls == TRISTATE_NO && has_acls && !undoes_first_rollout(existing))
		return refuse_without_acls(request, existing, err);
	if (request->has_blank_file && json_first(existing->values)) {
		err_set(err, ERR_CONFIG,
		        "--values: the file is empty, so applying it would remove all values that were previously set "
		        "for %s",
		        resource);
		return err_hint(err, "to remove all values, write {} in the file");
	}
	return deploy_has_servers(existing) && !request->awaits_keys ? check_secrets(request, existing, err) : 0;
}
