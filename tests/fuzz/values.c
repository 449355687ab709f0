/* Values files of any origin: what is accepted can be stored, applied, compared and accepted again. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "consul/manifest/merge.h"
#include "consul/manifest/manifest.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "util/json.h"
#include "util/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void accept_again(const cJSON *values)
{
	_cleanup_free_ char *text = json_text(values);
	_cleanup_(values_file_release) struct values_file again = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_strv_ struct strv removed = STRV_INIT;

	if (values_parse(text, strlen(text), NULL, &again, &err) < 0 || !cJSON_Compare(values, again.values, true))
		abort();
	values_list_removed(values, again.values, &removed);
	if (removed.count > 0)
		abort();
}

/* The cluster has the values already, and all of its fields are set by deploy. */
static void apply_again(const cJSON *values)
{
	struct manifest_settings settings = { .namespace_name = "ns",
		                              .name = "consul",
		                              .image = MANIFEST_IMAGE,
		                              .datacenter = MANIFEST_DATACENTER,
		                              .storage_size = MANIFEST_STORAGE_SIZE,
		                              .values = values };
	_cleanup_json_ cJSON *objects = manifest_render(&settings), *live = NULL, *merged = NULL;
	cJSON *set = cJSON_GetArrayItem(objects, cJSON_GetArraySize(objects) - 1);
	_cleanup_strv_ struct strv losses = STRV_INIT;
	struct merge keep = { .before = set, .losses = &losses };

	live = cJSON_Duplicate(set, true);
	json_set(
	    cJSON_GetObjectItemCaseSensitive(live, "metadata"), "managedFields",
	    cJSON_Parse("[{\"manager\":\"kubectl-consul\",\"operation\":\"Apply\",\"fieldsV1\":{\"f:spec\":{}}}]"));
	merged = merge_user_fields(&keep, "set", set, live);
	if (losses.count > 0 || merge_replaces_pods(merged, live))
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_(values_file_release) struct values_file file = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;

	if (values_parse((const char *)data, size, NULL, &file, &err) < 0)
		return 0;
	accept_again(file.values);
	apply_again(file.values);
	return 0;
}
