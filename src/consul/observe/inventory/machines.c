/*
 * This file reads the ConfigMap NAME-machines, which lists the client machines outside Kubernetes. It implements a part
 * of consul/observe/inventory/inventory.h.
 */
#include "consul/observe/inventory/inventory.h"

#include "consul/model/tls/encryption.h"
#include "kube/rest/resource.h"
#include "util/json.h"

void inventory_take_machines(struct cluster_state *state, const struct store_entry *list)
{
	struct machines *machines = &state->inventory.machines;
	_cleanup_free_ char *name = xasprintf("%s" MACHINES_SUFFIX, state->set.name);
	const cJSON *config_maps;

	if (!statefulset_is_ours(&state->set) && !state->owner.is_chart)
		return;
	machines->is_read = true;
	if (store_is_absent(list) || store_require(list, &config_maps, &machines->err) < 0)
		return;
	machines_decode(kube_find_named(json_get(config_maps, "items"), name), machines);
}

int inventory_read_machines(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms,
                            struct err *err)
{
	struct machines *machines = &state->inventory.machines;
	_cleanup_free_ char *name = xasprintf("%s" MACHINES_SUFFIX, state->set.name);
	_cleanup_free_ char *path = kube_object_path(KUBE_CONFIGMAPS, state->namespace_name, name);
	_cleanup_json_ cJSON *config_map = NULL;

	if (machines->is_read || (!statefulset_is_ours(&state->set) && !state->owner.is_chart))
		return 0;
	machines->is_read = true;
	if (kube_client_get(client, path, deadline_ms, &config_map, &machines->err) == 0)
		machines_decode(config_map, machines);
	else if (machines->err.kind == ERR_INTERRUPTED)
		return err_move(err, &machines->err);
	else if (machines->err.kind == ERR_NOT_FOUND)
		err_release(&machines->err);
	inventory_note_unread_machines(state);
	return 0;
}

void inventory_note_unread_machines(struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	_cleanup_strv_ struct strv names = STRV_INIT;

	if (!leader || !err_is_set(&state->inventory.machines.err))
		return;
	inventory_members_without_pod(&state->inventory, &leader->view, &names);
	if (names.count > 0)
		inventory_add_gap(&state->inventory, "the ConfigMap that lists the machines outside Kubernetes",
		                  &state->inventory.machines.err);
}
