#include "changes.h"

#include "tasks/deploy/read/last_run.h"
#include "consul/manifest/network_policy.h"
#include "consul/manifest/user_config.h"
#include "consul/manifest/values.h"
#include "util/json.h"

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
		if (!json_equal(item, json_get(then, item->string)))
			strv_addf(changes, "%s: %s", item->string, json_get(then, item->string) ? "changed" : "added");
	JSON_FOR_EACH (item, then)
		if (!json_get(now, item->string))
			strv_addf(changes, "%s: removed", item->string);
}

/* Sets "config" in the values, in the format of the stored values if it has the same meaning. */
static void keep_stored_config(const cJSON *stored, const cJSON *config, cJSON *values)
{
	const cJSON *earlier = json_get(stored, "config");

	if (config)
		json_set(values, "config",
		         cJSON_Duplicate(earlier && user_config_is_same(earlier, config) ? earlier : config, true));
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
	_cleanup_json_ cJSON *after = cJSON_Duplicate(request->values, true);
	_cleanup_strv_ struct strv removed = STRV_INIT, changes = STRV_INIT;

	if (request->rollback)
		json_set(after, "config", cJSON_Duplicate(request->extra, true));
	if ((request->rollback || (request->keys && has_config)) && existing->extra)
		json_set(before, "config", cJSON_Duplicate(existing->extra, true));
	/* The values that a failed rollout has added have not been in use. A NetworkPolicy takes effect at once. */
	if (!request->rollback || !last_run_has_failed(existing->set) ||
	    (json_get(before, VALUES_NETWORK_POLICY) && !json_get(request->values, VALUES_NETWORK_POLICY)))
		values_list_removed(before, after, &removed);
	for (size_t i = 0; i < removed.count; i++)
		strv_addf(&wanted->losses, "values: %s", removed.items[i]);
	wanted->adds_network_policy = existing->set && json_get(request->values, VALUES_NETWORK_POLICY) &&
	                              !json_get(before, VALUES_NETWORK_POLICY);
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
	if (request->keys && changes.count == 0)
		return;
	settings->values = wanted->values = cJSON_Duplicate(request->values, true);
	keep_stored_config(existing->values, json_get(request->values, "config"), wanted->values);
}

void deploy_take_values(const struct deploy_existing *existing, struct deploy_wanted *wanted)
{
	const struct deploy_request *request = &wanted->request;
	struct manifest_settings *settings = &wanted->settings;
	const cJSON *before = existing->values;

	/* Equivalent settings in a different format must not restart the servers. */
	if (request->extra && user_config_is_same(request->extra, existing->extra))
		settings->extra = existing->extra;
	if (request->values) {
		take_file(existing, wanted);
	} else if (request->extra && json_get(before, "config")) {
		/* --set-config replaces the Consul settings in the stored values. */
		wanted->values = cJSON_Duplicate(before, true);
		keep_stored_config(before, request->extra, wanted->values);
		settings->values = wanted->values;
	}
}

#define NO_VALUE "(none)"

static char *text_of(const struct setting *setting, const struct cluster_settings *settings)
{
	_cleanup_json_ cJSON *value = setting_value(setting, settings);

	if (cJSON_IsString(value))
		return str_visible(value->valuestring, 0);
	return value ? json_text(value) : xstrdup(NO_VALUE);
}

void deploy_define(const struct deploy_existing *existing, struct deploy_wanted *wanted)
{
	const struct deploy_request *request = &wanted->request;
	const struct cluster_settings present = deploy_definition(&(struct deploy_request){ 0 }, existing);
	struct cluster_settings of_new = deploy_definition(request, &(struct deploy_existing){ 0 });
	const struct cluster_settings *definition = &wanted->definition;
	const bool lists_unsaid = request->values && !request->rollback;

	wanted->definition = deploy_definition(request, existing);
	if (!existing->set)
		return;
	if (present.acls == TRISTATE_YES && definition->acls != TRISTATE_YES)
		strv_add(&wanted->weakenings, "acls: their unfinished rollout is undone, so ACLs are disabled");
	if (present.tls == TRISTATE_NO && definition->tls == TRISTATE_NO &&
	    manifest_tls_of(existing->config) != MANIFEST_TLS_OFF)
		strv_addf(&wanted->weakenings, "tls: %s", settings_find("tls")->weakening);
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
		if (lists_unsaid && !str_equal(after, NO_VALUE) && !str_equal(after, usual) && str_equal(before, after))
			strv_addf(&wanted->unsaid, "%s: %s", key, after);
		if (str_equal(before, after))
			continue;
		strv_addf(&wanted->changes, "%s: %s -> %s", key, before, after);
		if (str_equal(before, setting->strong_text))
			strv_addf(&wanted->weakenings, "%s: %s", key, setting->weakening);
		/*
		 * A change that weakens a setting needs confirmation only if it comes from the values file or a
		 * rollback. A command-line option is deliberate, but a line in a file is easily overlooked.
		 */
		if ((request->rollback || json_get(request->keys, key)) && str_equal(before, setting->strong_text))
			strv_addf(&wanted->losses, "%s: %s -> %s: %s", key, before, after, setting->weakening);
	}
}
