/* This file merges the settings that users have made in an existing cluster with the settings of a new deploy. */
#include "parts.h"

#include "consul/manifest/merge.h"
#include "consul/manifest/network_policy.h"
#include "consul/manifest/user_config.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "util/json.h"

/* ----------------------------------------------------------------------------------------- values */

/*
 * Returns a copy of the values without "config". Consul's settings are compared separately, because they can be written
 * in two formats. The caller owns the result.
 */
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

/*
 * Applies the values file to wanted, and lists the changes. If the file has a "config" key, that key replaces all
 * Consul settings, including those from an earlier --set-config.
 */
static void take_file(const struct deploy_existing *existing, struct deploy_wanted *wanted)
{
	const struct deploy_request *request = &wanted->request;
	struct manifest_settings *settings = &wanted->settings;
	const bool has_config = json_get(request->values, "config");
	_cleanup_json_ cJSON *before =
	    existing->values ? cJSON_Duplicate(existing->values, true) : cJSON_CreateObject();
	_cleanup_strv_ struct strv removed = STRV_INIT, changes = STRV_INIT;

	if (request->keys && has_config && existing->extra)
		json_set(before, "config", cJSON_Duplicate(existing->extra, true));
	values_list_removed(before, request->values, &removed);
	for (size_t i = 0; i < removed.count; i++)
		strv_addf(&wanted->losses, "values: %s", removed.items[i]);
	if (existing->set && json_get(request->values, VALUES_NETWORK_POLICY) &&
	    !json_get(before, VALUES_NETWORK_POLICY))
		strv_add(&wanted->losses, VALUES_NETWORK_POLICY
		         ": only connections that this policy or another NetworkPolicy allows will continue to work");
	network_policies_warn(request->values, &wanted->warnings);
	if (!request->extra)
		settings->extra = wanted->extra = values_config(before, request->values, existing->extra);
	if (!has_config && !request->extra && settings->extra)
		strv_add(&wanted->kept, "config: the settings from an earlier --set-config");
	list_changed(before, request->values, &changes);
	if ((settings->extra || existing->extra) && !user_config_is_same(settings->extra, existing->extra))
		strv_add(&changes, "config: changed");
	for (size_t i = 0; existing->set && i < changes.count; i++)
		strv_add(&wanted->changes, changes.items[i]);
	/* If the values differ only in order or format, the stored annotation is kept unchanged. */
	if (!request->keys || changes.count > 0)
		settings->values = request->values;
}

void deploy_take_values(const struct deploy_existing *existing, struct deploy_wanted *wanted)
{
	const struct deploy_request *request = &wanted->request;
	struct manifest_settings *settings = &wanted->settings;
	const cJSON *before = existing->values;

	/* Equivalent settings in a different format must not restart the servers. */
	if (existing->set && user_config_is_same(request->extra, existing->extra))
		settings->extra = existing->extra;
	if (request->values) {
		take_file(existing, wanted);
	} else if (request->extra && json_get(before, "config")) {
		/* --set-config replaces the Consul settings in the stored values. */
		wanted->values = cJSON_Duplicate(before, true);
		json_set(wanted->values, "config", cJSON_Duplicate(request->extra, true));
		settings->values = wanted->values;
	}
}

/* ------------------------------------------------------------------------------- the existing cluster */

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

/*
 * Returns the settings that a deploy without options would use. Rendering these settings reproduces the objects as
 * deploy last wrote them.
 */
static struct manifest_settings present_settings(const struct deploy_request *request,
                                                 const struct deploy_existing *existing)
{
	const struct deploy_request nothing = { .namespace_name = request->namespace_name, .name = request->name };
	struct manifest_settings settings = deploy_resolve(&nothing, existing);

	settings.tls = settings.tls_wanted = manifest_tls_of(existing->config);
	settings.acls = manifest_acls_of(existing->config);
	settings.probe = manifest_earlier_probe(existing->set);
	settings.names_recovery = names_recovery(existing->set);
	settings.names = names_of(existing->config, settings.names_recovery);
	return settings;
}

/* Renders the objects without their Secrets. The StatefulSet keeps the immutable fields of the existing StatefulSet. */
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

cJSON *deploy_render_present(const struct deploy_request *request, const struct deploy_existing *existing)
{
	const struct manifest_settings present = present_settings(request, existing);

	return render(&present, existing);
}

