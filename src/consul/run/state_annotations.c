#include "consul/run/state_annotations.h"

#include "consul/model/labels.h"
#include "consul/model/owners/owner.h"
#include "kube/rest/patch.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

int state_annotation_set(struct kube_client *client, const char *path, const char *name, const char *value,
                         int64_t deadline_ms, struct err *err)
{
	const struct kube_patch patch = { .path = path, .manager = MANIFEST_STATE_MANAGER, .deadline_ms = deadline_ms };
	cJSON *annotations = json_object(name, value ? json_string(value) : cJSON_CreateNull(), NULL);

	return kube_patch(client, &patch, json_object("metadata", json_object("annotations", annotations, NULL), NULL),
	                  NULL, err);
}

/*
 * Returns a copy of `json` that contains only the annotations in which the plugin records its state, nested under their
 * original keys. Returns NULL if `json` has no such annotation.
 */
static cJSON *state_part(const cJSON *json)
{
	static const char *const annotations[] = { MANIFEST_ANNOTATION_ROTATES_CERTS,
		                                   MANIFEST_ANNOTATION_ROTATES_GOSSIP_KEY,
		                                   MANIFEST_ANNOTATION_ROTATES_TOKENS,
		                                   MANIFEST_ANNOTATION_MIGRATION,
		                                   OWNER_ANNOTATION_HELD,
		                                   SCHEDULE_ANNOTATION_RELEASED,
		                                   SCHEDULE_ANNOTATION_RESTORED,
		                                   NULL };
	_cleanup_json_ cJSON *part = cJSON_CreateObject();

	if (!cJSON_IsObject(json))
		return NULL;
	JSON_FOR_EACH (item, json)
		json_set(part, item->string,
		         str_is_one_of(item->string, annotations) ? cJSON_Duplicate(item, true) : state_part(item));
	return part->child ? TAKE(part) : NULL;
}

/*
 * This function uses server-side apply, because applying an unchanged value makes the field manager a co-owner of the
 * field. A merge patch with an unchanged value would not.
 */
int state_annotations_adopt(struct kube_client *client, const char *path, int64_t deadline_ms, struct err *err)
{
	const struct kube_patch patch = {
		.path = path, .type = KUBE_PATCH_APPLY, .manager = MANIFEST_STATE_MANAGER, .deadline_ms = deadline_ms
	};
	_cleanup_json_ cJSON *live = NULL;
	cJSON *part, *metadata;

	if (kube_get_visible(client, path, deadline_ms, &live, err) < 0)
		return -1;
	part = state_part(live);
	if (!part)
		return 0;
	if (!json_member(part, "metadata"))
		json_set(part, "metadata", cJSON_CreateObject());
	metadata = json_member(part, "metadata");
	json_set(part, "apiVersion", json_string(json_string_at(live, "apiVersion")));
	json_set(part, "kind", json_string(json_string_at(live, "kind")));
	json_set(metadata, "name", json_string(json_string_at(live, "metadata.name")));
	/* If the object was deleted after it was read, the UID prevents the apply from recreating it. */
	json_set(metadata, "uid", json_string(json_string_at(live, "metadata.uid")));
	return kube_patch(client, &patch, part, NULL, err);
}
