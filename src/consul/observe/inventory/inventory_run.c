#include "inventory_run.h"

#include "consul/model/inventory/collect.h"
#include "consul/model/labels.h"
#include "consul/model/owners/injector.h"
#include "consul/model/ports.h"
#include "util/json.h"

/* resourceVersion=0 lets the API server select the Deployments from its cache. */
#define CHART_QUERY "resourceVersion=0&labelSelector=" COLLECT_CHART_SELECTOR

/*
 * The NetworkPolicies of all namespaces are listed, up to this limit. The agents' namespaces are not known yet when the
 * request is sent, and waiting for them would add a round trip.
 */
#define POLICIES_QUERY "limit=500"

/*
 * Returns whether the servers may have a gRPC port, which the injector needs. `deploy --mesh` declares the port, and
 * the user's own settings can also open one.
 */
static bool may_serve_grpc(const struct inventory_run *run)
{
	const struct kube_container *container = run->state->agent.container;
	const char *settings =
	    json_string_at(run->set, "spec.template.metadata.annotations|" MANIFEST_ANNOTATION_SETTINGS);

	for (size_t i = 0; container && i < container->port_count; i++)
		if (container->ports[i].number == PORT_GRPC || container->ports[i].number == PORT_GRPC_TLS)
			return true;
	return settings && strstr(settings, "grpc");
}

static bool may_depend_on_injector(const struct inventory_run *run)
{
	return manifest_is_ours(run->set) && may_serve_grpc(run) && !injector_skips(json_at(run->set, "spec.template"));
}

static bool shows_client(const struct cluster_state *state, const cJSON *pods, const cJSON *services)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	_cleanup_free_ char *agent_service = xasprintf("%s-agent", state->set.name);
	enum component component;

	JSON_FOR_EACH (pod, json_get(pods, "items"))
		if (collect_classify(pod, &component))
			return true;
	JSON_FOR_EACH (service, json_get(services, "items")) {
		const char *name = json_string_at(service, "metadata.name");

		if (name && (str_equal(name, agent_service) || strstr(name, "-connect-injector")))
			return true;
	}
	for (size_t i = 0; leader && i < leader->view.member_count; i++)
		if (!leader->view.members[i].is_server && leader->view.members[i].status != MEMBER_LEFT)
			return true;
	return false;
}

static struct kube_call *list_controllers(struct inventory_run *run, enum kube_resource resource,
                                          const char *namespace_name)
{
	return kube_batch_get(
	    &run->batch, kube_list_path(resource, namespace_name, resource == KUBE_DEPLOYMENTS ? CHART_QUERY : NULL));
}

/*
 * If listing DaemonSets or Deployments in all namespaces is forbidden, repeats the request for only the servers'
 * namespace, where the user often has the permission.
 */
static void on_call_done(void *context, struct kube_call *call)
{
	struct inventory_run *run = context;

	if (call->err.kind != ERR_FORBIDDEN || strstr(call->path, "/namespaces/"))
		return;
	if (call == run->daemon_sets)
		run->daemon_sets = list_controllers(run, KUBE_DAEMONSETS, run->state->namespace_name);
	else if (call == run->deployments)
		run->deployments = list_controllers(run, KUBE_DEPLOYMENTS, run->state->namespace_name);
	else
		return;
	if (!err_is_set(&run->narrowed))
		err_copy(&run->narrowed, &call->err);
}

/*
 * If deploy created the servers, the search for clients is skipped unless there is a sign of a client, the servers
 * might have a gRPC port, or run->is_thorough is set. For other servers the search always runs, because nothing is
 * known about their clients.
 *
 * A Service also counts as a sign of a client. A workload whose pods cannot be created is missing from the pod list,
 * but the manifests that `client` prints always include a Service.
 */
void inventory_run_request(struct inventory_run *run, const cJSON *pods, const cJSON *services)
{
	run->services = services;
	run->has_signs = run->has_signs || shows_client(run->state, pods, services);
	if (run->daemon_sets ||
	    (!run->has_signs && !run->is_thorough && manifest_is_ours(run->set) && !may_serve_grpc(run)))
		return;
	run->batch.done = on_call_done;
	run->batch.context = run;
	run->daemon_sets = list_controllers(run, KUBE_DAEMONSETS, NULL);
	run->deployments = list_controllers(run, KUBE_DEPLOYMENTS, NULL);
	run->webhooks = kube_batch_get(&run->batch, kube_list_path(KUBE_MUTATING_WEBHOOKS, NULL, NULL));
	if (run->wants_policies)
		run->policies =
		    kube_batch_get(&run->batch, kube_list_path(KUBE_NETWORK_POLICIES, NULL, POLICIES_QUERY));
	if (may_depend_on_injector(run))
		run->home =
		    kube_batch_get(&run->batch, kube_object_path(KUBE_NAMESPACES, NULL, run->state->namespace_name));
}

