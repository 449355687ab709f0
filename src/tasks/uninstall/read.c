#include "tasks/uninstall/read.h"

#include "consul/model/inventory/collect.h"
#include "consul/model/tls/client_copy.h"
#include "consul/observe/inventory/inventory.h"
#include "kube/rest/batch.h"
#include "util/json.h"

bool uninstall_may_fail(const struct uninstall_kind *kind, const struct err *err)
{
	return (err->kind == ERR_NOT_FOUND && kind->how >= IF_SERVED) ||
	       (err->kind == ERR_FORBIDDEN && kind->how == IF_POSSIBLE);
}

int uninstall_read_objects(const struct consul_cluster *cluster, struct uninstall_plan *plan, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(cluster->client, cluster->deadline_ms);

	for (size_t i = 0; i < uninstall_kind_count; i++)
		kube_batch_add(&batch, uninstall_list_path(&plan->request, &uninstall_kinds[i]),
		               (struct kube_call){ .wants_metadata = uninstall_kinds[i].part == PART_KEYS });
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < uninstall_kind_count; i++) {
		if (!uninstall_may_fail(&uninstall_kinds[i], &batch.calls[i]->err) &&
		    err_move(err, &batch.calls[i]->err) < 0)
			return -1;
		uninstall_plan_add(plan, &uninstall_kinds[i], batch.calls[i]->json);
	}
	return 0;
}

int uninstall_read_volumes(const struct consul_cluster *cluster, struct uninstall_plan *plan, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(cluster->client, cluster->deadline_ms);

	for (size_t i = 0; i < plan->count; i++)
		if (plan->objects[i].volume && plan->objects[i].is_deleted)
			kube_batch_get(&batch, kube_object_path(KUBE_VOLUMES, NULL, plan->objects[i].volume));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < batch.count; i++) {
		const char *name = json_string_at(batch.calls[i]->json, "metadata.name");

		plan->volumes_unread |= !name;
		if (name &&
		    str_equal(json_string_at(batch.calls[i]->json, "spec.persistentVolumeReclaimPolicy"), "Retain"))
			strv_add(&plan->retained, name);
	}
	return 0;
}

/* Without the StatefulSet, only the agents of `client agent` can be attributed to the cluster. */
static int find_own_agents(const struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
{
	_cleanup_free_ char *selector =
	    xasprintf("app.kubernetes.io/name=" CLIENT_AGENT_NAME ",app.kubernetes.io/instance=%s", cluster->name);
	_cleanup_free_ char *path = kube_selector_path(KUBE_DAEMONSETS, cluster->namespace_name, selector);
	_cleanup_collector_ struct collector collector = { 0 };
	_cleanup_json_ cJSON *list = NULL;

	if (kube_client_get(cluster->client, path, cluster->deadline_ms, &list, err) < 0)
		return -1;
	state->namespace_name = xstrdup(cluster->namespace_name);
	state->set.name = xstrdup(cluster->name);
	collector_init(&collector, state);
	collect_controllers(&collector, KUBE_DAEMONSET, list);
	return 0;
}

int uninstall_read_clients(struct consul_cluster *cluster, const struct uninstall_plan *plan,
                           struct cluster_state *ret_state, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;
	const int status = plan->set ? cluster_observe(cluster, OBSERVE_INVENTORY | OBSERVE_DAMAGE, CLUSTER_OBSERVE_MS,
	                                               ret_state, &failure)
	                             : find_own_agents(cluster, ret_state, &failure);

	if (status < 0 && failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	inventory_add_gap(&ret_state->inventory, "client agents and applications", &failure);
	if (status < 0)
		return 0;
	inventory_add_gap(&ret_state->inventory, "peers", &ret_state->inventory.datacenters.peerings_err);
	inventory_add_gap(&ret_state->inventory, "federated datacenters",
	                  &ret_state->inventory.datacenters.federated_err);
	return inventory_read_holders(cluster->client, ret_state, true, cluster_deadline(cluster, REQUEST_VERDICT),
	                              err);
}
