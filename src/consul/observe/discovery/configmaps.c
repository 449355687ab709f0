#include "consul/observe/discovery/configmaps.h"

#include "util/mem.h"

void config_maps_release(struct config_maps *maps)
{
	cJSON_Delete(maps->list);
	strv_release(&maps->asked);
	gaps_release(&maps->gaps);
	*maps = (struct config_maps)CONFIG_MAPS_INIT;
}

static void take(struct config_maps *maps, const struct store_entry *entry)
{
	const cJSON *map = store_read_visible(entry, &maps->gaps, GAP_CONFIGURATION, "the servers' ConfigMaps");

	if (!map)
		return;
	if (!maps->list)
		maps->list = cJSON_CreateArray();
	cJSON_AddItemToArray(maps->list, cJSON_Duplicate(map, true));
}

int config_maps_read(struct store *store, const char *namespace_name, const struct strv *names,
                     struct config_maps *maps, struct err *err)
{
	struct store_entry *entries[CONFIG_MAPS_MAX];
	size_t count = 0;

	for (size_t i = 0; i < names->count && maps->asked.count < CONFIG_MAPS_MAX; i++) {
		if (strv_contains(&maps->asked, names->items[i]))
			continue;
		strv_add(&maps->asked, names->items[i]);
		entries[count++] = store_get(store, KUBE_CONFIGMAPS, namespace_name, names->items[i]);
	}
	for (size_t i = 0; i < count; i++) {
		if (store_wait_for(entries[i], err) < 0)
			return -1;
		take(maps, entries[i]);
	}
	return 0;
}
