/*
 * What users have set for a cluster, and what another deploy makes of it.
 */
#include "existing.h"

#include "consul/manifest/merge.h"
#include "consul/manifest/network_policy.h"
#include "consul/manifest/user_config.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "util/json.h"

/* ----------------------------------------------------------------------------------------- values */

void deploy_values_release(struct deploy_values *values)
{
	cJSON_Delete(values->values);
	cJSON_Delete(values->extra);
	*values = (struct deploy_values){ 0 };
}

/* Without Consul's settings, which have two ways to be written. New. */
static cJSON *without_config(const cJSON *values)
{
	cJSON *rest = values ? cJSON_Duplicate(values, true) : cJSON_CreateObject();

	json_set(rest, "config", NULL);
	return rest;
}

static void list_changed(const cJSON *before, const cJSON *values, struct strv *changes)
{
	_cleanup_json_ cJSON *then = without_config(before), *now = without_config(values);

	JSON_FOR_EACH (item, now)
		if (!cJSON_Compare(item, json_get(then, item->string), true))
			strv_addf(changes, "%s: %s", item->string, json_get(then, item->string) ? "changed" : "added");
	JSON_FOR_EACH (item, then)
		if (!json_get(now, item->string))
			strv_addf(changes, "%s: removed", item->string);
}

/* A file that defines the cluster, and has settings, has all of them: also those that --set-config has given. */
static void take_file(const struct deploy_request *request, const struct deploy_existing *existing,
                      struct manifest_settings *settings, struct deploy_values *ret, struct deploy_plan *plan)
{
	const bool has_config = json_get(request->values, "config");
	_cleanup_json_ cJSON *before =
	    existing->values ? cJSON_Duplicate(existing->values, true) : cJSON_CreateObject();
	_cleanup_strv_ struct strv removed = STRV_INIT, changes = STRV_INIT;

	if (request->keys && has_config && existing->extra)
		json_set(before, "config", cJSON_Duplicate(existing->extra, true));
	values_list_removed(before, request->values, &removed);
	for (size_t i = 0; i < removed.count; i++)
		strv_addf(&plan->losses, "values: %s", removed.items[i]);
	if (existing->set && json_get(request->values, VALUES_NETWORK_POLICY) &&
	    !json_get(before, VALUES_NETWORK_POLICY))
		strv_add(&plan->losses, VALUES_NETWORK_POLICY
		         ": only the connections that it or another NetworkPolicy allows go on working");
	network_policies_warn(request->values, &plan->warnings);
	if (!request->extra)
		settings->extra = ret->extra = values_config(before, request->values, existing->extra);
	if (!has_config && !request->extra && settings->extra)
		strv_add(&plan->kept, "config: the settings that --set-config has given");
	list_changed(before, request->values, &changes);
	if ((settings->extra || existing->extra) && !user_config_is_same(settings->extra, existing->extra))
		strv_add(&changes, "config: changed");
	for (size_t i = 0; existing->set && i < changes.count; i++)
		strv_add(&plan->changes, changes.items[i]);
	/* The same values in another order or form are no change of their annotation. */
	if (!request->keys || changes.count > 0)
		settings->values = request->values;
}

void deploy_take_values(const struct deploy_request *request, const struct deploy_existing *existing,
                        struct manifest_settings *settings, struct deploy_values *ret, struct deploy_plan *plan)
{
	const cJSON *before = existing->values;

	/* No server restarts for another way to write the same settings. */
	if (existing->set && user_config_is_same(request->extra, existing->extra))
		settings->extra = existing->extra;
	if (request->values) {
		take_file(request, existing, settings, ret, plan);
	} else if (request->extra && json_get(before, "config")) {
		/* --set-config replaces them. */
		ret->values = cJSON_Duplicate(before, true);
		json_set(ret->values, "config", cJSON_Duplicate(request->extra, true));
		settings->values = ret->values;
	}
}

/* ----------------------------------------------------------------------------- the cluster as it is */

/* Whether the pods have the servers' tokens under the name that Consul 1.11 and later know. */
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

/* The settings that a deploy without options would find: what it makes of them is what deploy has made. */
static struct manifest_settings present_settings(const struct deploy_request *request,
                                                 const struct deploy_existing *existing)
{
	const struct deploy_request nothing = { .namespace_name = request->namespace_name, .name = request->name };
	struct manifest_settings settings = deploy_resolve(&nothing, existing);

	settings.tls = settings.tls_wanted = manifest_tls_of(existing->config);
	settings.acls = manifest_acls_of(existing->config);
	settings.license_secret = manifest_license_secret_of(existing->set);
	settings.probe = manifest_earlier_probe(existing->set);
	settings.names_recovery = names_recovery(existing->set);
	settings.names = names_of(existing->config, settings.names_recovery);
	return settings;
}

/* The objects without their Secrets; the StatefulSet has what cannot be changed. */
static cJSON *render(const struct manifest_settings *settings, const struct deploy_existing *existing)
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

