#include "kube/rest/patch.h"

#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"

static char *path_of(const struct kube_patch *patch)
{
	struct buf path = BUF_TEXT;

	buf_adds(&path, patch->path);
	if (patch->subresource)
		buf_addf(&path, "/%s", patch->subresource);
	buf_add_query(&path, "fieldManager", patch->manager);
	buf_add_query(&path, "force", patch->force ? "true" : NULL);
	buf_add_query(&path, "dryRun", patch->dry_run ? "All" : NULL);
	return buf_detach(&path);
}

int kube_patch(struct kube_client *client, const struct kube_patch *patch, cJSON *body, cJSON **ret_object,
               struct err *err)
{
	static const char *const content_types[] = {
		[KUBE_PATCH_MERGE] = "application/merge-patch+json",
		[KUBE_PATCH_STRATEGIC] = "application/strategic-merge-patch+json",
		[KUBE_PATCH_APPLY] = "application/apply-patch+yaml",
	};
	_cleanup_free_ char *path = path_of(patch);
	_cleanup_secret_ char *text = json_text_take(body);
	_cleanup_(kube_call_release) struct kube_call call = {
		.method = KUBE_PATCH, .path = path, .content_type = content_types[patch->type], .body = text
	};

	if (kube_client_do(client, &call, patch->deadline_ms, err) < 0)
		return -1;
	if (ret_object)
		*ret_object = TAKE(call.json);
	return 0;
}

static void replace_object(cJSON **object, cJSON *newer)
{
	json_free_secret(*object);
	*object = newer;
}

int kube_update(struct kube_client *client, const struct kube_patch *patch, kube_patch_maker *make, void *context,
                cJSON **object, struct err *err)
{
	for (int tries = 1;; tries++) {
		cJSON *body = NULL, *newer = NULL;

		if (tries > 1 || !*object) {
			if (kube_client_get(client, patch->path, patch->deadline_ms, &newer, err) < 0)
				return -1;
			replace_object(object, TAKE(newer));
		}
		if (make(context, *object, &body, err) < 0)
			return -1;
		if (!body)
			return 0;
		if (kube_patch(client, patch, body, &newer, err) == 0) {
			replace_object(object, newer);
			return 0;
		}
		if (err->kind != ERR_CONFLICT || tries == KUBE_UPDATE_TRIES)
			return -1;
		err_release(err);
	}
}
