/*
 * This file handles the cluster settings that have a command-line option. It reads their current values from the
 * cluster, and computes the values that they will have after the deploy.
 */
#include "consul/manifest/values.h"
#include "consul/model/user.h"
#include "parts.h"

static struct cluster_settings read_present(const struct deploy_existing *existing)
{
	const cJSON *set = existing->set, *config = existing->config, *claim = deploy_live_claim(set);
	const char *goal = json_string_at(set, "metadata.annotations|" MANIFEST_ANNOTATION_TLS);
	const enum manifest_acls acls = manifest_acls_of(config);
	struct cluster_settings present = { .cluster_domain = existing->certified_domain };

	if (!set)
		return present;
	present.replicas = json_int_at(set, "spec.replicas", 1);
	present.image = json_string_at(manifest_consul_container(set), "image");
	present.datacenter = json_string_at(config, "datacenter");
	/*
	 * If a change of the TLS mode was interrupted, the annotation MANIFEST_ANNOTATION_TLS holds the target mode,
	 * and that mode is used. If the annotation is missing, for example after a rollback, any mode other than off
	 * counts as enabled.
	 */
	present.tls = tristate_of(manifest_tls_named(goal, manifest_tls_of(config)) != MANIFEST_TLS_OFF);
	present.acls = tristate_of(acls != MANIFEST_ACLS_OFF);
	if (acls != MANIFEST_ACLS_OFF)
		present.acl_policy = acls == MANIFEST_ACLS_DENY ? ACL_POLICY_DENY : ACL_POLICY_ALLOW;
	present.mesh = tristate_of(manifest_mesh_of(config));
	/*
	 * Earlier releases stored the configuration in a ConfigMap instead of the pod template's annotations. A
	 * telemetry setting in that ConfigMap was added by the user, so it does not mean that the cluster was deployed
	 * with --metrics.
	 */
	present.metrics = tristate_of(existing->annotated && json_at(config, "telemetry.prometheus_retention_time"));
	present.storage_size = json_string_at(claim, "spec.resources.requests.storage");
	present.storage_class = json_string_at(claim, "spec.storageClassName");
	if (!present.cluster_domain)
		present.cluster_domain = json_string_at(set, "metadata.annotations|" DEPLOY_ANNOTATION_DOMAIN);
	present.license_secret = manifest_license_secret_of(set);
	return present;
}

/*
 * Three kinds of request need running servers: saving a snapshot, --via-versions, and changing the names in the server
 * certificate. For these requests, a stopped cluster must first start with its old settings. Changing the names also
 * needs the old values, because only the old values show which names to remove from the certificate.
 */
bool deploy_starts_unchanged(const struct deploy_request *request, const struct deploy_existing *existing)
{
	const cJSON *names = json_get(existing->values, VALUES_NAMES);
	const bool renames =
	    request->values && names && !cJSON_Compare(names, json_get(request->values, VALUES_NAMES), true);

	if (existing->state != DEPLOY_STOPPED)
		return existing->state == DEPLOY_ORPHANED;
	return request->via_versions || request->saves_snapshot || renames;
}

struct cluster_settings deploy_definition(const struct deploy_request *request, const struct deploy_existing *existing)
{
	const struct cluster_settings present = read_present(existing), defaults = settings_defaults();
	const bool has_clients = deploy_has_servers(existing) || deploy_starts_unchanged(request, existing);
	struct cluster_settings definition = request->given;

	/* ACLs are never disabled: deploy_check_existing refuses that. */
	if (definition.acl_policy || present.acls == TRISTATE_YES)
		definition.acls = TRISTATE_YES;
	settings_complete(&definition, &present);
	settings_complete(&definition, &defaults);
	if (definition.acls == TRISTATE_YES && !definition.acl_policy)
		definition.acl_policy = has_clients ? ACL_POLICY_ALLOW : ACL_POLICY_DENY;
	if (present.storage_size && manifest_same_quantity(present.storage_size, definition.storage_size))
		definition.storage_size = present.storage_size;
	if (definition.cluster_domain && certificate_same_domain(definition.cluster_domain, CERTIFICATE_DOMAIN))
		definition.cluster_domain = NULL;
	return definition;
}

