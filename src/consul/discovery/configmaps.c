#include "consul/discovery/configmaps.h"

#include "util/mem.h"

void config_maps_release(struct config_maps *maps)
{
	cJSON_Delete(maps->list);
	strv_release(&maps->asked);
	*maps = (struct config_maps)CONFIG_MAPS_INIT;
}

static void take(struct config_maps *maps, struct kube_call *call)
{
	if (err_is_set(&call->err) || !call->json)
		return;
	if (!maps->list)
		maps->list = cJSON_CreateArray();
	cJSON_AddItemToArray(maps->list, TAKE(call->json));
}

int config_maps_read(struct kube_client *client, const char *namespace_name, const struct strv *names,
                     int64_t deadline_ms, struct config_maps *maps, struct err *err)
{
	struct kube_call calls[CONFIG_MAPS_MAX];
	char *paths[CONFIG_MAPS_MAX];
	size_t count = 0;
	int status;

	for (size_t i = 0; i < names->count && maps->asked.count < CONFIG_MAPS_MAX; i++) {
		if (strv_contains(&maps->asked, names->items[i]))
			continue;
		strv_add(&maps->asked, names->items[i]);
		paths[count] = kube_path("/api/v1", namespace_name, "configmaps", names->items[i]);
		calls[count] = (struct kube_call){ .method = KUBE_GET, .path = paths[count] };
		count++;
	}
	status = count > 0 ? kube_client_perform(client, calls, count, deadline_ms, err) : 0;
	for (size_t i = 0; i < count; i++) {
		take(maps, &calls[i]);
		kube_call_release(&calls[i]);
		free(paths[i]);
	}
	return status;
}
