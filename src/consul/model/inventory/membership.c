#include "consul/model/inventory/membership.h"

#include "util/format.h"
#include "util/mem.h"

bool membership_is_complete(const struct cluster_state *state, const struct agent_view *view)
{
	return (view->self.acls_enabled == 0 || state->token.source == TOKEN_FOUND) &&
	       !(view->self.version && strstr(view->self.version, "ent"));
}

size_t membership_count_removed(const struct cluster_state *state, const struct agent_view *view)
{
	const struct inventory_workload *agents = inventory_first(&state->inventory, COMPONENT_AGENT);
	size_t count = 0;

	ARRAY_FOR_EACH (member, view->members, view->member_count) {
		if (!member->is_server && member->status == MEMBER_ALIVE)
			return 0;
		count += !member->is_server && member->status == MEMBER_LEFT;
	}
	return agents && agents->desired > 0 ? 0 : count;
}

bool membership_is_expected(const struct inventory_workload *workload, const struct inventory_pod *pod)
{
	return workload->component == COMPONENT_AGENT && (workload->is_ours || fact_is_yes(workload->uses_servers)) &&
	       pod->started_at > 0 && pod->ip && !pod->deleting && !pod->node_lost;
}

bool membership_is_alive(const struct agent_view *view, const struct inventory_pod *pod)
{
	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if (member->status == MEMBER_ALIVE && inventory_pod_is_member(pod, member))
			return true;
	return false;
}

bool membership_has_left(const struct agent_view *view, const struct inventory_pod *pod)
{
	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if ((member->status == MEMBER_LEAVING || member->status == MEMBER_LEFT) &&
		    inventory_pod_is_member(pod, member))
			return !membership_is_alive(view, pod);
	return false;
}

char *membership_restart_command(const struct inventory_workload *workload, const struct strv *pods,
                                 struct command_target target)
{
	_cleanup_free_ char *words = shell_quote_all(pods);

	target.namespace_name = workload->namespace_name;
	return inventory_can_restart(workload) ? printed_text(target, "kubectl delete pod%s {namespace}", words) : NULL;
}
