#include "consul/observe/discovery/configmaps.h"

#include "kube/rest/batch.h"
#include "util/mem.h"

void config_maps_release(struct config_maps *maps)
{
	cJSON_Delete(maps->list);
	strv_release(&maps->asked);
	err_release(&maps->failure);
	*maps = (struct config_maps)CONFIG_MAPS_INIT;
}

static void take(struct config_maps *maps, struct kube_call *call)
{
	if (err_is_transient(&call->err) && !err_is_set(&maps->failure))
		err_copy(&maps->failure, &call->err);
	if (err_is_set(&call->err) || !call->json)
		return;
	if (!maps->list)
		maps->list = cJSON_CreateArray();
	cJSON_AddItemToArray(maps->list, TAKE(call->json));
}

int config_maps_read(struct kube_client *client, const char *namespace_name, const struct strv *names,
                     int64_t deadline_ms, struct config_maps *maps, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);

	for (size_t i = 0; i < names->count && maps->asked.count < CONFIG_MAPS_MAX; i++) {
		if (strv_contains(&maps->asked, names->items[i]))
			continue;
		strv_add(&maps->asked, names->items[i]);
		kube_batch_get(&batch, kube_object_path(KUBE_CONFIGMAPS, namespace_name, names->items[i]));
	}
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < batch.count; i++)
		take(maps, batch.calls[i]);
	return 0;
}
