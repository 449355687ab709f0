#include "kube/objects/pod_sources.h"

#include "util/base64.h"
#include "util/json.h"
#include "util/spans.h"
#include "util/str.h"

/* Kubernetes limits a Secret or ConfigMap to this size. */
enum { CONTENT_MAX = 1024 * 1024 };

void kube_source_release(struct kube_source *source)
{
	free(source->name);
	free(source->key);
	*source = (struct kube_source){ 0 };
}

char *kube_data_text(const char *kind, const cJSON *value)
{
	_cleanup_buf_ struct buf bytes = { .max = CONTENT_MAX, .secret = true };
	_cleanup_err_ struct err invalid = ERR_INIT;

	if (!cJSON_IsString(value) || !str_equal(kind, "secret"))
		return xstrdup_null(cJSON_GetStringValue(value));
	return base64_decode(value->valuestring, &bytes, &invalid) == 0 ? xstrdup(buf_text(&bytes)) : NULL;
}

static struct kube_content *find(const struct kube_contents *contents, const char *kind, const char *name)
{
	ARRAY_FOR_EACH (object, contents->items, contents->count)
		if (str_equal(object->kind, kind) && str_equal(object->name, name))
			return object;
	return NULL;
}

const struct kube_content *kube_contents_find(const struct kube_contents *contents, const struct kube_source *source)
{
	return find(contents, source->kind, source->name);
}

struct kube_content *kube_contents_want(struct kube_contents *contents, const char *kind, const char *name)
{
	struct kube_content *object = find(contents, kind, name);

	if (!object) {
		object = ARRAY_PUSH(contents->items, contents->count);
		*object = (struct kube_content){ .kind = kind, .name = xstrdup(name) };
	}
	return object;
}

struct fact kube_contents_read(struct kube_contents *contents, const struct kube_source *source, char **ret_text)
{
	const struct kube_content *object = contents ? kube_contents_want(contents, source->kind, source->name) : NULL;
	const cJSON *value;

	if (!object)
		return fact_unknown(NULL);
	if (!object->json)
		return object->err.kind == ERR_NOT_FOUND ? fact_of(false) : fact_unread(&object->err);
	value = json_get(json_get(object->json, "data"), source->key);
	if (!cJSON_IsString(value))
		return fact_of(json_get(json_get(object->json, "binaryData"), source->key));
	*ret_text = kube_data_text(object->kind, value);
	return fact_of(true);
}

void kube_contents_release(struct kube_contents *contents)
{
	ARRAY_FOR_EACH (object, contents->items, contents->count) {
		free(object->name);
		json_free_secret(object->json);
		err_release(&object->err);
	}
	free(contents->items);
	*contents = (struct kube_contents){ 0 };
}

int64_t kube_key_written_at(const cJSON *object, const char *key)
{
	_cleanup_free_ char *field = xasprintf("f:%s", key);
	int64_t last = 0;

	JSON_FOR_EACH (entry, json_at(object, "metadata.managedFields"))
		if (json_get(json_at(entry, "fieldsV1.f:data"), field))
			last = later(last, json_time_at(entry, "time"));
	return last;
}