static void collect_workloads(const struct inventory_run *run, const cJSON *pods)
{
	struct cluster_state *state = run->state;
	_cleanup_collector_ struct collector collector = { 0 };

	collector_init(&collector, state);
	collect_neighbors(pods, run->set, state);
	collect_controllers(&collector, KUBE_DEPLOYMENT, run->deployments->json);
	collect_controllers(&collector, KUBE_DAEMONSET, run->daemon_sets->json);
	collect_pods(&collector, pods);
	collect_jobs(&collector, pods);
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		workload->pods_known |=
		    !state->mounts_unknown && str_equal(workload->namespace_name, state->namespace_name);
}

static bool has_agents_in(const struct inventory *inventory, const char *namespace_name)
{
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (workload->component == COMPONENT_AGENT && str_equal(workload->namespace_name, namespace_name))
			return true;
	return false;
}

/*
 * Stores the NetworkPolicies of the agents' namespaces. An incomplete list is not used, because a subset of a
 * namespace's policies could deny traffic that the full set allows.
 */
static void take_policies(struct kube_call *call, struct cluster_state *state)
{
	struct network_policies *policies = &state->diagnostics.policies;
	bool is_needed = false;

	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		is_needed |= workload->component == COMPONENT_AGENT &&
		             !str_equal(workload->namespace_name, state->namespace_name);
	if (!is_needed || err_move(&policies->foreign_err, &call->err) < 0)
		return;
	if (!str_is_empty(json_string_at(call->json, "metadata.continue"))) {
		err_set(&policies->foreign_err, ERR_TOO_LARGE,
		        "the Kubernetes cluster has too many NetworkPolicies to list at once");
		return;
	}
	policies->foreign = cJSON_CreateArray();
	JSON_FOR_EACH (policy, json_get(call->json, "items")) {
		const char *namespace_name = json_string_at(policy, "metadata.namespace");

		if (!str_equal(namespace_name, state->namespace_name) &&
		    has_agents_in(&state->inventory, namespace_name))
			cJSON_AddItemToArray(policies->foreign, cJSON_Duplicate(policy, true));
	}
}

/*
 * Records in the inventory which Kubernetes objects could not be listed. If nothing suggests that the cluster has
 * clients, failures to list DaemonSets and Deployments are recorded only if run->is_thorough is set. Otherwise, a user
 * without these permissions would see the same note in every health check.
 */
static void note_gaps(const struct inventory_run *run)
{
	struct inventory *inventory = &run->state->inventory;

	if (run->has_signs || run->is_thorough) {
		inventory_add_gap(inventory, "the DaemonSets of client agents", &run->daemon_sets->err);
		inventory_add_gap(inventory, "the Deployments of HashiCorp's chart", &run->deployments->err);
	} else {
		gaps_add_failure(&inventory->gaps, GAP_CLIENTS, "the DaemonSets of client agents",
		                 &run->daemon_sets->err);
		gaps_add_failure(&inventory->gaps, GAP_CLIENTS, "the Deployments of HashiCorp's chart",
		                 &run->deployments->err);
	}
	gaps_add_failure(&inventory->gaps, GAP_CLIENTS, "the MutatingWebhookConfiguration of the connect injector",
	                 &run->webhooks->err);
	if (run->is_thorough)
		inventory_add_gap(inventory, "agents and controllers in other namespaces", &run->narrowed);
	if (run->home || inventory_first(inventory, COMPONENT_INJECTOR))
		inventory_add_gap(inventory, "the MutatingWebhookConfiguration of the connect injector",
		                  &run->webhooks->err);
	if (run->home)
		inventory_add_gap(inventory, "whether the injector's webhook selects the servers' Namespace",
		                  &run->home->err);
}

int inventory_run_finish(struct inventory_run *run, const cJSON *pods, int64_t until_ms, struct err *err)
{
	if (run->state)
		run->state->inventory.is_read = true;
	if (!run->daemon_sets)
		return 0;
	if (kube_batch_wait_until(&run->batch, until_ms, err) < 0)
		return -1;
	collect_workloads(run, pods);
	collect_webhooks(
	    run->state,
	    &(struct webhook_input){
	        .configurations = run->webhooks->json,
	        .deployments = run->deployments->json,
	        .services = str_is_empty(json_string_at(run->services, "metadata.continue")) ? run->services : NULL,
	        .pods = run->state->mounts_unknown ? NULL : pods,
	        .namespace_object = run->home ? run->home->json : NULL,
	        .set = run->set,
	    });
	if (run->policies)
		take_policies(run->policies, run->state);
	note_gaps(run);
	return 0;
}

void inventory_run_release(struct inventory_run *run)
{
	kube_batch_release(&run->batch);
	err_release(&run->narrowed);
}
