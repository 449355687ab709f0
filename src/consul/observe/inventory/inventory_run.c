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

#define WEBHOOK_SUBJECT "the MutatingWebhookConfiguration of the connect injector"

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

static struct store_entry *list_controllers(struct inventory_run *run, enum kube_resource resource,
                                            const char *namespace_name)
{
	const char *query = resource == KUBE_DEPLOYMENTS ? CHART_QUERY : NULL;

	return store_optional(store_list(run->store, resource, namespace_name, query));
}

/*
 * If listing DaemonSets or Deployments in all namespaces is forbidden, repeats the request for only the servers'
 * namespace, where the user often has the permission.
 */
static void narrow(struct inventory_run *run, enum kube_resource resource, struct store_entry **list)
{
	if (store_error(*list)->kind != ERR_FORBIDDEN)
		return;
	if (!run->narrowed)
		run->narrowed = *list;
	*list = list_controllers(run, resource, run->state->namespace_name);
}

static void narrow_daemon_sets(void *context)
{
	struct inventory_run *run = context;

	narrow(run, KUBE_DAEMONSETS, &run->daemon_sets);
}

static void narrow_deployments(void *context)
{
	struct inventory_run *run = context;

	narrow(run, KUBE_DEPLOYMENTS, &run->deployments);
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
	run->daemon_sets = list_controllers(run, KUBE_DAEMONSETS, NULL);
	store_then(run->daemon_sets, narrow_daemon_sets, run);
	run->deployments = list_controllers(run, KUBE_DEPLOYMENTS, NULL);
	store_then(run->deployments, narrow_deployments, run);
	run->webhooks = store_optional(store_list(run->store, KUBE_MUTATING_WEBHOOKS, NULL, NULL));
	if (run->wants_policies)
		run->policies = store_optional(store_list(run->store, KUBE_NETWORK_POLICIES, NULL, POLICIES_QUERY));
	if (may_depend_on_injector(run))
		run->home = store_optional(store_get(run->store, KUBE_NAMESPACES, NULL, run->state->namespace_name));
}

/*
 * If nothing suggests that the cluster has clients, a denied list is a gap only if run->is_thorough is set. Otherwise,
 * a user without that permission would see the same note in every health check.
 */
static const cJSON *read_controllers(const struct inventory_run *run, const struct store_entry *list,
                                     const char *subject)
{
	struct gaps *gaps = &run->state->inventory.gaps;

	if (run->has_signs || run->is_thorough)
		return store_read(list, gaps, GAP_CLIENTS, subject, INVENTORY_DENIAL);
	return store_read_visible(list, gaps, GAP_CLIENTS, subject);
}

static void collect_workloads(const struct inventory_run *run, const cJSON *pods, const cJSON *deployments,
                              const cJSON *daemon_sets)
{
	struct cluster_state *state = run->state;
	_cleanup_collector_ struct collector collector = { 0 };

	collector_init(&collector, state);
	collect_neighbors(pods, run->set, state);
	collect_controllers(&collector, KUBE_DEPLOYMENT, deployments);
	collect_controllers(&collector, KUBE_DAEMONSET, daemon_sets);
	collect_pods(&collector, pods);
	collect_jobs(&collector, pods);
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		workload->pods_known |= !gaps_have(&state->gaps, GAP_KEY_ALL_PODS) &&
		                        str_equal(workload->namespace_name, state->namespace_name);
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
static void take_policies(const struct store_entry *entry, struct cluster_state *state)
{
	struct network_policies *policies = &state->diagnostics.policies;
	const cJSON *list;
	bool is_needed = false;

	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		is_needed |= workload->component == COMPONENT_AGENT &&
		             !str_equal(workload->namespace_name, state->namespace_name);
	if (!is_needed)
		return;
	list = store_read_keyed(entry, &state->gaps, GAP_KEY_FOREIGN_POLICIES);
	if (!list)
		return;
	if (!str_is_empty(json_string_at(list, "metadata.continue"))) {
		_cleanup_err_ struct err too_many = ERR_INIT;

		err_set(&too_many, ERR_TOO_LARGE,
		        "the Kubernetes cluster has too many NetworkPolicies to list at once");
		gaps_record(&state->gaps, GAP_KEY_FOREIGN_POLICIES, &too_many);
		return;
	}
	policies->foreign = cJSON_CreateArray();
	JSON_FOR_EACH (policy, json_get(list, "items")) {
		const char *namespace_name = json_string_at(policy, "metadata.namespace");

		if (!str_equal(namespace_name, state->namespace_name) &&
		    has_agents_in(&state->inventory, namespace_name))
			cJSON_AddItemToArray(policies->foreign, cJSON_Duplicate(policy, true));
	}
}

/* A denial matters only if the cluster may have an injector. */
static void take_webhooks(const struct inventory_run *run, const cJSON *pods, const cJSON *deployments)
{
	struct inventory *inventory = &run->state->inventory;
	struct webhook_input input = { .deployments = deployments, .set = run->set };

	input.configurations = store_read_visible(run->webhooks, &inventory->gaps, GAP_CLIENTS, WEBHOOK_SUBJECT);
	input.namespace_object = store_peek(run->home);
	if (str_is_empty(json_string_at(run->services, "metadata.continue")))
		input.services = run->services;
	if (!gaps_have(&run->state->gaps, GAP_KEY_ALL_PODS))
		input.pods = pods;
	collect_webhooks(run->state, &input);
	if (run->is_thorough && run->narrowed)
		inventory_add_gap(inventory, "agents and controllers in other namespaces", store_error(run->narrowed));
	if (run->home || inventory_first(inventory, COMPONENT_INJECTOR))
		inventory_add_gap(inventory, WEBHOOK_SUBJECT, store_error(run->webhooks));
	if (run->home)
		inventory_add_gap(inventory, "whether the injector's webhook selects the servers' Namespace",
		                  store_error(run->home));
}

void inventory_run_take(struct inventory_run *run, const cJSON *pods)
{
	const cJSON *daemon_sets, *deployments;

	if (!run->state)
		return;
	run->state->inventory.is_read = true;
	if (!run->daemon_sets)
		return;
	daemon_sets = read_controllers(run, run->daemon_sets, "the DaemonSets of client agents");
	deployments = read_controllers(run, run->deployments, "the Deployments of HashiCorp's chart");
	collect_workloads(run, pods, deployments, daemon_sets);
	take_webhooks(run, pods, deployments);
	if (run->policies)
		take_policies(run->policies, run->state);
}
