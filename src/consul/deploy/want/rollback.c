/* This file implements the rollback to the previous pod template. */
#include "rollback.h"

#include "changeover.h"
#include "consul/manifest/diff.h"
#include "consul/manifest/user_config.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "immutable.h"
#include "kube/objects/revisions.h"
#include "kube/rest/patch.h"
#include "render.h"
#include "util/json.h"
#include "util/mem.h"

/*
 * Checks that servers with the current template and servers with the earlier template can communicate during the
 * rollout.
 */
static int check_modes(const struct deploy_request *request, const struct deploy_existing *existing,
                       const struct manifest_settings *settings, struct err *err)
{
	enum manifest_tls live = manifest_tls_of(existing->config);
	_cleanup_free_ char *then = values_tls_secret(settings->values, settings->name);
	_cleanup_free_ char *now = values_tls_secret(existing->values, settings->name);

	if (manifest_next_tls(live, settings->tls) != settings->tls) {
		err_set(err, ERR_REFUSED,
		        "the TLS mode is \"%s\" in the earlier pod template, but \"%s\" on the servers, so the "
		        "rolled-back servers would be unable to communicate with the others during the rollback",
		        manifest_tls_name(settings->tls), manifest_tls_name(live));
		return printed_hint(
		    err, deploy_target(request),
		    "first change the TLS setting with deploy, which does so in stages: kubectl consul deploy %s {set}",
		    settings->tls == MANIFEST_TLS_OFF ? "--no-tls" : "--tls");
	}
	if (!str_equal(then, now)) {
		err_set(err, ERR_REFUSED,
		        "the earlier pod template uses the certificate in secret/%s, but the current template uses "
		        "secret/%s",
		        then, now);
		return err_hint(err, "instead of rolling back, run deploy with the earlier values; deploy checks "
		                     "whether servers with the two certificates trust each other");
	}
	if (settings->tls != MANIFEST_TLS_OFF && existing->tls.known && !existing->tls.there)
		return err_set(err, ERR_REFUSED, "the earlier pod template needs secret/%s, which does not exist",
		               then);
	return 0;
}

/* ACLs are never disabled, except to undo an unfinished rollout (OnDelete) that has begun to enable them. */
static int check_acls(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
{
	const enum manifest_acls live = manifest_acls_of(existing->config), earlier = wanted->settings.acls;
	const bool is_unfinished = str_equal(json_string_at(existing->set, "spec.updateStrategy.type"), "OnDelete");

	if (live != MANIFEST_ACLS_OFF && earlier == MANIFEST_ACLS_OFF && !is_unfinished)
		return deploy_refuse_without_acls(&wanted->request, err);
	if (live != MANIFEST_ACLS_OFF && earlier == MANIFEST_ACLS_OFF)
		strv_add(&wanted->warnings, "this rollback disables ACLs, because the earlier pod template has none");
	else if (live == MANIFEST_ACLS_DENY && earlier != live)
		strv_add(&wanted->warnings, "after this rollback, the servers accept requests without a token again");
	return 0;
}

int deploy_want_rollback(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
{
	struct manifest_settings *settings = &wanted->settings;
	_cleanup_json_ cJSON *values_then = NULL;
	/*
	 * deploy_render lists the settings that it overwrites in `losses`. This list is discarded, because the user has
	 * asked to restore the earlier template exactly as it was.
	 */
	_cleanup_strv_ struct strv losses = STRV_INIT;
	struct apply_object *set;

	if (manifest_configuration(existing->earlier.template, &wanted->config, &wanted->extra, err) < 0 ||
	    values_stored(existing->earlier.annotations, &values_then, err) < 0)
		return -1;
	settings->values = wanted->values = values_going_back(values_then, existing->values);
	settings->extra = wanted->extra;
	settings->server_config = wanted->config;
	/*
	 * Templates from earlier releases of the plugin have no configuration in their annotations. Their servers read
	 * the configuration from the ConfigMap.
	 */
	if (!wanted->config)
		settings->server_config = settings->shared_config = existing->config;
	settings->tls = settings->tls_wanted = manifest_tls_of(settings->server_config);
	settings->acls = manifest_acls_of(settings->server_config);
	settings->mesh = manifest_mesh_of(settings->server_config);
	settings->going_back_to = existing->earlier.name;
	if (check_modes(&wanted->request, existing, settings, err) < 0 || check_acls(existing, wanted, err) < 0 ||
	    user_config_check_backend(existing->extra, settings->extra, err) < 0)
		return -1;
	deploy_want_addresses(existing, wanted);
	wanted->tls_secret = values_tls_secret(settings->values, settings->name);
	deploy_render(&wanted->request, existing, *settings, &wanted->objects, &losses, &wanted->kept);
	set = apply_list_find(&wanted->objects.applied, "StatefulSet", NULL);
	json_set(json_member(set->json, "spec"), "template", cJSON_Duplicate(existing->earlier.template, true));
	return deploy_check_objects(&wanted->request, &wanted->objects.applied, err);
}

/*
 * Builds the patch that replaces the pod template. The patch must fail with a conflict if the spec has changed, but not
 * if the controller has only updated the status. It therefore uses the live resourceVersion if the generation is
 * unchanged, and the earlier resourceVersion otherwise.
 */
static int replace_template(void *context, const cJSON *live, cJSON **ret_body, struct err *err)
{
	const struct apply_object *set = context;
	bool is_same =
	    json_int_at(live, "metadata.generation", 0) == json_int_at(set->result, "metadata.generation", 0);
	const char *version = json_string_at(is_same ? live : set->result, "metadata.resourceVersion");
	cJSON *template = cJSON_Duplicate(json_at(set->json, "spec.template"), true);

	(void)err;
	json_set(template, "$patch", json_string("replace"));
	*ret_body = json_object("metadata", json_object("resourceVersion", json_string(version), NULL), "spec",
	                        json_object("template", template, NULL), NULL);
	return 0;
}

/*
 * Completes a rollback by replacing the whole pod template, as `kubectl rollout undo` does. Call it after applying the
 * earlier template.
 *
 * The apply alone is not enough, because it removes only the fields that deploy had set. Fields that were added by
 * other tools (kubectl rollout restart, kubectl set env) would remain, so the template would match neither the current
 * revision nor the earlier one. The patch only removes these extra fields, because the apply has already set all other
 * fields.
 */
int deploy_restore_template(struct kube_client *client, struct apply_object *set, int64_t deadline_ms, struct err *err)
{
	const struct kube_patch patch = { .path = set->path,
		                          .type = KUBE_PATCH_STRATEGIC,
		                          .manager = MANIFEST_MANAGED_BY,
		                          .deadline_ms = deadline_ms };
	_cleanup_json_ cJSON *live = cJSON_Duplicate(set->result, true);

	if (difference_restarts(set->result, set->json) &&
	    kube_update(client, &patch, replace_template, set, &live, err) < 0)
		return err_wrap(err, "cannot restore the earlier pod template of %s", set->resource);
	cJSON_Delete(set->result);
	set->result = TAKE(live);
	return 0;
}
