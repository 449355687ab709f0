#include "settings.h"

#include "consul/model/settings/origin.h"
#include "util/json.h"

static void copy_objects(struct store *store, enum kube_resource resource, const char *namespace_name,
                         const struct strv *names, struct gaps *gaps, cJSON *objects)
{
	ARRAY_FOR_EACH (name, names->items, names->count) {
		const struct store_entry *entry = store_get(store, resource, namespace_name, *name);
		_cleanup_free_ char *subject = xasprintf("%s %s", kube_resource_type(resource)->kind, *name);
		const cJSON *object =
		    gaps ? store_read(entry, gaps, GAP_CONFIGURATION, subject, NULL) : store_peek(entry);

		cJSON_AddItemToArray(objects, cJSON_Duplicate(object, true));
	}
}

int settings_read(struct store *store, const char *namespace_name, struct agent_volumes where, struct gaps *gaps,
                  struct setting_list *ret_list, struct err *err)
{
	_cleanup_setting_list_ struct setting_list known = agent_settings_list(&where);
	_cleanup_json_ cJSON *maps = where.config_maps ? cJSON_Duplicate(where.config_maps, true) : cJSON_CreateArray();
	_cleanup_json_secret_ cJSON *secrets = cJSON_CreateArray();

	ARRAY_FOR_EACH (name, known.unread_maps.items, known.unread_maps.count)
		store_get(store, KUBE_CONFIGMAPS, namespace_name, *name);
	ARRAY_FOR_EACH (name, known.unread_secrets.items, known.unread_secrets.count)
		store_get(store, KUBE_SECRETS, namespace_name, *name);
	if (store_wait_required(store, err) < 0)
		return -1;
	copy_objects(store, KUBE_CONFIGMAPS, namespace_name, &known.unread_maps, gaps, maps);
	copy_objects(store, KUBE_SECRETS, namespace_name, &known.unread_secrets, gaps, secrets);
	where.config_maps = maps;
	where.secrets = secrets;
	*ret_list = agent_settings_list(&where);
	return 0;
}

/*
 * HashiCorp's chart copies the file with its extraConfig to another directory before it starts Consul. Returns a new
 * array with the container's mounts, and one more for that copy if it exists. The strings are borrowed.
 */
static struct kube_mount *mounts_with_copy(const struct kube_container *container, size_t *ret_count)
{
	static char copy[] = "/consul/extra-config/extra-from-values.json";
	_cleanup_secret_ char *script = strv_join(&container->command, " ", " ");
	char *name = strrchr(copy, '/') + 1;
	struct kube_mount *mounts = NULL;
	size_t count = 0;

	ARRAY_FOR_EACH (mount, container->mounts, container->mount_count) {
		_cleanup_free_ char *command = xasprintf("cp %s/%s %s", mount->path, name, copy);

		*ARRAY_PUSH(mounts, count) = *mount;
		if (strstr(script, command))
			*ARRAY_PUSH(mounts, count) =
			    (struct kube_mount){ .volume = mount->volume, .path = copy, .sub_path = name };
	}
	*ret_count = count;
	return mounts;
}

int settings_read_of_pod(struct store *store, const struct kube_pod *pod, const struct kube_container *container,
                         struct gaps *gaps, struct setting_list *ret_list, struct err *err)
{
	struct kube_container traced = *container;
	_cleanup_free_ struct kube_mount *mounts = mounts_with_copy(container, &traced.mount_count);
	const struct agent_volumes where = { .container = &traced,
		                             .volumes = pod->volumes,
		                             .volume_count = pod->volume_count };

	traced.mounts = mounts;
	return settings_read(store, pod->namespace_name, where, gaps, ret_list, err);
}

int settings_trace(struct store *store, const struct kube_pod *pod, const struct kube_container *container,
                   const char *error, struct container_quote *quote, struct err *err)
{
	struct kube_container traced = { 0 };
	_cleanup_free_ struct kube_mount *mounts = NULL;
	const struct agent_volumes where = { .container = &traced,
		                             .volumes = pod->volumes,
		                             .volume_count = pod->volume_count };
	_cleanup_setting_list_ struct setting_list list = { 0 };

	if (!container || !error || quote->origin || strstr(error, "/node-id") ||
	    !str_has_any_nocase(error, WORDS("==> ", "* ", "failed to parse", "invalid", "unsupported", "data_dir")))
		return 0;
	traced = *container;
	mounts = mounts_with_copy(container, &traced.mount_count);
	traced.mounts = mounts;
	if (settings_read(store, pod->namespace_name, where, NULL, &list, err) < 0)
		return -1;
	origin_trace(&where, list.settings, error, quote);
	return 0;
}
