/* Going back to the template before the newest one. */

#include "consul/manifest/diff.h"
#include "consul/manifest/user_config.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "existing.h"
#include "kube/objects/revisions.h"
#include "kube/rest/patch.h"
#include "util/json.h"
#include "util/mem.h"

/* Servers of both templates have to understand each other while they are replaced. */
static int check_modes(const struct deploy_request *request, const struct deploy_existing *existing,
                       const struct manifest_settings *settings, struct err *err)
{
	enum manifest_tls live = manifest_tls_of(existing->config);
	_cleanup_free_ char *then = values_tls_secret(settings->values, settings->name);
	_cleanup_free_ char *now = values_tls_secret(existing->values, settings->name);

	if (manifest_next_tls(live, settings->tls) != settings->tls) {
		err_set(err, ERR_REFUSED,
		        "the earlier pod template has TLS %s, and the servers have it %s: they could not talk to each "
		        "other",
		        manifest_tls_name(settings->tls), manifest_tls_name(live));
		return printed_hint(err, deploy_target(request),
		                    "change TLS step by step first: kubectl consul deploy %s {set}",
		                    settings->tls == MANIFEST_TLS_OFF ? "--no-tls" : "--tls");
	}
	if (!str_equal(then, now)) {
		err_set(err, ERR_REFUSED,
		        "the earlier pod template has its certificate from secret/%s, not from secret/%s", then, now);
		return err_hint(err,
		                "deploy the earlier values instead: that checks whether the servers trust each other");
	}
	if (settings->tls != MANIFEST_TLS_OFF && existing->tls.known && !existing->tls.there)
		return err_set(err, ERR_REFUSED, "the earlier pod template needs secret/%s, which does not exist",
		               then);
	return 0;
}

/* What to go back to; owned. */
struct earlier {
	cJSON *template;
	cJSON *annotations; /* of the StatefulSet; NULL: none */
};

/* Objects of the earlier configuration, and the StatefulSet with the earlier template itself. */
static int plan_back(struct kube_client *client, const struct deploy_request *request,
                     const struct deploy_existing *existing, const struct earlier *earlier, int64_t deadline_ms,
                     struct deploy_plan *plan, struct err *err)
{
	struct manifest_settings settings = deploy_resolve(request, existing);
	_cleanup_json_ cJSON *server = NULL, *extra = NULL, *values_then = NULL, *values = NULL;
	cJSON *spec;

	if (manifest_configuration(earlier->template, &server, &extra, err) < 0 ||
	    values_stored(earlier->annotations, &values_then, err) < 0)
		return -1;
	values = values_going_back(values_then, existing->values);
	settings.values = values;
	/* Templates of earlier versions have no annotations; their servers read the ConfigMap. */
	settings.server_config = server ? server : existing->config;
	settings.extra = extra;
	settings.shared_config = server ? settings.shared_config : existing->config;
	settings.tls = settings.tls_wanted = plan->tls = manifest_tls_of(settings.server_config);
	settings.acls = plan->acls_after = manifest_acls_of(settings.server_config);
	plan->acls = settings.acls != MANIFEST_ACLS_OFF;
	settings.mesh = manifest_mesh_of(settings.server_config);
	settings.going_back_to = plan->going_back_to;
	if (check_modes(request, existing, &settings, err) < 0 ||
	    user_config_check_backend(existing->extra, extra, err) < 0)
		return -1;
	plan->exists = true;
	plan->tls_secret = values_tls_secret(values, settings.name);
	deploy_add_objects(&settings, existing, &plan->objects);
	if (deploy_locate(client, &settings, deadline_ms, plan, err) < 0)
		return -1;
	deploy_merge(request, existing, &settings, plan);
	strv_release(&plan->losses); /* the user asks for exactly the earlier template */
	spec = json_member(deploy_plan_set(plan)->json, "spec");
	json_set(spec, "template", cJSON_Duplicate(earlier->template, true));
	return 0;
}

/*
 * Which template to restore. An interrupted rollback continues to its own revision: otherwise a second rollback would
 * go forward again.
 */
static int find_earlier(struct kube_client *client, const struct deploy_existing *existing, int64_t deadline_ms,
                        struct earlier *ret, char **ret_name, struct err *err)
{
	const cJSON *name = json_get(json_at(existing->set, "metadata.annotations"), MANIFEST_ANNOTATION_BACK);

	if (!cJSON_IsString(name))
		return kube_revision_previous(client, existing->set, deadline_ms, &ret->template, &ret->annotations,
		                              ret_name, err);
	if (kube_revision_named(client, existing->set, name->valuestring, deadline_ms, &ret->template,
	                        &ret->annotations, err) < 0) {
		if (err->kind != ERR_NOT_FOUND)
			return -1;
		/* Kubernetes has deleted the revision: use what was applied of it. */
		err_release(err);
		ret->template = cJSON_Duplicate(json_at(existing->set, "spec.template"), true);
		ret->annotations = cJSON_Duplicate(json_at(existing->set, "metadata.annotations"), true);
	}
	*ret_name = xstrdup(name->valuestring);
	return 0;
}

int deploy_plan_rollback(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
                         struct deploy_plan *ret_plan, struct err *err)
{
	_cleanup_(deploy_existing_release) struct deploy_existing existing = DEPLOY_EXISTING_INIT;
	struct earlier earlier = { 0 };
	int status = deploy_read_existing(client, request, deadline_ms, &existing, err);

	if (status == 0 && !existing.set)
		status = err_set(err, ERR_NOT_FOUND,
		                 "statefulset.apps/%s does not exist: there is nothing to go back to", request->name);
	if (status == 0)
		status = deploy_check_existing(request, &existing, err);
	if (status == 0)
		status = find_earlier(client, &existing, deadline_ms, &earlier, &ret_plan->going_back_to, err);
	if (status == 0)
		status = plan_back(client, request, &existing, &earlier, deadline_ms, ret_plan, err);
	cJSON_Delete(earlier.template);
	cJSON_Delete(earlier.annotations);
	return status;
}

/* The controller writes the status at any time: only a change of the specification stays a conflict. */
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
 * An apply removes only fields that deploy had set. What other tools added since (kubectl rollout restart, kubectl set
 * env) would stay, and make a third template. So this replaces the template, as `kubectl rollout undo` does. It only
 * removes fields, because all others were taken over before.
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
