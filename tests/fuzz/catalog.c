/* The same bytes as Consul's nodes, as its tokens, and as Kubernetes' pods: what can be read can be judged. */
#include <stdint.h>

#include "consul/model/catalog/judge.h"
#include "util/json_stream.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int take_pod(void *context, const cJSON *json, struct err *err)
{
	(void)err;
	pod_index_add_pod(context, json);
	pod_index_add_node(context, json);
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_(catalog_release) struct catalog catalog = { 0 };
	_cleanup_(pod_index_release) struct pod_index index = { .has_all_pods = true, .has_all_nodes = true };
	_cleanup_err_ struct err err = ERR_INIT;
	struct json_stream streams[] = {
		JSON_STREAM(.take_item = catalog_take_node, .take_part = catalog_take_part, .context = &catalog),
		JSON_STREAM(.take_item = catalog_take_token, .context = &catalog),
		JSON_STREAM(.take_item = take_pod, .context = &index),
	};

	for (size_t i = 0; i < ARRAY_SIZE(streams); i++) {
		const bool is_whole =
		    json_stream_feed(&streams[i], data, size, &err) == 0 && json_stream_finish(&streams[i], &err) == 0;

		json_stream_release(&streams[i]);
		if (!is_whole)
			return 0;
	}
	pod_index_sort(&index);
	catalog_judge(&catalog, &index, &(struct user_word){ .is_only_cluster = true }, NULL);
	return 0;
}
