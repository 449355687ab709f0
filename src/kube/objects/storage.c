#include "kube/objects/storage.h"

#include <string.h>

#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

bool kube_class_is_default(const cJSON *class)
{
	static const char *const keys[] = { "storageclass.kubernetes.io/is-default-class",
		                            "storageclass.beta.kubernetes.io/is-default-class" };
	const cJSON *annotations = json_at(class, "metadata.annotations");

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		if (str_equal(cJSON_GetStringValue(json_get(annotations, keys[i])), "true"))
			return true;
	return false;
}

const cJSON *kube_default_class(const cJSON *classes, size_t *ret_count)
{
	const cJSON *newest = NULL;
	const char *made = "";

	*ret_count = 0;
	JSON_FOR_EACH (class, classes) {
		const char *at = json_string_or(class, "metadata.creationTimestamp", "");

		if (!kube_class_is_default(class))
			continue;
		(*ret_count)++;
		/* RFC 3339 timestamps in UTC sort chronologically when they are compared as text. */
		if (!newest || strcmp(at, made) > 0) {
			newest = class;
			made = at;
		}
	}
	return newest;
}

bool kube_class_is_manual(const cJSON *class)
{
	return str_equal(json_string_at(class, "provisioner"), "kubernetes.io/no-provisioner");
}

int64_t kube_free_volumes(const cJSON *volumes, const char *class)
{
	int64_t count = 0;

	JSON_FOR_EACH (volume, volumes)
		count += str_equal(json_string_at(volume, "status.phase"), "Available") &&
		         str_equal(json_string_or(volume, "spec.storageClassName", ""), class);
	return count;
}
