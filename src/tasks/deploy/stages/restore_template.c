#include "tasks/deploy/stages/restore_template.h"

#include "consul/manifest/diff.h"
#include "consul/model/labels.h"
#include "kube/rest/patch.h"
#include "util/json.h"
#include "util/mem.h"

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
	cJSON *template = json_copy_at(set->json, "spec.template");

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
