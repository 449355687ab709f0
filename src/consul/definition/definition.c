/*
 * This file handles the cluster settings that have a command-line option. It reads their current values from the
 * cluster, and computes the values that they will have after the deploy.
 */
#include "consul/definition/definition.h"

#include "consul/manifest/values.h"
#include "consul/model/user.h"

struct cluster_settings deploy_settings_of(const cJSON *set, const cJSON *config, bool is_annotated)
{
	const cJSON *claim = deploy_live_claim(set);
	const char *goal = json_string_at(set, "metadata.annotations|" MANIFEST_ANNOTATION_TLS);
	const enum manifest_acls acls = manifest_acls_of(config);
	struct cluster_settings present = { 0 };

	if (!set)
		return present;
	present.replicas = json_int_at(set, "spec.replicas", 1);
	present.image = json_string_at(manifest_consul_container(set), "image");
	present.datacenter = json_string_at(config, "datacenter");
	/*
	 * If a change of the TLS mode was interrupted, the annotation MANIFEST_ANNOTATION_TLS holds the target mode,
	 * and that mode is used. If the annotation is missing, any mode other than off counts as enabled.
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
	present.metrics = tristate_of(is_annotated && json_at(config, "telemetry.prometheus_retention_time"));
	present.storage_size = json_string_at(claim, "spec.resources.requests.storage");
	present.storage_class = json_string_at(claim, "spec.storageClassName");
	present.cluster_domain = json_string_at(set, "metadata.annotations|" DEPLOY_ANNOTATION_DOMAIN);
	present.license_secret = manifest_license_secret_of(set);
	return present;
}

struct change_request deploy_change_request(const struct deploy_request *request)
{
	return (struct change_request){ .kind = REQUESTED_DEPLOY,
		                        .is_rollback = request->rollback,
		                        .names_tls = request->given.tls != TRISTATE_UNSET,
		                        .names_policy = request->given.acl_policy != ACL_POLICY_UNSET };
}

enum unfinished_answer deploy_decide_unfinished(const struct deploy_request *request,
                                                const struct deploy_existing *existing)
{
	const struct unfinished_change change = unfinished_deploy_of(existing->set);
	const struct change_request asked = deploy_change_request(request);

	return unfinished_decide(&change, &asked);
}

/*
 * Three kinds of request need running servers: saving a snapshot or an undo copy, --via-versions, and changing the
 * names in the server certificate. For these requests, a stopped cluster must first start with its old settings.
 * Changing the names also needs the old values, because only the old values show which names to remove from the
 * certificate. A cluster that was stopped during a pause also starts unchanged, so that it can pause again.
 */
bool deploy_starts_unchanged(const struct deploy_request *request, const struct deploy_existing *existing)
{
	const cJSON *names = json_get(existing->values, VALUES_NAMES);
	const bool renames = request->values && names && !json_equal(names, json_get(request->values, VALUES_NAMES));

	if (existing->state != DEPLOY_STOPPED)
		return existing->state == DEPLOY_ORPHANED;
	if (request->via_versions || request->undo.file || renames)
		return true;
	if (request->may_change_minor && !request->undo.is_waived && !request->only_renders)
		return true;
	return unfinished_deploy_of(existing->set).wants_pause == TRISTATE_YES &&
	       (request->pause == PAUSE_ASKED || deploy_decide_unfinished(request, existing) != UNFINISHED_CONTINUE);
}

struct cluster_settings deploy_definition(const struct deploy_request *request, const struct deploy_existing *existing)
{
	const struct cluster_settings present =
	    deploy_settings_of(existing->set, existing->config, existing->annotated);
	const struct cluster_settings defaults = settings_defaults();
	const bool has_clients = deploy_has_servers(existing) || deploy_starts_unchanged(request, existing);
	struct cluster_settings definition = request->given;

	/* deploy_check_existing refuses to disable ACLs, except to undo their unfinished rollout. */
	if (definition.acl_policy || (present.acls == TRISTATE_YES && !request->rollback))
		definition.acls = TRISTATE_YES;
	if (!definition.cluster_domain)
		definition.cluster_domain = existing->certified_domain;
	settings_complete(&definition, &present);
	settings_complete(&definition, &defaults);
	if (definition.acls != TRISTATE_YES)
		definition.acl_policy = ACL_POLICY_UNSET;
	else if (!definition.acl_policy)
		definition.acl_policy = has_clients ? ACL_POLICY_ALLOW : ACL_POLICY_DENY;
	if (present.storage_size && manifest_same_quantity(present.storage_size, definition.storage_size))
		definition.storage_size = present.storage_size;
	if (definition.cluster_domain && certificate_same_domain(definition.cluster_domain, CERTIFICATE_DOMAIN))
		definition.cluster_domain = NULL;
	return definition;
}

static struct migrations pending_migrations(const struct deploy_existing *existing)
{
	struct migrations migrations = migrations_of(existing->set);

	/* The nodes that have the remaining volumes might have no room for a larger request. */
	if (!existing->set && existing->data.servers > 0)
		migrations.is_pending[MIGRATION_MEMORY] = true;
	return migrations;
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
		.migrations = pending_migrations(existing),
	};
}

/*
 * Returns whether the pods mount MANIFEST_AGENT_FILE_1_11. That file holds the servers' ACL tokens under the setting
 * names of Consul 1.11 and later.
 */
static bool names_recovery(const cJSON *set)
{
	JSON_FOR_EACH (volume, json_at(set, "spec.template.spec.volumes"))
		JSON_FOR_EACH (source, json_at(volume, "projected.sources"))
			JSON_FOR_EACH (item, json_at(source, "secret.items"))
				if (str_equal(json_string_at(item, "key"), MANIFEST_AGENT_FILE_1_11))
					return true;
	return false;
}

static enum manifest_names names_of(const cJSON *config, bool has_recovery)
{
	if (json_at(config, "ports.grpc_tls"))
		return MANIFEST_NAMES_1_14;
	if (json_get(config, "tls"))
		return MANIFEST_NAMES_1_12;
	return has_recovery ? MANIFEST_NAMES_1_11 : MANIFEST_NAMES_OLDEST;
}

struct manifest_settings deploy_present_settings(struct command_target target, const struct deploy_existing *existing)
{
	const struct deploy_request nothing = deploy_without_changes(target);
	struct manifest_settings settings = deploy_resolve(&nothing, existing);

	settings.tls = settings.tls_wanted = manifest_tls_of(existing->config);
	settings.acls = manifest_acls_of(existing->config);
	settings.names_recovery = names_recovery(existing->set);
	settings.names = names_of(existing->config, settings.names_recovery);
	return settings;
}

cJSON *deploy_render_without_secrets(const struct manifest_settings *settings, const struct deploy_existing *existing)
{
	struct manifest_settings plain = *settings;
	cJSON *objects, *object;

	plain.secrets = (struct manifest_secrets){ 0 };
	objects = manifest_render(&plain);
	cJSON_ArrayForEach (object, objects)
		if (str_equal(json_string_at(object, "kind"), "StatefulSet"))
			manifest_keep_immutable(object, existing->set);
	return objects;
}

cJSON *deploy_render_present(const struct deploy_request *request, const struct deploy_existing *existing)
{
	const struct manifest_settings present = deploy_present_settings(deploy_target(request), existing);

	return deploy_render_without_secrets(&present, existing);
}
