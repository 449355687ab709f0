#include "consul/health/clients_summary.h"

#include <inttypes.h>

#include "util/format.h"

struct component_count clients_count(const struct inventory *inventory, enum component component)
{
	struct component_count count = { 0 };

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		if (workload->component != component || (component == COMPONENT_MESH && !inventory->has_holders))
			continue;
		count.workloads++;
		count.desired += workload->desired;
		count.ready += workload->ready;
	}
	return count;
}

static size_t count_alive(const struct machines *machines, const struct agent_view *members)
{
	size_t count = 0;

	ARRAY_FOR_EACH (machine, machines->items, machines->count) {
		const struct member *member = machine_member(machine, members);

		count += member && member->status == MEMBER_ALIVE;
	}
	return count;
}

char *clients_summary(const struct inventory *inventory, const struct agent_view *members)
{
	/*
	 * The summary omits components that have no entry in this table. Applications have no entry, because their
	 * readiness says nothing about Consul.
	 */
	static const char *const labels[COMPONENTS] = {
		[COMPONENT_AGENT] = "agents",     [COMPONENT_INJECTOR] = "injector",
		[COMPONENT_SYNC] = "sync",        [COMPONENT_CONTROLLER] = "controllers",
		[COMPONENT_GATEWAY] = "gateways", [COMPONENT_MESH] = "mesh pods",
	};
	_cleanup_strv_ struct strv parts = STRV_INIT, others = STRV_INIT;

	for (enum component component = 0; component < COMPONENTS; component++) {
		const struct component_count count = clients_count(inventory, component);

		if (labels[component] && count.workloads > 0)
			strv_addf(&parts, "%s %" PRId64 "/%" PRId64 "%s%s", labels[component], count.ready,
			          count.desired, parts.count == 0 ? " ready" : "",
			          component == COMPONENT_MESH && inventory->misses_mesh_pods ? " (incomplete)" : "");
	}
	if (members && inventory->machines.count > 0)
		strv_addf(&parts, "machines %zu/%zu alive", count_alive(&inventory->machines, members),
		          inventory->machines.count);
	if (members && inventory->is_read && inventory_knows_agent_pods(inventory))
		inventory_members_without_pod(inventory, members, &others);
	if (others.count > 0)
		strv_addf(&parts, "%zu %smember%s alive", others.count, parts.count > 0 ? "other " : "",
		          PLURAL(others.count));
	return parts.count > 0 ? strv_join(&parts, " \xc2\xb7 ", " \xc2\xb7 ") : NULL;
}