struct manifest_settings deploy_resolve(const struct deploy_request *request, const struct deploy_existing *existing)
{
	static const enum manifest_acls modes[] = { [ACL_POLICY_UNSET] = MANIFEST_ACLS_OFF,
		                                    [ACL_POLICY_ALLOW] = MANIFEST_ACLS_ALLOW,
		                                    [ACL_POLICY_DENY] = MANIFEST_ACLS_DENY };
	const struct cluster_settings definition = deploy_definition(request, existing);
	const cJSON *pod = json_at(existing->set, "spec.template.spec");
	const int64_t replicas = existing->set ? json_int_at(existing->set, "spec.replicas", 1) : definition.replicas;
	const enum manifest_tls tls = definition.tls == TRISTATE_YES ? MANIFEST_TLS_ON : MANIFEST_TLS_OFF;

	return (struct manifest_settings){
		.namespace_name = request->namespace_name,
		.name = request->name,
		.image = definition.image,
		.datacenter = definition.datacenter,
		.storage_size = definition.storage_size,
		.storage_class = definition.storage_class,
		.license_secret = definition.license_secret,
		.tls = tls,
		.tls_wanted = tls,
		.acls = modes[definition.acl_policy],
		.mesh = definition.mesh == TRISTATE_YES,
		.metrics = definition.metrics == TRISTATE_YES,
		.extra = request->extra ? request->extra : existing->extra,
		.values = existing->values,
		.former_ports = existing->former_ports,
		.bundle = existing->unpublished ? NULL : existing->bundle,
		.shared_config = existing->set && !existing->annotated ? existing->shared : NULL,
		.replicas = replicas,
		/*
		 * If there are no servers, the ConfigMap is left over from an earlier cluster, and its bootstrap_expect
		 * is ignored.
		 */
		.bootstrap_expect = deploy_has_servers(existing)
		                        ? json_int_at(existing->shared, "bootstrap_expect", replicas)
		                        : replicas,
		/*
		 * In a namespace where OpenShift assigns user IDs, the pods use those IDs. Servers that already run as
		 * CONSUL_USER keep that user.
		 */
		.platform_ids =
		    existing->assigns_ids && json_int_at(pod, "securityContext.runAsUser", 0) != CONSUL_USER,
		.reloads = existing->annotated && json_bool_at(existing->config, "auto_reload_config", false),
		.cluster_domain = existing->cluster_domain,
		.spreads = !existing->set || json_get(pod, "topologySpreadConstraints"),
	};
}

static char *text_of(const struct setting *setting, const struct cluster_settings *settings)
{
	_cleanup_json_ cJSON *value = setting_value(setting, settings);

	if (cJSON_IsString(value))
		return str_visible(value->valuestring, 0);
	return value ? json_text(value) : xstrdup("(none)");
}

void deploy_define(const struct deploy_existing *existing, struct deploy_wanted *wanted)
{
	const struct deploy_request *request = &wanted->request;
	const struct cluster_settings present = deploy_definition(&(struct deploy_request){ 0 }, existing);
	struct cluster_settings of_new = deploy_definition(request, &(struct deploy_existing){ 0 });
	const struct cluster_settings *definition = &wanted->definition;

	wanted->definition = deploy_definition(request, existing);
	if (!existing->set)
		return;
	wanted->affects_jobs = !str_equal(present.image, definition->image) || present.tls != definition->tls ||
	                       present.acls != definition->acls;
	if (manifest_same_quantity(of_new.storage_size, definition->storage_size))
		of_new.storage_size = definition->storage_size;
	FOR_EACH_OPTION_SETTING (setting) {
		_cleanup_free_ char *before = text_of(setting, &present), *after = text_of(setting, definition);
		_cleanup_free_ char *usual = text_of(setting, &of_new);
		const char *key = setting->field.name;

		/*
		 * If the values file omits a key, the cluster keeps its current value. This is reported, because a user
		 * who removes a key from the file may expect the default to return.
		 */
		if (request->values && !str_equal(after, usual) && str_equal(before, after))
			strv_addf(&wanted->unsaid, "%s: %s", key, after);
		if (str_equal(before, after))
			continue;
		strv_addf(&wanted->changes, "%s: %s -> %s", key, before, after);
		/*
		 * A change that weakens a setting needs confirmation only if it comes from the values file. A
		 * command-line option is deliberate, but a line in a file is easily overlooked.
		 */
		if (json_get(request->keys, key) && str_equal(before, setting->strong_text))
			strv_addf(&wanted->losses, "%s: %s -> %s: %s", key, before, after, setting->weakening);
	}
}
