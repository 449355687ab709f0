#include "tasks/clients/app_network.h"

#include "consul/health/app/policy_advice.h"
#include "consul/model/ports.h"
#include "consul/model/tls/encryption.h"
#include "kube/rest/batch.h"
#include "util/format.h"
#include "util/json.h"

/*
 * Returns true if the policies deny the flow, and adds the names of those policies to `names`. In that case, *ret_some
 * is false if the flow is denied for every source pod. It is true if the flow is only known to be denied for a source
 * pod without labels, so a pod with the right labels might still be allowed.
 */
static bool is_denied(const cJSON *policies, struct kube_flow flow, enum kube_direction direction, struct strv *names,
                      bool *ret_some)
{
	_cleanup_json_ cJSON *unlabeled = cJSON_CreateObject();

	*ret_some = false;
	if (direction == KUBE_INGRESS && kube_policies_deny_flow(policies, &flow, direction, names))
		return true;
	flow.from.pod = unlabeled;
	*ret_some = true;
	return kube_policies_deny_flow(policies, &flow, direction, names);
}

static void warn(const struct client_session *session, const cJSON *policies, const struct kube_flow *flow,
                 enum kube_direction direction, const cJSON *selector)
{
	const char *peers = session->secret.uses_agent ? "client agents" : "servers";
	_cleanup_strv_ struct strv names = STRV_INIT, commands = STRV_INIT;
	_cleanup_free_ char *list = NULL, *advice = NULL;
	const char *kind;
	bool is_for_some;

	if (!is_denied(policies, *flow, direction, &names, &is_for_some))
		return;
	kind = names.count == 1 ? "NetworkPolicy" : "NetworkPolicies";
	list = list_names(&names);
	if (is_for_some) {
		progress_notify(
		    &session->progress,
		    "Note: the %s %s in namespace %s can block the application. A pod in namespace %s can connect to "
		    "the %s only if it has labels that a policy allows. To check the application, run:",
		    kind, list, direction == KUBE_INGRESS ? flow->to.namespace_name : flow->from.namespace_name,
		    flow->from.namespace_name, peers);
		strv_take(&commands, printed_text(cluster_target(session->cluster),
		                                  "kubectl consul health --from %s/deployment/NAME {set}",
		                                  flow->from.namespace_name));
	} else {
		advice = policy_advice(&(struct policy_denial){ flow, direction, &names, selector }, &session->state,
		                       &commands);
		progress_notify(&session->progress,
		                "Warning: the %s %s %s every connection from namespace %s to the %s. %s", kind, list,
		                names.count == 1 ? "denies" : "deny", flow->from.namespace_name, peers, advice);
	}
	ARRAY_FOR_EACH (command, commands.items, commands.count)
		progress_notify(&session->progress, "  %s", *command);
}

int app_network_check(const struct client_session *session, struct err *err)
{
	const char *home = session->state.namespace_name, *own = session->secret.namespace_name;
	const bool uses_agent = session->secret.uses_agent;
	_cleanup_free_ char *agents = xasprintf("%s-agent", session->state.set.name);
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(session->caller.client, session->caller.deadline_ms);
	const struct kube_call *workload, *ingress, *egress, *source, *destination;
	struct kube_flow flow = { .protocol = "TCP", .port = uses_agent ? PORT_HTTP : (int)session->endpoint.port };

	/*
	 * Skip the check for agents that the plugin did not create. They are reached through a host port, and
	 * Kubernetes does not define how NetworkPolicies affect host ports.
	 */
	if (uses_agent && !statefulset_is_ours(&session->state.set))
		return 0;
	workload = kube_batch_get(
	    &batch, uses_agent ? kube_object_path(KUBE_DAEMONSETS, home, agents)
	                       : observe_workload_path(session->state.set.workload, home, session->state.set.name));
	ingress = kube_batch_get(&batch, kube_list_path(KUBE_NETWORK_POLICIES, home, NULL));
	egress = kube_batch_get(&batch, kube_list_path(KUBE_NETWORK_POLICIES, own, NULL));
	source = kube_batch_get(&batch, kube_object_path(KUBE_NAMESPACES, NULL, own));
	destination = kube_batch_get(&batch, kube_object_path(KUBE_NAMESPACES, NULL, home));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	flow.from = (struct kube_flow_end){ own, json_at(source->json, "metadata.labels"), NULL };
	flow.to = (struct kube_flow_end){ home, json_at(destination->json, "metadata.labels"),
		                          json_at(workload->json, "spec.template") };
	if (!flow.to.pod)
		return 0;
	warn(session, json_get(ingress->json, "items"), &flow, KUBE_INGRESS,
	     json_at(workload->json, "spec.selector.matchLabels"));
	warn(session, json_get(egress->json, "items"), &flow, KUBE_EGRESS, NULL);
	return 0;
}