static const cJSON *find(const cJSON *objects, const cJSON *wanted)
{
	JSON_FOR_EACH (object, objects)
		if (str_equal(json_string_at(object, "kind"), json_string_at(wanted, "kind")) &&
		    str_equal(json_string_at(object, "metadata.name"), json_string_at(wanted, "metadata.name")))
			return object;
	return NULL;
}

int deploy_plan_removed(struct kube_client *client, const struct deploy_request *request,
                        const struct deploy_existing *existing, int64_t deadline_ms, struct deploy_plan *plan,
                        struct err *err)
{
	static const char *const optional[] = { "NetworkPolicy", "Certificate", NULL };
	const struct manifest_settings present = present_settings(request, existing);
	_cleanup_json_ cJSON *before = existing->values ? render(&present, existing) : NULL;

	JSON_FOR_EACH (object, before)
		if (str_is_one_of(json_string_at(object, "kind"), optional) &&
		    !deploy_plan_object(plan, json_string_at(object, "kind")))
			apply_list_add(&plan->removed, cJSON_Duplicate(object, true));
	if (plan->removed.count == 0)
		return 0;
	if (apply_locate(NULL, MANIFEST_MANAGED_BY, &plan->removed, request->namespace_name, deadline_ms, err) < 0 ||
	    apply_read(client, &plan->removed, deadline_ms, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, plan->removed.items, plan->removed.count)
		if (manifest_is_ours(object->live))
			strv_addf(&plan->changes, "%s: deleted", object->resource);
	return 0;
}

/* ---------------------------------------------------------------------------------------- merging */

/* What the plan's objects are compared with; owned. Empty: pod templates of earlier versions have no configuration. */
struct versions {
	cJSON *before;
	cJSON *plain;
};

static void make_versions(const struct deploy_request *request, const struct deploy_existing *existing,
                          const struct manifest_settings *settings, struct versions *ret)
{
	struct manifest_settings present = present_settings(request, existing), plain = *settings;

	plain.values = NULL;
	ret->before = render(&present, existing);
	ret->plain = request->values ? render(&plain, existing) : NULL;
}

static void release_versions(struct versions *versions)
{
	cJSON_Delete(versions->before);
	cJSON_Delete(versions->plain);
}

/* wanted is replaced. */
static void merge(const struct versions *versions, const struct deploy_request *request, const char *resource,
                  cJSON **wanted, const cJSON *live, struct deploy_plan *plan)
{
	struct merge merge = {
		.before = find(versions->before, *wanted),
		.plain = find(versions->plain, *wanted),
		.overwrites = request->overwrites,
		.losses = &plan->losses,
		.kept = &plan->kept,
	};
	cJSON *merged = merge_user_fields(&merge, resource, *wanted, live);

	cJSON_Delete(*wanted);
	*wanted = merged;
	plan->takes_over |= merge.takes_over;
}

void deploy_merge(const struct deploy_request *request, const struct deploy_existing *existing,
                  const struct manifest_settings *settings, struct deploy_plan *plan)
{
	_cleanup_(release_versions) struct versions versions = { 0 };

	if (!existing->set || !existing->annotated)
		return;
	make_versions(request, existing, settings, &versions);
	ARRAY_FOR_EACH (object, plan->objects.items, plan->objects.count) {
		const cJSON *live = !object->live && object == deploy_plan_set(plan) ? existing->set : object->live;
		const char *bundle = json_string_at(object->json, "data|" MANIFEST_KEY_AUTHORITY);

		/* The ConfigMap NAME-ca follows the Secret, also after an edit. */
		if (live && bundle)
			plan->takes_over |= !str_equal(bundle, json_string_at(live, "data|" MANIFEST_KEY_AUTHORITY));
		else if (live && !object->create_only)
			merge(&versions, request, object->resource, &object->json, live, plan);
	}
}

/* Whether the servers' template would stay as it is. */
static bool stays(const struct deploy_request *request, const struct deploy_existing *existing,
                  const struct manifest_settings *settings)
{
	_cleanup_(deploy_plan_release) struct deploy_plan ignored = DEPLOY_PLAN_INIT;
	_cleanup_(release_versions) struct versions versions = { 0 };
	_cleanup_json_ cJSON *set = manifest_statefulset(settings);

	values_add(settings->values, settings->name, set);
	manifest_keep_immutable(set, existing->set);
	if (existing->annotated) {
		make_versions(request, existing, settings, &versions);
		merge(&versions, request, "", &set, existing->set, &ignored);
	}
	return !merge_replaces_pods(set, existing->set);
}

void deploy_set_names(const struct deploy_request *request, const struct deploy_existing *existing,
                      struct manifest_settings *settings)
{
	enum manifest_names newest = manifest_names_of_image(settings->image);
	bool has_recovery = existing->acl.there ? existing->acl_names_recovery : settings->secrets.tokens != NULL;

	if (existing->set) {
		struct manifest_settings present = present_settings(request, existing);

		settings->probe = present.probe;
		settings->names = present.names;
		settings->names_recovery = present.names_recovery;
		if (stays(request, existing, settings))
			return;
	}
	settings->probe = NULL;
	settings->names = newest;
	settings->names_recovery = settings->acls && has_recovery && newest >= MANIFEST_NAMES_1_11;
}
