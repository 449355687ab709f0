#include "consul/manifest/values_merge.h"

#include "util/json.h"
#include "util/yaml.h"

/* `of` describes the object, or is NULL if the object may have any keys. */
static void merge_object(const struct values_field *of, cJSON *object, const cJSON *later)
{
	JSON_FOR_EACH (item, later) {
		const struct values_field *field = of ? values_find_field(of->fields, item->string) : NULL;
		const bool keeps_null = of && (of->keeps_null || !field);

		if (cJSON_IsNull(item) && !keeps_null) {
			json_set(object, item->string, NULL);
			continue;
		}
		if (!cJSON_IsObject(item) || !cJSON_IsObject(json_get(object, item->string))) {
			cJSON *value = cJSON_IsObject(item) ? cJSON_CreateObject() : cJSON_Duplicate(item, true);

			if (!cJSON_ReplaceItemInObjectCaseSensitive(object, item->string, value))
				cJSON_AddItemToObject(object, item->string, value);
		}
		if (cJSON_IsObject(item))
			merge_object(field && field->kind == VALUES_OBJECT ? field : NULL,
			             json_member(object, item->string), item);
	}
}

void values_merge(const struct values_field *fields, cJSON *values, const cJSON *later)
{
	merge_object(&(struct values_field){ .fields = fields }, values, later);
}

/* A list comes from one file, so the last file that has the list decides, even if an earlier one has more of the path.
 */
char *values_locate(const struct values_source *sources, size_t count, const char *path)
{
	_cleanup_free_ char *replaced = xstrndup(path, strcspn(path, "["));

	for (size_t i = count; i-- > 0;) {
		const struct values_source *source = &sources[i];
		size_t line;

		if (count > 1 && yaml_line_of(source->text, source->length, replaced) == 0)
			continue;
		line = yaml_line_of(source->text, source->length, path);
		if (count == 1)
			return line > 0 ? xasprintf("line %zu", line) : NULL;
		return line > 0 ? xasprintf("%s, line %zu", source->name, line) : xstrdup(source->name);
	}
	return NULL;
}