/* ---------------------------------------------------------------------------------------- merging */

/*
 * Replaces *json with a version that includes the fields that users have set in `live`.
 *
 * `present` lists the objects as a deploy without options would render them, and the matching object becomes
 * merge->before. `plain` lists the wanted objects, rendered without the values file, and the matching object becomes
 * merge->plain.
 */
static void merge_object(struct merge *merge, const cJSON *present, const cJSON *plain, const char *resource,
                         cJSON **json, const cJSON *live)
{
	_cleanup_json_ cJSON *wanted = *json;

	merge->before = find(present, wanted);
	merge->plain = find(plain, wanted);
	*json = merge_user_fields(merge, resource, wanted, live);
}

/* Returns the objects as they would be rendered without any values, or NULL if the request has no values. */
static cJSON *render_plain(const struct deploy_request *request, const struct deploy_existing *existing,
                           struct manifest_settings settings)
{
	settings.values = NULL;
	return request->values ? render(&settings, existing) : NULL;
}

/*
 * Returns whether the servers' pod template would remain unchanged with `settings`. `present` holds the objects as a
 * deploy without options would render them, and is NULL if the template contains no configuration.
 */
static bool stays(const struct deploy_request *request, const struct deploy_existing *existing,
                  const struct manifest_settings *settings, const cJSON *present)
{
	_cleanup_strv_ struct strv ignored = STRV_INIT;
	struct merge merge = { .overwrites = request->overwrites, .losses = &ignored };
	_cleanup_json_ cJSON *set = NULL, *plain = NULL;

	if (settings->tls != manifest_tls_of(existing->config) || settings->acls != manifest_acls_of(existing->config))
		return false;
	set = manifest_statefulset(settings);
	values_add(settings->values, settings->name, set);
	manifest_keep_immutable(set, existing->set);
	if (present) {
		plain = render_plain(request, existing, *settings);
		merge_object(&merge, present, plain, "", &set, existing->set);
	}
	return !merge_replaces_pods(set, existing->set);
}

static void choose_names(const struct deploy_request *request, const struct deploy_existing *existing,
                         const cJSON *present, struct manifest_settings *settings)
{
	const enum manifest_names newest = manifest_names_of_image(settings->image);
	bool has_token_file = settings->secrets.tokens != NULL;

	settings->probe = manifest_earlier_probe(existing->set);
	settings->names_recovery = names_recovery(existing->set);
	settings->names = names_of(existing->config, settings->names_recovery);
	if (existing->set && stays(request, existing, settings, present))
		return;
	if (existing->acl.there)
		has_token_file = existing->has_token_file || existing->gets_token_file;
	else if (!existing->acl.known)
		has_token_file = settings->names_recovery;
	settings->probe = NULL;
	settings->names = newest;
	settings->names_recovery = settings->acls && has_token_file && newest >= MANIFEST_NAMES_1_11;
}

void deploy_render(const struct deploy_request *request, const struct deploy_existing *existing,
                   struct manifest_settings settings, struct deploy_objects *ret, struct strv *losses,
                   struct strv *kept)
{
	struct merge merge = { .overwrites = request->overwrites, .losses = losses, .kept = kept };
	_cleanup_json_ cJSON *present =
	    existing->set && existing->annotated ? deploy_render_present(request, existing) : NULL;
	_cleanup_json_ cJSON *plain = NULL;

	if (!request->rollback)
		choose_names(request, existing, present, &settings);
	deploy_add_objects(&settings, existing, &ret->applied);
	if (!present)
		return;
	plain = render_plain(request, existing, settings);
	ARRAY_FOR_EACH (object, ret->applied.items, ret->applied.count) {
		const cJSON *live =
		    !object->live && apply_is_kind(object, "StatefulSet") ? existing->set : object->live;
		const char *bundle = json_string_at(object->json, "data|" MANIFEST_KEY_AUTHORITY);

		/*
		 * The ConfigMap NAME-ca always gets the CA from the Secret, even if someone has edited the ConfigMap.
		 */
		if (live && bundle)
			ret->takes_over |= !str_equal(bundle, json_string_at(live, "data|" MANIFEST_KEY_AUTHORITY));
		else if (live && !object->create_only)
			merge_object(&merge, present, plain, object->resource, &object->json, live);
	}
	ret->takes_over |= merge.takes_over;
}
